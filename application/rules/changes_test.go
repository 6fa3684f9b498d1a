package rules_test

import (
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/raftmetrics/raftmetrics/application/rules"
	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/tests/support/states"
	"github.com/raftmetrics/raftmetrics/tests/support/testseed"
)

// TestRandomChangesOfGroups adds, changes, removes and restores groups, before and after their stale markers are due.
// In the end the configured rules must be recorded, and all other series must be stale.
func TestRandomChangesOfGroups(t *testing.T) {
	seed := testseed.Get(t)
	for round := range testseed.Cases(t, uint64(30)) {
		synctest.Test(t, func(t *testing.T) {
			random := rand.New(rand.NewPCG(seed, round))
			w := &world{series: map[string]metric.Series{}, samples: map[string]map[metric.Timestamp]float64{}}
			n := &node{world: w, began: time.Now(), leads: true, alerted: map[time.Time]bool{}}
			w.early = map[time.Time]bool{}
			registry := rules.NewRegistry()
			e := rules.New(rules.Config{
				Node: "n", Registry: registry, Engine: engine{n}, Shards: states.New(t, "n").Blueprint().Shards,
				Ownership: n, Recorder: n,
				Deleter: n, Leaders: n, Queries: n, Notifier: n, Clock: n, Timer: n, Observer: observer{t: t},
			})
			go func() { _ = e.Run(t.Context()) }()
			defined := map[string][]rule.Group{}
			for range 20 {
				file := []string{"a", "b"}[random.IntN(2)]
				switch random.IntN(3) {
				case 0:
					registry.Set(file, nil)
				case 1:
					defined[file] = []rule.Group{randomGroup(random, file)}
					fallthrough
				default:
					registry.Set(file, defined[file])
				}
				time.Sleep(time.Duration(random.Int64N(int64(4 * interval))))
			}
			time.Sleep(12 * interval)
			synctest.Wait()
			recorded := registry.OutputMetrics()
			for _, name := range []string{"a1", "a2", "b1", "b2"} {
				last := slices.Max(append(slices.Collect(maps.Keys(w.samples[name])), 0))
				live := last > 0 && !metric.IsStale(w.samples[name][last])
				if age := time.Since(last.Time()); live != recorded[name] || (live && age > 3*interval) {
					t.Errorf("round %d: %s is live: %v, as of %v ago; want %v", round, name, live, age, recorded[name])
				}
			}
			if groups, _ := registry.Groups(); len(e.Local()) != len(groups) {
				t.Errorf("round %d: %d groups are shown, want %d", round, len(e.Local()), len(groups))
			}
		})
	}
}

func randomGroup(random *rand.Rand, file string) rule.Group {
	all := []rule.Rule{{Record: file + "1"}, {Record: file + "2"}, {Alert: file}}
	return rule.Group{
		File: file, Name: "g", Interval: time.Duration(1+random.IntN(3)) * interval,
		Rules: slices.DeleteFunc(all, func(rule.Rule) bool { return random.IntN(3) == 0 }),
	}
}

// TestRestoredGroupGetsNoStaleMarkers restores a group whose next evaluation comes after the markers are due.
func TestRestoredGroupGetsNoStaleMarkers(t *testing.T) {
	inRig(t, func(r *rig) {
		g := groupOf(rule.Rule{Record: "a"})
		slot := r.configure(g)
		r.acceptWrites()
		r.engine.Record(anything, anything, anything, slot).Return(r.samples("a"), nil).Times(2)
		r.observer.Evaluated(anything)
		r.runFor(time.Second)
		r.store(journal, slot, 0)
		r.store("a", slot, 1)
		r.registry.Set("files", nil)
		r.runFor(time.Second)
		g.Interval = 24 * time.Hour
		r.registry.Set("files", []rule.Group{g})
		r.runFor(4 * time.Minute)
		r.wantWrites("a=1", "__rules__")
	})
}
