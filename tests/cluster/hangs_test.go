package cluster

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
	"github.com/raftmetrics/raftmetrics/tests/support/node/nodetest"
	"github.com/raftmetrics/raftmetrics/tests/support/tier"
)

// TestHungSteps blocks one step on a leader of three nodes that take writes, scrape and alert. The others must take
// over, and nothing may be lost once the step has returned.
func TestHungSteps(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	if !nodetest.HasHangs() {
		t.Skip("-binary needs the build tag hangs")
	}
	for _, kind := range []string{"apply", "raft", "flush", "rule_group", "scraper"} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			m := newMonitored(t)
			for _, n := range m.Nodes {
				m.configure(n, "FLUSH_EVERY=10s")
			}
			must(t, m.Start(t.Context()))
			m.awaitWorkersLead()
			awaitTargets(t.Context(), t, m.Fleet, monitoredTargets)
			writers := load(t, m.Fleet)
			m.hang(m.Node("w1"), kind)
			settle(t, m.Fleet, writers)
		})
	}
}

// hang blocks a step of one node, expects the others to take over, and waits until the node has returned.
func (m *monitored) hang(victim *fleet.Node, kind string) {
	t, ctx := m.t, m.t.Context()
	t.Helper()
	hang, err := victim.Hang(kind, "")
	must(t, err)
	must(t, hang.Await(ctx, healMax))
	must(t, fleet.Await(ctx, time.Minute+healMax, func(ctx context.Context) error {
		return expectReady(ctx, victim, false)
	}))
	m.awaitProblem("step_overdue", "other nodes have taken over; restart "+victim.Name)
	others := m.Others(victim)
	must(t, fleet.Await(ctx, recoveryMax, func(ctx context.Context) error {
		v, err := others[0].View(ctx)
		if v.Meta.Leader == victim.Name || v.Leaders()[victim.Name] > 0 {
			return fmt.Errorf("%s leads the meta group, and %v the shards", v.Meta.Leader, v.Leaders())
		}
		return err
	}))
	for _, n := range others {
		must(t, expectReady(ctx, n, true))
		must(t, fleet.Await(ctx, recoveryMax, func(ctx context.Context) error { return writeAndRead(ctx, n) }))
		metrics, err := n.Client.Do(ctx, http.MethodGet, "/metrics", "")
		must(t, err)
		series := fmt.Sprintf("raftmetrics_step_overdue_seconds{node=%q,step=%q}", victim.Name, kind)
		if !strings.Contains(metrics.Body, series) {
			t.Errorf("%s does not show %s", n.Name, series)
		}
	}
	since := time.Now()
	heartbeats := m.heartbeats.Load()
	wait(t, 2*alertPeriod+10*time.Second)
	m.check(since, 0)
	if m.heartbeats.Load() == heartbeats {
		t.Error("the heartbeat has stopped, although the others have taken over")
	}

	hang.Release()
	must(t, fleet.Await(ctx, healMax, func(ctx context.Context) error { return expectReady(ctx, victim, true) }))
	m.awaitWorkersLead()
	if dumps := strings.Count(victim.Process.Log(), "goroutine profile"); dumps != 1 {
		t.Errorf("the log has the stacks %d times, want once", dumps)
	}
}
