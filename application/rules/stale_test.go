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
				Node: "n", Registry: registry, Engine: engine{n}, Shards: shards, Ownership: n, Recorder: n,
				Deleter: n, Leaders: n, Queries: n,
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

func TestStaleMarkersSurviveAChangeOfOwners(t *testing.T) {
	for name, change := range map[string][]string{
		"handover after the edit":  {"edit", "move"},
		"handover before the edit": {"move", "edit"},
		"edit without an owner":    {"resign", "edit", "move"},
		"removal without an owner": {"resign", "remove"},
	} {
		inSite(t, 10*time.Second, func(s *site) {
			edited := s.group
			edited.Rules = []rule.Rule{{Record: "other"}}
			for _, step := range change {
				map[string]func(){
					"edit":   func() { s.registry.Set("files", []rule.Group{edited}) },
					"remove": func() { s.registry.Set("files", nil) },
					"move":   func() { s.lead(1) },
					"resign": func() { s.lead() },
				}[step]()
				time.Sleep(time.Second)
			}
			time.Sleep(time.Minute)
			s.Lock()
			defer s.Unlock()
			samples := s.samples[`ALERTS{alertname="A",alertstate="firing"}`]
			if last := slices.Max(slices.Collect(maps.Keys(samples))); !metric.IsStale(samples[last]) {
				t.Errorf("%s: the alert's series has no stale marker", name)
			}
		})
	}
}

// TestTakeoverMarksOnlyWhatTheGroupHasLeft finds series that the rule no longer returns for their timestamps, as after
// late samples or an edit of its expression.
func TestTakeoverMarksOnlyWhatTheGroupHasLeft(t *testing.T) {
	inRig(t, func(r *rig) {
		g := groupOf(rule.Rule{Record: "a"}, rule.Rule{Record: "failing"})
		slot := r.configure(g)
		for _, key := range []string{journal, `a{of="group"}`, `a{of="slower"}`, "failing"} {
			r.store(key, slot, 1)
		}
		r.store(`a{of="slower"}`, slot.Add(-10*time.Minute), 1)
		r.store(`a{of="group"}`, slot.Add(-80*time.Second), 1) // a gap, as when the rule has moved
		r.store(`a{of="client"}`, slot.Add(-time.Second), 1)
		r.acceptWrites()
		r.engine.Record(anything, anything, &g.Rules[0], anything).AnyTimes()
		r.engine.Record(anything, anything, &g.Rules[1], anything).Return(nil, errPermanent).AnyTimes()
		r.observer.Evaluated(anything).AnyTimes()
		r.runFor(3 * time.Minute)
		const outage = "__alerts__ __alerts__" // The node has just started.
		r.wantWrites(outage, "__rules__", "__rules__", `a{of="group"}=stale`, "__rules__")
	})
}
