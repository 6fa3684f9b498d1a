package ruleengine_test

import (
	"context"
	"errors"
	"maps"
	"testing"
	"time"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/promql"

	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
)

// TestAlertEndsInTime uses a rule with many alerts, whose templates take longer than the deadline allows.
func TestAlertEndsInTime(t *testing.T) {
	late := errors.New("late")
	ctx, cancel := context.WithCancelCause(t.Context())
	queries := 0
	e := newEngine(func(ctx context.Context, text string, _ time.Time) (promql.Vector, error) {
		if text == "up" {
			return promql.Vector{
				{Metric: labels.FromStrings("job", "a")}, {Metric: labels.FromStrings("job", "b")},
			}, nil
		}
		queries++
		cancel(late)
		return nil, context.Cause(ctx)
	})
	r := &rule.Rule{Alert: "Down", Expression: "up", Annotations: map[string]string{"load": `{{ query "load" }}`}}
	if found, err := e.Alert(ctx, &rule.Group{}, r, time.Now()); !errors.Is(err, late) || queries != 1 {
		t.Errorf("got %v, %v after %d templates; want the cancellation cause after the first", found, err, queries)
	}
}

func TestAlertsLackTypeAndUnit(t *testing.T) {
	e := newEngine(func(context.Context, string, time.Time) (promql.Vector, error) {
		return promql.Vector{{Metric: labels.FromStrings("__name__", "up", "__type__", "gauge", "job", "a")}}, nil
	})
	r := &rule.Rule{Alert: "Down", Expression: "up", Labels: map[string]string{"__unit__": "seconds"}}
	want := map[string]string{"alertname": "Down", "job": "a"}
	found, err := e.Alert(t.Context(), &rule.Group{}, r, time.Now())
	if err != nil || !maps.Equal(found[rule.LabelsKey(want)].Labels, want) {
		t.Errorf("got %v, %v; want the labels %v", found, err, want)
	}
}
