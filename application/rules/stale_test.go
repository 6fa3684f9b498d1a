package rules_test

import (
	"context"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/raftmetrics/raftmetrics/application/rules"
	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/shard"
)

// TestRemovedRulesAreMarkedStale changes groups while they are evaluated. A series that no rule records any more gets a
// stale marker one interval after its last sample; one that another group records continues.
func TestRemovedRulesAreMarkedStale(t *testing.T) {
	steps, twice := rule.Rule{Record: "steps"}, rule.Rule{Record: "twice"}
	group := func(name string, of ...rule.Rule) rule.Group {
		return rule.Group{File: "f", Name: name, Interval: interval, Rules: of}
	}
	f := func(what string, ends bool, next ...rule.Group) {
		t.Helper()
		synctest.Test(t, func(t *testing.T) {
			w := &world{
				random: rand.New(rand.NewPCG(1, 0)), series: map[string]metric.Series{},
				samples: map[string]map[metric.Timestamp]float64{},
			}
			shards, err := shard.NewMap(1, 1)
			if err != nil {
				t.Fatal(err)
			}
			n := &node{world: w, began: time.Now(), leads: true}
			registry := rules.NewRegistry()
			registry.Set("files", []rule.Group{group("a", steps, twice), group("b", steps)})
			e := rules.New(rules.Config{
				Node: "n", Registry: registry, Engine: engine{n}, Shards: shards, Ownership: n, Recorder: n, Queries: n,
				Notifier: n, Clock: n, Timer: n,
				Observer: observer{t: t},
			})
			ctx, stop := context.WithCancel(t.Context())
			done := make(chan error)
			go func() { done <- e.Run(ctx) }()
			time.Sleep(10 * time.Second)
			registry.Set("files", next)
			changed := time.Now()
			time.Sleep(10 * time.Second)
			if shown := e.Local(); len(shown) != len(next) {
				t.Errorf("%s: %d groups are shown, want %d", what, len(shown), len(next))
			}
			stop()
			if err := <-done; err != nil {
				t.Error(err)
			}
			times := slices.Sorted(maps.Keys(w.samples["twice"]))
			last := times[len(times)-1]
			if stale := metric.IsStale(w.samples["twice"][last]); stale != ends ||
				ends && last.Time().Sub(changed) > 2*interval {
				t.Errorf("%s: the last sample is as of %v after the change, stale: %v, want %v",
					what, last.Time().Sub(changed), stale, ends)
			}
		})
	}
	f("the rule was removed", true, group("a", steps), group("b", steps))
	f("the group was removed", true, group("b", steps))
	f("the rule was moved", false, group("a", steps), group("b", steps, twice))
	f("the group got another name", false, group("c", steps, twice), group("b", steps))
}
