package cluster

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"strconv"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
	"github.com/raftmetrics/raftmetrics/tests/support/tier"
)

// TestSlowDisks slows down the disks of three nodes that take writes, scrape and alert. It stalls one disk, and with
// LONG=1 each in turn; then each takes 2 s for an fsync, and then all take 300 ms.
func TestSlowDisks(t *testing.T) {
	t.Parallel()
	m := newMonitored(t)
	for _, n := range m.Nodes {
		n.Disk = &fleet.Disk{}
		m.configure(n)
	}
	must(t, m.Start(t.Context()))
	m.awaitWorkersLead()
	awaitTargets(t.Context(), t, m.Fleet, monitoredTargets)
	writers := load(t, m.Fleet)
	since := time.Now()
	if tier.IsLong() {
		for _, delay := range []time.Duration{fleet.Stalled, 2 * time.Second} {
			for _, n := range m.Nodes {
				m.failDisk(n, delay, writers)
				m.awaitWorkersLead()
			}
		}
		m.slowAllDisks(writers)
	} else {
		m.failDisk(m.Node("w1"), fleet.Stalled, writers)
	}
	settle(t, m.Fleet, writers)
	m.check(since, 0)
}

// failDisk delays the fsyncs of one node, expects the others to take over, and waits until the node has returned.
func (m *monitored) failDisk(victim *fleet.Node, delay time.Duration, writers *fleet.Load) {
	t := m.t
	t.Helper()
	fault := fmt.Sprintf("%s at %v", victim.Name, delay)
	if delay == fleet.Stalled {
		fault = victim.Name + " stalled"
	}
	before := m.elections()
	began := time.Now()
	victim.Disk.SetDelay(delay)
	m.awaitProblem("disk_failed", victim.Name)
	named := time.Since(began)
	must(t, fleet.Await(t.Context(), recoveryMax, func(ctx context.Context) error {
		v, err := victim.View(ctx)
		if v.Meta.Leader == victim.Name || v.Leaders()[victim.Name] > 0 {
			return fmt.Errorf("%s: %s leads the meta group, and %v the shards", fault, v.Meta.Leader, v.Leaders())
		}
		return err
	}))
	for _, n := range m.Nodes {
		must(t, expectReady(t.Context(), n, n != victim))
		must(t, fleet.Await(t.Context(), recoveryMax, func(ctx context.Context) error { return writeAndRead(ctx, n) }))
	}
	if tier.IsLong() {
		wait(t, alertPeriod-time.Since(began))
	}
	gap := m.longestGap(writers, began)
	during := m.elections()
	if gap > diskGapMax {
		t.Errorf("%s: no write for %v, want at most %v", fault, gap, diskGapMax)
	}

	victim.Disk.SetDelay(0)
	ended := time.Now()
	must(t, fleet.Await(t.Context(), healMax, func(ctx context.Context) error {
		return expectReady(ctx, victim, true)
	}))
	t.Logf("%s: %v without writes, %d leader changes, named on every node after %.1fs, ready %.0fs after the fault",
		fault, gap, during-before, named.Seconds(), time.Since(ended).Seconds())
}

// slowAllDisks expects that equally slow disks move nothing, also when they recover.
func (m *monitored) slowAllDisks(writers *fleet.Load) {
	t := m.t
	t.Helper()
	must(t, fleet.Await(t.Context(), healMax, m.HasPreferredLeaders))
	before := m.elections()
	began := time.Now()
	for _, delay := range []time.Duration{300 * time.Millisecond, 0} {
		for _, n := range m.Nodes {
			n.Disk.SetDelay(delay)
		}
		for range alertPeriod / time.Second {
			wait(t, time.Second)
			for _, n := range m.Nodes {
				must(t, expectReady(t.Context(), n, true))
			}
		}
		for _, n := range m.Nodes {
			if delay > 0 {
				m.awaitProblem("disk_slow", n.Name)
			}
		}
	}
	changes := m.elections() - before
	t.Logf("all at 300ms: %v without writes, %d leader changes", m.longestGap(writers, began), changes)
	if changes > 0 {
		t.Error("leaders moved although all disks were equally slow")
	}
}

// longestGap waits until every shard takes writes, and returns the longest time for which one took none.
func (m *monitored) longestGap(writers *fleet.Load, since time.Time) (longest time.Duration) {
	m.t.Helper()
	_, err := writers.AwaitEach(m.t.Context(), recoveryMax)
	must(m.t, err)
	for _, gap := range writers.Gaps(since, time.Now()) {
		longest = max(longest, gap.Length)
	}
	return longest.Round(100 * time.Millisecond)
}

var termSeries = regexp.MustCompile(`raftmetrics_shard_term\{.*\} (\d+)`)

// elections returns the sum of the terms of all Raft groups.
func (m *monitored) elections() (sum int) {
	m.t.Helper()
	response, err := m.Nodes[0].Client.Do(m.t.Context(), http.MethodGet, "/metrics", "")
	must(m.t, err)
	terms := termSeries.FindAllStringSubmatch(response.Body, -1)
	if len(terms) != shards+1 {
		m.t.Fatalf("terms %v, want those of all shards and the meta group", terms)
	}
	for _, match := range terms {
		term, err := strconv.Atoi(match[1])
		must(m.t, err)
		sum += term
	}
	return sum
}

func expectReady(ctx context.Context, n *fleet.Node, want bool) error {
	response, err := n.Client.Do(ctx, http.MethodGet, "/readyz", "")
	if err == nil && (response.Status == http.StatusOK) != want {
		err = fmt.Errorf("/readyz of %s: %v, want ready %v", n.Name, response, want)
	}
	return err
}

// writeAndRead creates a metric through a node, and reads it through the same.
func writeAndRead(ctx context.Context, n *fleet.Node) error {
	name := fmt.Sprint("probe_", time.Now().UnixNano())
	_, err := n.Client.Do(ctx, http.MethodPost, "/metrics", `{"metric_name":"`+name+`","value":1}`)
	return errors.Join(err, n.Client.Get(ctx, "/metrics/"+name, &struct{}{}))
}
