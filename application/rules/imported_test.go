package rules_test

import (
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

func TestCatchUpSkipsImportedResults(t *testing.T) {
	f := func(overdue, age time.Duration, value float64, want string) {
		inRig(t, func(r *rig) {
			g := groupOf(rule.Rule{Record: "a"}, rule.Rule{Alert: "A"})
			g.QueryOffset = 10 * time.Minute
			at := g.Slot(time.Now()).Add(-overdue)
			r.acceptWrites()
			r.engine.Record(anything, anything, anything, at).Return(r.samples(`a{i="1"}`, `a{i="2"}`), nil)
			r.engine.Alert(anything, anything, anything, at).DoAndReturn(active)
			r.store(`a{i="1"}`, at.Add(-g.QueryOffset-age), value)
			r.store(`ALERTS{alertname="A",alertstate="firing"}`, at.Add(-g.QueryOffset-time.Second), 1)
			r.store(`ALERTS_FOR_STATE{alertname="A"}`, at.Add(-g.QueryOffset-time.Second), 1)
			if _, _, err := r.Evaluate(r.t.Context(), g, nil, at); err != nil {
				r.t.Fatal(err)
			}
			r.wantWrites(want+`a{i="2"}=1 __alerts__ __alerts__`, "__rules__")
		})
	}
	f(time.Hour, time.Millisecond, 1, "")
	f(time.Minute, time.Minute-time.Millisecond, 1, "")
	f(time.Hour, time.Minute, 1, `a{i="1"}=1 `) // the previous evaluation
	f(time.Hour, 0, 1, `a{i="1"}=1 `)           // an interrupted attempt
	f(time.Hour, time.Second, metric.StaleMarker, `a{i="1"}=1 `)
}
