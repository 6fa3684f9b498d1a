package rules_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"go.uber.org/mock/gomock"

	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/ports/panics"
)

// behaviour is what the query of a broken rule does.
type behaviour func(context.Context) error

func failsWith(kind fault.Kind, code string) behaviour {
	return func(context.Context) error { return fault.New(kind, code, code) }
}

func hangs(ctx context.Context) error {
	<-ctx.Done()
	return ctx.Err()
}

// breakRules makes the recording rules named bad misbehave until the returned flag is set. All others work.
func (r *rig) breakRules(bad behaviour) (repaired *atomic.Bool) {
	repaired = &atomic.Bool{}
	r.acceptWrites()
	r.observer.TaskFailed(anything, anything).AnyTimes()
	r.observer.Evaluated(anything).AnyTimes()
	r.engine.Record(anything, anything, anything, anything).AnyTimes().DoAndReturn(
		func(ctx context.Context, _ *rule.Group, of *rule.Rule, _ time.Time) ([]rule.Sample, error) {
			if of.Record == "bad" && !repaired.Load() {
				return nil, bad(ctx)
			}
			return r.samples(of.Record), nil
		})
	return repaired
}

// wantComplete checks that a series has one sample for each evaluation from first until now.
func (r *rig) wantComplete(key string, g rule.Group, first time.Time) {
	r.t.Helper()
	r.mu.Lock()
	defer r.mu.Unlock()
	got := 0
	for _, req := range r.writes {
		for _, o := range req.Observations {
			if o.Series().Key() == key && !o.At(0).Timestamp().Time().Before(first) {
				got++
			}
		}
	}
	if want := 1 + g.Due(first, time.Now()); got != want {
		r.t.Errorf("%s has %d samples, want %d", key, got, want)
	}
}

// mixedGroup has a broken rule, and a sound one in the next stage.
func mixedGroup() rule.Group {
	g := groupOf(rule.Rule{Record: "bad"}, rule.Rule{Record: "good", Expression: "bad"})
	g.Interval = 5 * time.Second
	return g
}

func TestErrorBelongsToItsRule(t *testing.T) {
	f := func(name string, bad behaviour, within time.Duration) {
		for _, takeover := range []bool{false, true} {
			t.Run(fmt.Sprint(name, ", takeover ", takeover), func(t *testing.T) {
				inRig(t, func(r *rig) {
					g := mixedGroup()
					first := r.configure(g)
					if takeover {
						r.store(journal, first.Add(-g.Interval), 0)
					}
					repaired := r.breakRules(bad)
					r.runFor(within)
					for range 30 {
						r.wantComplete("good", g, first)
						if s := r.Local()[0].Rules; s[0].Error == "" || s[1].Error != "" || len(r.Stalled()) > 0 {
							r.t.Fatalf("rules %+v, stalls %v; want only an error of the first rule", s, r.Stalled())
						}
						r.runFor(g.Interval)
					}
					repaired.Store(true)
					resumed := g.Next(time.Now().Add(20 * time.Second))
					r.runFor(time.Minute)
					r.wantComplete("bad", g, resumed)
				})
			})
		}
	}
	f("store down", failsWith(fault.Unavailable, "object_store"), 15*time.Second)
	f("day missing", failsWith(fault.Unavailable, "archive_object_missing"), 15*time.Second)
	f("state unknown", failsWith(fault.Unavailable, "archive_state"), 15*time.Second)
	f("cache full", failsWith(fault.DiskFull, "archive_cache"), 15*time.Second)
	f("store hangs", hangs, 45*time.Second)
	f("memory is never free", failsWith(fault.Exhausted, "question_memory"), 6*time.Minute)
	f("panic", func(context.Context) error { panic("bug") }, 0)
}

// TestManyHangingRules needs more than one step to try each rule once.
func TestManyHangingRules(t *testing.T) {
	inRig(t, func(r *rig) {
		g := mixedGroup()
		g.Rules = append(slices.Repeat(g.Rules[:1], 16), g.Rules[1])
		first := r.configure(g)
		r.breakRules(hangs)
		r.runFor(3 * time.Minute)
		r.wantComplete("good", g, first)
	})
}

