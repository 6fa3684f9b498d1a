package cluster

import (
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
	"github.com/raftmetrics/raftmetrics/tests/support/tier"
)

const pauseLength = 5 * time.Second

// TestFailures breaks nodes under load in every way, at full length each node in each.
func TestFailures(t *testing.T) {
	t.Parallel()
	f := form(t, 2)
	l := load(t, f)
	for i, way := range []struct {
		name string
		do   func(*testing.T, *fleet.Fleet, *fleet.Node)
	}{
		{"killed", kill},
		{"stopped for 5 s", freezeProcess},
		{"isolated for 5 s", isolate},
		{"cut off for 5 s", cutOff},
		{"unheard for 5 s", mute},
	} {
		nodes := f.Nodes
		if !tier.IsLong() {
			nodes = nodes[i%len(nodes):][:1]
		}
		for _, n := range nodes {
			began := time.Now()
			way.do(t, f, n)
			took, err := l.AwaitEach(t.Context(), recoveryMax)
			if err != nil {
				t.Fatalf("%s %s: %v", n.Name, way.name, err)
			}
			gaps := l.Gaps(began, time.Now())
			t.Logf("%s %s: longest gap %v, all shards acknowledged %v after the end; whole after %v", n.Name, way.name,
				fleet.Worst(gaps).Length.Round(time.Millisecond), took.Round(time.Millisecond),
				awaitWhole(t, f).Round(time.Millisecond))
			if worst := fleet.Worst(gaps); worst.Length > gapWorstMax {
				_, newest := l.Failures()
				t.Errorf("%s %s: shard %v took no write for %v, want at most %v; the newest failures: %q",
					n.Name, way.name, worst.Shard, worst.Length, gapWorstMax, newest)
			}
		}
	}
	settle(t, f, l)
}

// kill kills the node and restarts it after the others have failed over.
func kill(t *testing.T, _ *fleet.Fleet, n *fleet.Node) {
	t.Helper()
	n.Kill()
	wait(t, pauseLength)
	must(t, n.Restart(t.Context()))
}

// freezeProcess stops the process as a hanging machine would.
func freezeProcess(t *testing.T, _ *fleet.Fleet, n *fleet.Node) {
	t.Helper()
	must(t, n.Process.Signal(syscall.SIGSTOP))
	n.Avoid()
	wait(t, pauseLength)
	must(t, n.Process.Signal(syscall.SIGCONT))
	n.Release()
}

// isolate silently drops all traffic between the node and the others.
func isolate(t *testing.T, f *fleet.Fleet, n *fleet.Node) {
	t.Helper()
	f.Isolate(n)
	n.Avoid()
	wait(t, pauseLength)
	f.Network.Restore()
	n.Release()
}

// cutOff closes the node's connections and rejects new ones.
func cutOff(t *testing.T, f *fleet.Fleet, n *fleet.Node) {
	t.Helper()
	f.CutOff(n)
	n.Avoid()
	wait(t, pauseLength)
	f.Network.Restore()
	n.Release()
}

// mute drops the node's outgoing traffic only.
func mute(t *testing.T, f *fleet.Fleet, n *fleet.Node) {
	t.Helper()
	for _, o := range f.Others(n) {
		f.Network.FreezeLink(n.Name, o.Name)
	}
	n.Avoid()
	wait(t, pauseLength)
	f.Network.Restore()
	n.Release()
}

// TestKills kills nodes repeatedly and measures how long shards are unavailable for writes.
func TestKills(t *testing.T) {
	t.Parallel()
	kills := 6
	switch {
	case tier.IsLong():
		kills = 20
	case testing.Short():
		kills = 3
	}
	f := form(t, 2)
	l := load(t, f)
	var worst []time.Duration
	for round := range kills {
		worst = append(worst, failOver(t, f, l, round))
	}
	slices.Sort(worst)
	t.Logf("gaps of the slowest shard: %v", worst)
	if got := worst[len(worst)/2]; got > gapMedianMax {
		t.Errorf("median gap %v, want at most %v", got, gapMedianMax)
	}
	if got := worst[len(worst)-1]; got > gapWorstMax {
		t.Errorf("worst gap %v, want at most %v", got, gapWorstMax)
	}
	settle(t, f, l)
}

// BenchmarkFailover measures how long the slowest shard takes no writes after a node is killed.
func BenchmarkFailover(b *testing.B) {
	f := form(b, 2)
	l := load(b, f)
	var gaps []time.Duration
	for b.Loop() {
		gaps = append(gaps, failOver(b, f, l, len(gaps)))
	}
	settle(b, f, l)
	slices.Sort(gaps)
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(gaps[len(gaps)/2].Seconds(), "median-s")
	b.ReportMetric(gaps[len(gaps)-1].Seconds(), "worst-s")
}

// failOver kills and restarts the round's node, and returns the gap of the slowest shard.
func failOver(tb testing.TB, f *fleet.Fleet, l *fleet.Load, round int) time.Duration {
	tb.Helper()
	n := f.Nodes[round%len(f.Nodes)]
	began := time.Now()
	n.Kill()
	if _, err := l.AwaitEach(tb.Context(), recoveryMax); err != nil {
		tb.Fatalf("kill %d, of %s: %v", round, n.Name, err)
	}
	gap := fleet.Worst(l.Gaps(began, time.Now())).Length
	must(tb, n.Restart(tb.Context()))
	awaitWhole(tb, f)
	return gap
}

// TestRollingRestart restarts every node gracefully. Clients that use ready nodes see no failure and hardly a pause.
func TestRollingRestart(t *testing.T) {
	t.Parallel()
	rounds := 1
	if tier.IsLong() {
		rounds = 5
	}
	f := form(t, 2)
	l := load(t, f)
	wait(t, time.Second)
	failedBefore, _ := l.Failures()
	for range rounds {
		for _, n := range f.Nodes {
			began := time.Now()
			log, err := n.Stop(t.Context())
			if err != nil {
				t.Fatalf("%v; its log:\n%s", err, log)
			}
			stopped := time.Since(began)
			wait(t, 500*time.Millisecond)
			must(t, n.Restart(t.Context()))
			awaitWhole(t, f)
			wait(t, 500*time.Millisecond)
			worst := fleet.Worst(l.Gaps(began, time.Now()))
			t.Logf("%s: stopped in %v, longest gap %v", n.Name, stopped.Round(time.Millisecond),
				worst.Length.Round(time.Millisecond))
			if worst.Length > gracefulGapMax {
				t.Errorf("%s: shard %v took no write for %v, want at most %v; its log:\n%s",
					n.Name, worst.Shard, worst.Length, gracefulGapMax, fleet.WithoutRequests(log))
			}
		}
	}
	if failed, newest := l.Failures(); failed > failedBefore {
		t.Errorf("%d requests failed; the newest: %q", failed-failedBefore, newest)
	}
	settle(t, f, l)
}
