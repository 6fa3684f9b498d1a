package rules_test

import (
	"context"
	"strconv"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/tests/support/fences"
)

func TestAnEvaluationConfirmsAgainOnlyAfterItsWrites(t *testing.T) {
	inRig(t, func(r *rig) {
		var counter fences.Counter
		r.acceptWrites()
		r.engine.Alert(anything, anything, anything, anything).AnyTimes().DoAndReturn(
			func(ctx context.Context, g *rule.Group, of *rule.Rule, at time.Time) (rule.Alerts, error) {
				counter.Read(ctx)
				return active(ctx, g, of, at)
			})
		r.engine.Record(anything, anything, anything, anything).AnyTimes().DoAndReturn(
			func(ctx context.Context, _ *rule.Group, of *rule.Rule, _ time.Time) ([]rule.Sample, error) {
				counter.Read(ctx)
				if of.Record == "empty" {
					return nil, nil
				}
				return r.samples(of.Record), nil
			})
		f := func(want int64, list ...rule.Rule) {
			r.t.Helper()
			for range 2 {
				r.evaluate(groupOf(list...), nil)
				if got := counter.Take(); got != want {
					r.t.Errorf("%d confirmations for %d rules, want %d", got, len(list), want)
				}
			}
		}
		var alerts []rule.Rule
		for i := range 30 {
			alerts = append(alerts, rule.Rule{Alert: "A" + strconv.Itoa(i), Expression: "up"})
		}
		f(1, alerts...)
		f(3, rule.Rule{Record: "a", Expression: "up"}, rule.Rule{Record: "b", Expression: "a"},
			rule.Rule{Record: "c", Expression: "b"})
		f(1, rule.Rule{Record: "empty", Expression: "up"}, rule.Rule{Record: "b", Expression: "empty"})
	})
}
