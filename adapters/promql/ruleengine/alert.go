package ruleengine

import (
	"context"
	"maps"
	"strings"
	"time"

	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/schema"

	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// mayQuery reports whether a template may run a query.
func mayQuery(text string) bool {
	return strings.Contains(text, "{{") && strings.Contains(text, "query")
}

// errSlow is returned for a rule that has more alerts than it can expand in time.
var errSlow = fault.New(fault.Timeout, "rule_slow",
	"there was no time to expand the templates of all its alerts; make it match fewer series, "+
		"or run fewer queries in its templates")

// Alert implements outbound.RuleEngine.
func (e *Engine) Alert(ctx context.Context, g *rule.Group, r *rule.Rule, at time.Time) (rule.Alerts, error) {
	found, err := e.config.Querier.Vector(ctx, r.Expression, at.Add(-g.QueryOffset))
	if err != nil {
		return nil, err
	}
	alerts := make(rule.Alerts, len(found))
	t := &templates{engine: e, rule: r, at: at, instrumented: map[string]string{}}
	if e.config.Labels != nil {
		t.externalLabels = e.config.Labels.ExternalLabels()
	}
	end := e.textBudget.begin(r, g.Interval)
	defer end()
	for _, f := range found {
		expand := t.expander(ctx, f)
		a := rule.Alert{Labels: f.Metric.Map(), Annotations: make(map[string]string, len(r.Annotations)), Value: f.F}
		for key, text := range r.Labels {
			a.Labels[key] = expand(text)
			if a.Labels[key] == "" {
				delete(a.Labels, key)
			}
		}
		maps.DeleteFunc(a.Labels, func(name, _ string) bool { return schema.IsMetadataLabel(name) })
		a.Labels[model.AlertNameLabel] = r.Alert
		for key, text := range r.Annotations {
			a.Annotations[key] = expand(text)
		}
		if ctx.Err() != nil { // a template may have expanded to this error, and many alerts may remain
			return nil, outbound.WaitError(ctx, errSlow)
		}
		key := rule.LabelsKey(a.Labels)
		if _, duplicate := alerts[key]; duplicate {
			return nil, errDuplicateLabels
		}
		alerts[key] = a
	}
	return alerts, nil
}
