package cluster_test

import (
	"testing"

	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/tests/support/states"
)

func TestFeaturesNeedTheirLevel(t *testing.T) {
	alone, pair := states.New(t, "a"), states.New(t, "a", "b")
	for f := cluster.SpecialValues; f <= cluster.LeaderNumbers; f++ {
		if f.Level() < 2 || (f.Level() - 1).Enabled(f) || !f.Level().Enabled(f) {
			t.Errorf("feature %d does not begin at its level %d", f, f.Level())
		}
		if pair.Enabled(f) || alone.Enabled(f) != (f == cluster.LeadSteps) {
			t.Errorf("feature %d at level 1: %v with two nodes, %v with one", f, pair.Enabled(f), alone.Enabled(f))
		}
	}
}