func TestHungGroupIsNotStalledOnceItHasMoved(t *testing.T) {
	inRig(t, func(r *rig) {
		r.configure(mixedGroup())
		returns := make(chan struct{})
		defer close(returns)
		r.breakRules(func(context.Context) error { <-returns; return nil })
		r.runFor(2 * time.Minute)
		f := func(want int) {
			r.t.Helper()
			if stalls, node := r.Stalled(), r.Local()[0].Node; len(stalls) != want || (node == "") != (want == 0) {
				r.t.Errorf("stalls %v on node %q, want %d", stalls, node, want)
			}
		}
		f(1)
		r.notOwner.Store(true)
		f(0)
		r.leaderless.Store(true)
		f(1)
	})
}

func TestErrorsOfOthersAreCaughtUp(t *testing.T) {
	f := func(name string, bad behaviour, readErr error, lasts time.Duration) {
		t.Run(name, func(t *testing.T) {
			inRig(t, func(r *rig) {
				g := mixedGroup()
				first := r.configure(g)
				repaired := r.breakRules(bad)
				set := func(works bool, err error) {
					r.mu.Lock()
					defer r.mu.Unlock()
					repaired.Store(works)
					r.readErr = err
				}
				set(true, nil)
				r.runFor(g.Interval)
				set(false, readErr)
				r.runFor(lasts)
				if got, want := len(r.Stalled()) == 1, lasts > time.Minute; got != want {
					r.t.Errorf("stalled: %v, want %v", got, want)
				}
				set(true, nil)
				r.runFor(time.Minute)
				r.wantComplete("bad", g, first)
				if stalls := r.Stalled(); len(stalls) > 0 {
					r.t.Errorf("still stalled: %v", stalls)
				}
			})
		})
	}
	f("no quorum", failsWith(fault.Unavailable, "no_replica"), nil, 10*time.Minute)
	f("meta election", failsWith(fault.Unavailable, "archive_state"), nil, 10*time.Second)
	f("no leader at all", failsWith(fault.Unavailable, "archive_state"), errUnavailable, 2*time.Minute)
	f("memory in use", failsWith(fault.Exhausted, "question_memory"), nil, 4*time.Minute)
	f("store restarts", failsWith(fault.Unavailable, "object_store"), nil, 10*time.Second)
	f("one timeout", hangs, nil, 10*time.Second)
	for lasts := 2 * time.Minute; lasts < 3*time.Minute; lasts += 10 * time.Second {
		f(fmt.Sprint("cluster hangs for ", lasts), hangs, errTooSlow, lasts)
	}
}

func TestCheapGroupDoesNotQueue(t *testing.T) {
	inRig(t, func(r *rig) {
		var slow []rule.Group
		for i := range 8 {
			g := groupOf(slices.Repeat([]rule.Rule{{Record: "bad"}}, 5)...)
			g.File = fmt.Sprint("slow", i)
			slow = append(slow, g)
		}
		r.registry.Set("api", slow)
		r.breakRules(hangs)
		r.runFor(time.Second)
		g := groupOf(rule.Rule{Record: "a"}, rule.Rule{Record: "b"})
		g.Interval = 5 * time.Second
		first := r.configure(g)
		for range 20 {
			r.runFor(g.Interval)
			r.wantComplete("b", g, first)
		}
	})
}

