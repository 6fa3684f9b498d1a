package rules_test

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"go.uber.org/mock/gomock"

	"github.com/raftmetrics/raftmetrics/application/rules"
	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// recording matches the recording rule of a metric.
func recording(name string) gomock.Matcher {
	return gomock.Cond(func(r *rule.Rule) bool { return r.Record == name })
}

func TestStagesAreStoredInOrderBeforeTheJournal(t *testing.T) {
	inRig(t, func(r *rig) {
		r.acceptWrites()
		r.engine.Record(anything, anything, recording("a"), anything).Return(r.samples("a"), nil)
		r.engine.Record(anything, anything, recording("b"), anything).Return(r.samples("b"), nil)
		r.engine.Record(anything, anything, recording("c"), anything).DoAndReturn(
			func(context.Context, *rule.Group, *rule.Rule, time.Time) ([]rule.Sample, error) {
				r.wantWrites("a=1 b=1")
				return r.samples("c"), nil
			})
		r.evaluate(groupOf(rule.Rule{Record: "a"}, rule.Rule{Record: "b"}, rule.Rule{Record: "c", Expression: "a"}),
			nil)
		r.wantWrites("c=1", "__rules__")
	})
}

// TestRetryableErrorsFailTheEvaluation sets no expectation on the recorder: nothing may be stored.
func TestRetryableErrorsFailTheEvaluation(t *testing.T) {
	for _, want := range []error{errUnavailable, errDiskFull, errTooSlow, context.Canceled} {
		inRig(t, func(r *rig) {
			r.engine.Record(anything, anything, anything, anything).Return(nil, want)
			if _, _, err := r.Evaluate(r.t.Context(), groupOf(rule.Rule{Record: "a"}), nil,
				time.Now()); !errors.Is(err, want) {
				r.t.Errorf("Evaluate = %v, want %v", err, want)
			}
		})
	}
}

func TestFailingRuleKeepsItsSeries(t *testing.T) {
	inRig(t, func(r *rig) {
		r.acceptWrites()
		g := groupOf(rule.Rule{Record: "a"})
		r.engine.Record(anything, anything, anything, anything).Return(r.samples("a"), nil)
		r.engine.Record(anything, anything, anything, anything).Return(nil, errPermanent)
		r.engine.Record(anything, anything, anything, anything).Return(nil, nil)
		state, _ := r.evaluate(g, nil)
		state, status := r.evaluate(g, state)
		if status[0].Error != errPermanent.Message() {
			r.t.Errorf("the rule's error is %q, want %q", status[0].Error, errPermanent.Message())
		}
		r.wantWrites("a=1", "__rules__", "__rules__")
		r.evaluate(g, state)
		r.wantWrites("a=stale", "__rules__")
	})
}

func TestLimitOfSeries(t *testing.T) {
	inRig(t, func(r *rig) {
		r.acceptWrites()
		g := groupOf(rule.Rule{Record: "a"}, rule.Rule{Record: "b"})
		g.Limit = 1
		r.engine.Record(anything, anything, recording("a"), anything).Return(r.samples("a"), nil)
		r.engine.Record(anything, anything, recording("b"), anything).Return(r.samples("b", `b{x="1"}`), nil)
		if _, status := r.evaluate(g, nil); status[0].Error != "" || !strings.Contains(status[1].Error, "limit of 1") {
			r.t.Errorf("status %+v, want only b over the limit", status)
		}
		r.wantWrites("a=1", "__rules__")
	})
}

func TestRepeatedEvaluationDoesNotCountTwice(t *testing.T) {
	inRig(t, func(r *rig) {
		r.acceptWrites()
		r.store("total", time.Now(), 7)
		r.engine.Record(anything, anything, anything, anything).Return(r.samples("total"), nil)
		r.evaluate(groupOf(rule.Rule{Record: "total", Expression: "total"}), nil)
		r.wantWrites("total=7", "__rules__")
	})
}

func TestRejectedSampleIsTheErrorOfItsRule(t *testing.T) {
	inRig(t, func(r *rig) {
		r.engine.Record(anything, anything, recording("a"), anything).Return(r.samples("a"), nil)
		r.engine.Record(anything, anything, recording("b"), anything).Return(r.samples("b"), nil)
		r.recorder.Record(anything, anything).DoAndReturn(
			func(_ context.Context, req inbound.RecordRequest) (inbound.RecordReply, error) {
				req.Rejections.Note(errPermanent, 1)
				return inbound.RecordReply{}, nil
			})
		r.acceptWrites()
		_, status := r.evaluate(groupOf(rule.Rule{Record: "a"}, rule.Rule{Record: "b"}), nil)
		if status[0].Error != "" || status[1].Error == "" {
			r.t.Errorf("status %+v, want an error for b only", status)
		}
	})
}

