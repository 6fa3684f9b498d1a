package failover

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"
)

const (
	faultDuration = 20 * time.Second

	// No request may fail that begins so long after a fault.
	brokenGrace     = 5 * time.Second
	halfBrokenGrace = 10 * time.Second
	anyTime         = time.Hour
	// A write without a response makes a node check its links at once. Otherwise a ping must fail first (2.5 s), and the
	// next read opens a link (0.75 s). The check takes 2 s, the leader's heartbeat 0.2 s, and the load balancer 0.85 s.
	onlyReadsGrace = 7 * time.Second
)

// failure is a row of the matrix.
type failure struct {
	name   string
	inject fault
	grace  time.Duration
	// withdraws says that after the grace, the node is never ready, and the others always are.
	withdraws bool
	onlyReads bool
	// mtu is that of the machines, if the fault is that the network's is smaller. The writes are then large, and
	// /health must name the MTU.
	mtu         int
	environment []string
}

var failures = []failure{
	{name: "Is killed", inject: kill, grace: brokenGrace},
	{name: "Hangs", inject: freeze, grace: brokenGrace},
	{name: "Has no file descriptors", inject: exhaustDescriptors, grace: brokenGrace},
	{name: "Has a full disk", inject: fillDisk, grace: brokenGrace},
	{name: "Has no inodes", inject: exhaustInodes, grace: brokenGrace},
	{name: "Has a read-only disk", inject: readOnly(""), grace: brokenGrace},
	{name: "Cannot flush", inject: failFlushes, grace: brokenGrace, environment: []string{smallMemtable}},
	{name: "Is cut off from its peers", inject: dropBothWays(all), grace: brokenGrace, withdraws: true},
	{name: "Receives nothing from them", inject: drop{received: all}.inject, grace: brokenGrace, withdraws: true},
	{name: "Cannot open connections", inject: drop{sent: "tcp dport 8080"}.inject, grace: brokenGrace, withdraws: true},
	{
		name: "Cannot open connections, and gets only reads", inject: drop{sent: "tcp dport 8080"}.inject,
		grace: onlyReadsGrace, withdraws: true, onlyReads: true,
	},
	{
		name: "Loses jumbo frames", inject: dropBothWays(overJumbo),
		mtu: jumboMTU, grace: halfBrokenGrace, withdraws: true,
	},
	{
		name: "Cannot send jumbo frames", inject: drop{sent: overJumbo}.inject,
		mtu: jumboMTU, grace: halfBrokenGrace, withdraws: true,
	},
	{
		name: "Loses packets over 1,400 bytes", inject: dropBothWays(over1400),
		mtu: ethernetMTU, grace: halfBrokenGrace, withdraws: true,
	},
	{
		name: "Cannot send such packets", inject: drop{sent: over1400}.inject,
		mtu: ethernetMTU, grace: halfBrokenGrace, withdraws: true,
	},
	{
		name: "Cannot receive them", inject: drop{received: over1400}.inject,
		mtu: ethernetMTU, grace: halfBrokenGrace, withdraws: true,
	},
	{
		name: "Loses them with one peer", inject: drop{sent: over1400, received: over1400, onePeer: true}.inject,
		mtu: ethernetMTU, grace: halfBrokenGrace,
	},
	{name: "Loses 20 % of its packets", inject: dropBothWays(oneIn5), grace: anyTime},
}

// TestOneFailure gives each fault to a worker and to the control node of new clusters. It prints a table of the
// requests that failed.
func TestOneFailure(t *testing.T) {
	needBinary(t)
	t.Parallel()
	costs := make([][2]string, len(failures))
	t.Cleanup(func() {
		var table strings.Builder
		for i, f := range failures {
			fmt.Fprintf(&table, "| %s | %s | %s |\n", f.name, costs[i][1], costs[i][0])
		}
		t.Logf("\n| The node | Worker | Control node |\n|---|---|---|\n%s", &table)
	})
	for i, f := range failures {
		for victim, role := range []string{"control", "worker"} {
			t.Run(f.name+"/"+role, func(t *testing.T) {
				t.Parallel()
				s := newSite(t, cmp.Or(f.mtu, ethernetMTU), f.environment...)
				costs[i][victim] = f.measure(s.machines[victim])
			})
		}
	}
}

// measure returns a cell of the table.
func (f failure) measure(victim *machine) string {
	s := victim.site
	s.start()
	s.balance()
	samples := smallWrite
	if f.mtu != 0 {
		samples = largeWrite
	}
	c := s.startClients(samples)
	c.onlyReads.Store(f.onlyReads)
	s.pause(2 * time.Second)
	repair := f.inject(victim)
	began := time.Now()
	for time.Since(began) < faultDuration {
		if age := time.Since(began); f.withdraws && age > f.grace {
			victim.checkWithdrawn(age)
		}
		s.pause(requestInterval)
	}
	c.stop()
	if f.mtu != 0 {
		victim.awaitProblem("MTU")
	}
	repair()
	s.awaitReady()
	c.checkCounts()
	return c.checkFailures(began, f.grace)
}

func (m *machine) checkWithdrawn(age time.Duration) {
	for _, each := range m.site.machines {
		if want := each != m; each.isReady(m.site.t.Context()) != want {
			m.site.t.Errorf("after %v, %s: ready=%v, want %v: %s", age, each.name, !want, want, each.get("/health"))
		}
	}
}

func (m *machine) awaitProblem(text string) {
	m.site.await(func(ctx context.Context) error {
		health, err := m.client.Do(ctx, http.MethodGet, "/health", "")
		if err == nil && !strings.Contains(health.Body, text) {
			return fmt.Errorf("%s does not report %q: %s", m.name, text, health.Body)
		}
		return err
	})
}

// checkFailures reports the failed requests that began after the grace, and summarizes all that failed.
func (c *clients) checkFailures(fault time.Time, grace time.Duration) string {
	var writes, reads int
	var last time.Duration
	for _, r := range c.requests {
		switch {
		case r.err == nil:
			continue
		case r.isWrite:
			writes++
		default:
			reads++
		}
		age := r.began.Sub(fault)
		last = max(last, age)
		if age >= grace {
			c.site.t.Errorf("a request that began after %v failed: %v", age, r.err)
		}
	}
	if writes+reads == 0 {
		return "0"
	}
	return fmt.Sprintf("%d + %d, until %.1f s", writes, reads, last.Seconds())
}