// TestSlowGroupNeverResolvesAFiringAlert has a rule that succeeds, but slowly. A new alert begins every five seconds.
func TestSlowGroupNeverResolvesAFiringAlert(t *testing.T) {
	for _, pending := range []time.Duration{0, 45 * time.Second} {
		for _, slowRules := range []int{1, 2, 4} {
			inRig(t, func(r *rig) {
				g := groupOf(slices.Repeat([]rule.Rule{{Record: "bad", Expression: "bad"}}, slowRules)...)
				g.Rules = append(g.Rules, rule.Rule{Alert: "A", For: pending})
				g.Interval = 15 * time.Second
				first := r.configure(g)
				r.breakRules(func(ctx context.Context) error {
					select {
					case <-ctx.Done():
					case <-time.After(19 * time.Second):
					}
					return ctx.Err()
				})
				r.engine.Alert(anything, anything, anything, anything).AnyTimes().DoAndReturn(
					func(_ context.Context, _ *rule.Group, _ *rule.Rule, at time.Time) (rule.Alerts, error) {
						found := rule.Alerts{}
						for i := range at.Sub(first) / (5 * time.Second) {
							labels := map[string]string{"i": i.String()}
							found[rule.LabelsKey(labels)] = rule.Alert{Labels: labels}
						}
						return found, nil
					})
				var last notified
				check := func(_ rule.Group, at time.Time, alerts []rule.Alert) {
					if at.Before(last.at) || len(alerts) < len(last.alerts) {
						r.t.Errorf("for %v, %d slow rules: %d alerts as of %v follow %d as of %v",
							pending, slowRules, len(alerts), at, len(last.alerts), last.at)
					}
					last = notified{at: at, alerts: alerts}
				}
				r.notifier.Notify(anything, anything, anything).Do(check).AnyTimes()
				r.runFor(20 * time.Minute)
				if age := time.Since(last.at); age > 3*time.Minute {
					r.t.Errorf("for %v, %d slow rules: the notified state is %v old", pending, slowRules, age)
				}
			})
		}
	}
}

func TestGroupThatNobodyEvaluatesIsStalled(t *testing.T) {
	f := func(reason string, prepare func(r *rig, g *rule.Group)) {
		inRig(t, func(r *rig) {
			g := groupOf(rule.Rule{Record: "a"})
			prepare(r, &g)
			r.configure(g)
			r.breakRules(nil)
			r.runFor(55 * time.Second)
			early := r.Stalled()
			r.runFor(10 * time.Second)
			got := r.Stalled()
			if len(early) > 0 || len(got) != min(len(reason), 1) || !strings.Contains(fmt.Sprint(got), reason) {
				r.t.Errorf("stalls %v and then %v, want none and then %q", early, got, reason)
			}
		})
	}
	f("", func(r *rig, _ *rule.Group) { r.notOwner.Store(true) })
	f("no leader", func(r *rig, _ *rule.Group) { r.notOwner.Store(true); r.leaderless.Store(true) })
	f("cluster time", func(r *rig, _ *rule.Group) { r.unsynchronized.Store(true) })
	f("unreachable", func(r *rig, _ *rule.Group) { r.readErr = errUnavailable })
	f("too slow}", func(r *rig, _ *rule.Group) { r.readErr = fault.New(fault.Timeout, "slow", "too slow; try again") })
	f("cannot be stored", func(_ *rig, g *rule.Group) { g.Name = "\xff" })
	f("do not finish", func(r *rig, _ *rule.Group) {
		r.recorder.Record(anything, anything).
			Do(func(context.Context, inbound.RecordRequest) (inbound.RecordReply, error) {
				return inbound.RecordReply{}, hangs(r.t.Context()) //nolint:contextcheck // ignores its deadline
			})
	})
}

func TestPanicRestartsItsGroup(t *testing.T) {
	inRig(t, func(r *rig) {
		r.configure(groupOf(rule.Rule{Record: "a"}))
		r.recorder.Record(anything, anything).
			Do(func(context.Context, inbound.RecordRequest) (inbound.RecordReply, error) { panic("bug") }).Times(3)
		r.observer.TaskFailed(anything, gomock.Cond(func(err error) bool { return errors.Is(err, panics.ErrPanic) })).
			Times(3)
		r.breakRules(nil)
		r.runFor(15 * time.Second)
		got := r.Stalled()
		if len(got) != 1 || got[0].Reason != panics.ErrPanic.Message() || got[0].For != 15*time.Second {
			r.t.Errorf("stalls %v, want the panic, since its first occurrence", got)
		}
		r.runFor(15 * time.Second)
		r.wantWrites("a=1", "__rules__")
		if got := r.Stalled(); len(got) > 0 {
			r.t.Errorf("still stalled: %v", got)
		}
	})
}
