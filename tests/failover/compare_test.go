package failover

import (
	"context"
	"flag"
	"fmt"
	"os"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
)

var compareFlag = flag.Duration("compare", 0, "how long -binary and -release are compared; 0 skips those tests")

// Metrics of the nodes.
const (
	linksDown      = "raftmetrics_links_down"
	streamFailures = "raftmetrics_transport_failures_total"
	streamsOpened  = "raftmetrics_transport_connections_total"
	terms          = "raftmetrics_shard_term"
	snapshotBytes  = "raftmetrics_snapshot_received_bytes_total"
)

// newPair builds a site for this version, and one for the release.
func newPair(t *testing.T) (current, released *site) {
	t.Helper()
	needBinary(t)
	if *compareFlag == 0 {
		t.Skip("takes minutes; run it with -compare 10m and -release")
	}
	current = newSite(t, ethernetMTU)
	released = newSite(t, ethernetMTU)
	for _, m := range released.machines {
		m.binary = *releaseFlag
	}
	return current, released
}

func startPair(t *testing.T) (current, released *site) {
	t.Helper()
	current, released = newPair(t)
	current.start()
	released.start()
	return current, released
}

// TestBulkIngestOverSlowLinks saturates the links of both clusters, while an emptied node gets snapshots. Elections
// vary too much between runs for a bound, so it only reports them.
func TestBulkIngestOverSlowLinks(t *testing.T) {
	current, released := startPair(t)
	runs := []*bulkRun{{site: current}, {site: released}}
	for _, r := range runs {
		r.prepare()
	}
	ctx, cancel := context.WithTimeout(t.Context(), *compareFlag)
	var writers sync.WaitGroup
	defer writers.Wait()
	defer cancel()
	for _, r := range runs {
		r.begin()
		r.startWriters(ctx, &writers)
	}
	for fleet.Pause(ctx, 2*time.Second) == nil {
		for _, r := range runs {
			r.observe()
		}
	}
	t.Logf("\nthis version: %s\nthe release:  %s", runs[0].summary(), runs[1].summary())
	if runs[0].cuts > runs[1].cuts || current.blamesMTU() {
		t.Errorf("this version cuts more links, or blames the MTU (%v)", current.blamesMTU())
	}
	if current.total(snapshotBytes) == 0 {
		t.Error("no snapshot was sent")
	}
}

// bulkRun is one cluster's part of TestBulkIngestOverSlowLinks. Its last node is the emptied one.
type bulkRun struct {
	*site

	termsBefore, streamsBefore int
	down, cuts, unready        int
	written, failed            atomic.Int64
}

func (r *bulkRun) prepare() {
	r.machines[0].fill(3_000_000)
	must(r.t, post(r.t.Context(), r.machines[0].client, "/cluster/flush", "", ""))
	r.machines[2].process.Kill()
	run(r.t, "find %s -mindepth 1 -delete", r.machines[2].dir)
	r.machines[0].fill(bulkSamples) // waits for new leaders
}

func (r *bulkRun) begin() {
	for _, m := range r.machines {
		throttle("4mbit")(m)
	}
	r.machines[2].start()
	r.termsBefore = r.machines[0].total(terms)
	for _, m := range r.machines[:2] {
		r.streamsBefore += m.total(streamsOpened)
	}
}

func (r *bulkRun) startWriters(ctx context.Context, writers *sync.WaitGroup) {
	for _, m := range r.machines[:2] {
		writers.Go(func() {
			for fleet.Pause(ctx, 10*time.Millisecond) == nil {
				if err := m.writeBulk(ctx); err == nil {
					r.written.Add(1)
				} else if ctx.Err() == nil {
					r.failed.Add(1)
				}
			}
		})
	}
}

// observe misses no cut link, since one counts as cut for at least 5 s.
func (r *bulkRun) observe() {
	down := 0
	for _, m := range r.machines[:2] {
		down += m.total(linksDown)
		if !m.isReady(r.t.Context()) {
			r.unready++
		}
	}
	r.cuts += max(down-r.down, 0)
	r.down = down
}

func (r *bulkRun) summary() string {
	return fmt.Sprintf("%d cut links, %d elections, %d streams opened, %d failed checks of readiness, "+
		"%d writes and %d failed ones, %d MB of snapshots",
		r.cuts, r.machines[0].total(terms)-r.termsBefore, r.total(streamsOpened)-r.streamsBefore, r.unready,
		r.written.Load(), r.failed.Load(), r.total(snapshotBytes)/1e6)
}

// TestIdleCost compares clusters whose links are all open, and which get no requests.
func TestIdleCost(t *testing.T) {
	current, released := startPair(t)
	for i := range current.machines {
		current.machines[i].fill(bulkSamples)
		released.machines[i].fill(bulkSamples)
	}
	current.pause(10 * time.Second)
	currentBefore, releasedBefore := current.cost(), released.cost()
	current.pause(*compareFlag)
	got, reference := current.cost().since(currentBefore), released.cost().since(releasedBefore)
	t.Logf("\nthis version: %+v\nthe release:  %+v", got, reference)
	if got.SentBytes > reference.SentBytes*11/10 {
		t.Error("this version sends more")
	}
}

type cost struct {
	CPU                time.Duration
	WakeUps, SentBytes int64
}

func (c cost) since(before cost) cost {
	return cost{CPU: c.CPU - before.CPU, WakeUps: c.WakeUps - before.WakeUps, SentBytes: c.SentBytes - before.SentBytes}
}

// cost returns what the nodes have used since their start.
func (s *site) cost() (c cost) {
	devices, err := os.ReadFile("/proc/net/dev")
	must(s.t, err)
	for _, m := range s.machines {
		_, counters, _ := strings.Cut(string(devices), m.namespace+":")
		sent, err := strconv.ParseInt(strings.Fields(counters)[0], 10, 64) // what its port on the bridge has received
		must(s.t, err)
		c.SentBytes += sent
		c.CPU += node.CPUOf(m.process.PID())
		c.WakeUps += node.ActivityOf(m.process.PID()).WakeUps
	}
	return c
}
