package scrape_test

import (
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/promql"

	"github.com/raftmetrics/raftmetrics/adapters/promconfig"
	"github.com/raftmetrics/raftmetrics/adapters/scrape"
	"github.com/raftmetrics/raftmetrics/domain/ownership"
)

// failover is the ownership of a node that gets the targets of another one as soon as they are removed.
type failover struct{ offered, removed atomic.Bool }

func (f *failover) Offer(kind ownership.Kind, ids []uint64) {
	if kind == ownership.Target {
		f.removed.Store(f.offered.Swap(len(ids) > 0) && len(ids) == 0 || f.removed.Load())
	}
}

func (f *failover) Owns(ownership.Task) bool     { return f.removed.Load() }
func (*failover) Unassigned(ownership.Kind) bool { return false }

func TestTargetEndsWithItsOwner(t *testing.T) {
	t.Parallel()
	sample := func(name string) promql.Sample {
		return promql.Sample{Metric: labels.FromStrings("__name__", name, "instance", "i", "job", "j"), F: 1}
	}
	for name, c := range map[string]struct {
		last time.Time
		want string
	}{
		"it was up":   {time.Now(), "[ended] [ended]"},
		"it was down": {time.Unix(0, 0), "[ended] []"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var source *promconfig.Source
			owner := &failover{}
			r := start(t, jobOf(t, "", exporter(t, plain, "a 1\n")), func(config *scrape.Config) {
				source, config.Ownership = config.Setup, owner
				config.History = history{
					last:    map[string]time.Time{`{instance="i", job="j"}`: c.last},
					samples: promql.Vector{sample("up"), sample("scrape_samples_post_metric_relabeling"), sample("a")},
				}
			})
			r.await("the target", owner.offered.Load)
			if err := source.Use([]byte("{}"), nil, nil); err != nil {
				t.Fatal(err)
			}
			r.await("the stale marker", func() bool { return slices.Contains(r.values("up"), "ended") })
			if got := fmt.Sprint(r.values("up"), r.values("a")); got != c.want {
				t.Errorf("up and a are %s, want %s", got, c.want)
			}
		})
	}
}