func TestOnlyTheClustersOwnAlertsUseTheReserve(t *testing.T) {
	for file, want := range map[string]bool{"f": false, rule.FileOfAPI(rule.MonitorName): true} {
		inRig(t, func(r *rig) {
			g := groupOf(rule.Rule{Record: "a"})
			g.File = file
			r.engine.Record(anything, anything, anything, anything).Return(r.samples("a"), nil)
			r.recorder.Record(anything,
				gomock.Cond(func(req inbound.RecordRequest) bool { return req.UseReserve == want })).
				Times(2)
			r.evaluate(g, nil)
		})
	}
}

// TestHeavyRuleIsRetriedOnlyAtFirst has a rule that always times out after 16 seconds, next to one that works.
func TestHeavyRuleIsRetriedOnlyAtFirst(t *testing.T) {
	inRig(t, func(r *rig) {
		r.configure(groupOf(rule.Rule{Record: "heavy"}, rule.Rule{Record: "light"}))
		r.acceptWrites()
		var attempts atomic.Int32
		r.engine.Record(anything, anything, recording("light"), anything).Return(r.samples("light"), nil).Times(2)
		r.engine.Record(anything, anything, recording("heavy"), anything).AnyTimes().DoAndReturn(
			func(context.Context, *rule.Group, *rule.Rule, time.Time) ([]rule.Sample, error) {
				attempts.Add(1)
				time.Sleep(16 * time.Second)
				return nil, errTooSlow
			})
		r.observer.TaskFailed(anything, errTooSlow)
		r.observer.Evaluated(gomock.Cond(func(g rule.GroupStatus) bool { return g.Rules[0].Error != "" })).Times(2)
		for _, want := range []int32{2, 1} {
			r.runFor(55 * time.Second)
			r.wantWrites("light=1", "__rules__")
			if got := attempts.Swap(0); got != want {
				r.t.Errorf("%d attempts, want %d", got, want)
			}
		}
	})
}

func TestSeriesThatMovesToAnotherRuleIsNotMarkedStale(t *testing.T) {
	inRig(t, func(r *rig) {
		r.acceptWrites()
		g := groupOf(rule.Rule{Record: "a", Expression: "x"}, rule.Rule{Record: "a", Expression: "y"})
		r.engine.Record(anything, anything, &g.Rules[0], anything).Return(r.samples("a"), nil)
		r.engine.Record(anything, anything, &g.Rules[1], anything)
		state, _ := r.evaluate(g, nil)
		r.engine.Record(anything, anything, &g.Rules[0], anything)
		r.engine.Record(anything, anything, &g.Rules[1], anything).Return(r.samples("a"), nil)
		r.evaluate(g, state)
		r.wantWrites("a=1", "__rules__", "a=1", "__rules__")
	})
}

func TestQueryOffsetShiftsResultsButNotTheJournal(t *testing.T) {
	inRig(t, func(r *rig) {
		g := groupOf(rule.Rule{Record: "a"})
		g.QueryOffset = time.Minute
		at := func(want time.Time) gomock.Matcher {
			return gomock.Cond(func(req inbound.RecordRequest) bool {
				return req.Observations[0].At(0).Timestamp().Time().Equal(want)
			})
		}
		r.engine.Record(anything, anything, anything, anything).Return(r.samples("a"), nil)
		r.engine.Record(anything, anything, anything, anything)
		var state *rules.State
		for range 2 { // a result, and then its stale marker
			gomock.InOrder(
				r.recorder.Record(anything, at(time.Now().Add(-time.Minute))),
				r.recorder.Record(anything, at(time.Now())),
			)
			state, _ = r.evaluate(g, state)
			time.Sleep(g.Interval)
		}
	})
}

// TestUnreadableScrapeLog retries after a transient error. After any other, a false alert is better than none.
func TestUnreadableScrapeLog(t *testing.T) {
	inRig(t, func(r *rig) {
		g := groupOf(rule.Rule{Alert: "A"})
		r.engine.Alert(anything, anything, anything, anything).DoAndReturn(active).AnyTimes()
		r.inputs, r.readErr = []rule.Input{{}}, errUnavailable
		if _, _, err := r.Evaluate(r.t.Context(), g, nil, time.Now()); !errors.Is(err, errUnavailable) {
			r.t.Errorf("Evaluate = %v, want %v", err, errUnavailable)
		}
		r.acceptWrites()
		for _, r.readErr = range []error{errTooSlow, errPermanent} {
			r.observer.TaskFailed(anything, r.readErr)
			if _, status := r.evaluate(g, nil); status[0].State != rule.Firing {
				r.t.Errorf("after %v the rule is %s, want it firing", r.readErr, status[0].State)
			}
		}
	})
}
