package cluster_test

import (
	"context"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/application/cluster/meta"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

func policy(t *testing.T, text string) metric.RetentionPolicy {
	t.Helper()
	p, err := metric.ParseRetentionPolicy("RETENTION", text)
	if err != nil {
		t.Fatal(err)
	}
	return p
}

func TestRetentionIsChangedThroughAnyNode(t *testing.T) {
	w := trio(t)
	ctx := context.Background()
	for name, text := range map[string]string{control: "30d,debug_*=7d", worker1: "3h", worker2: "0"} {
		want := policy(t, text)
		if err := w.nodes[name].admin.ReplacePolicy(ctx, want); err != nil {
			t.Fatalf("through %s: %v", name, err)
		}
		epoch := w.nodes[name].view.Epoch()
		if err := w.nodes[name].admin.ReplacePolicy(ctx, want); err != nil || w.nodes[name].view.Epoch() != epoch {
			t.Fatalf("the same again through %s: %v, epoch %d after %d", name, err, w.nodes[name].view.Epoch(), epoch)
		}
		w.turns(2)
		for name, n := range w.nodes {
			got, err := n.admin.Policy(ctx)
			overview, _ := n.admin.Overview(ctx)
			if err != nil || !got.Equal(want) || !overview.Retention.Equal(want) {
				t.Fatalf("%s has %v (%v), overview %v, want %v", name, got, err, overview.Retention, want)
			}
		}
	}
	wrong := metric.RetentionPolicy{Default: time.Minute}
	if err := w.nodes[control].admin.ReplacePolicy(ctx, wrong); fault.KindOf(err) != fault.Invalid {
		t.Fatalf("a minute was taken: %v", err)
	}
	nameless := metric.RetentionPolicy{Rules: []metric.RetentionRule{{Keep: time.Hour}}}
	if err := w.nodes[control].balancer.Propose(ctx, meta.Command{Retention: &nameless}); err == nil {
		t.Fatal("a rule without a pattern got through the log")
	}
}

// TestTheClusterTimeIsTheMedianOfLivingClocks sets clocks wrong: few of them, or half, move nothing ahead.
func TestTheClusterTimeIsTheMedianOfLivingClocks(t *testing.T) {
	w := trio(t)
	leader := w.nodes[control]
	want := func(what string, skew time.Duration) {
		t.Helper()
		w.turns(2)
		heard, ok := leader.balancer.Clocks()
		now := heard.Now
		correct := metric.Timestamp((w.now + skew).Microseconds())
		if !ok || now < correct-2_000_000 || now > correct {
			t.Fatalf("%s: cluster time %v (%v), want about %v", what, now, ok, correct)
		}
		for name, n := range w.nodes {
			if !n.alive {
				continue
			}
			if told, ok := n.heartbeat.ClusterTime(); !ok || told < correct-3_000_000 || told > correct {
				t.Fatalf("%s: %s got %v (%v), want about %v", what, name, told, ok, correct)
			}
		}
	}
	want("true clocks", 0)
	w.nodes[worker1].skew = 1000 * time.Hour
	want("one ahead", 0)
	leader.skew = -1000 * time.Hour
	want("one ahead, one behind", 0)
	leader.skew = 0
	w.nodes[worker2].alive = false
	w.turns(5)
	want("two left, one of them ahead", 0)
	leader.skew, w.nodes[worker1].skew = -1000*time.Hour, 0
	want("one behind", -1000*time.Hour)
	leader.retained.At = metric.Timestamp(w.now.Microseconds()) - 3600_000_000
	want("one behind, and the retention time is known", 0)
	leader.skew, w.nodes[worker1].skew = 0, 1000*time.Hour
	leader.skew = 1000 * time.Hour
	want("all that is left ahead", 1000*time.Hour)
	if _, ok := w.nodes[worker1].balancer.Clocks(); ok {
		t.Fatal("a node that does not lead the meta group claims to know the time")
	}
	w.nodes[worker1].alive = false
	w.turns(5)
	if heard, ok := leader.balancer.Clocks(); ok {
		t.Fatalf("one of three sets the time %v for all", heard.Now)
	}
}
