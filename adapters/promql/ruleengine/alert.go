package ruleengine

import (
	"context"
	"strings"
	"time"

	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/promql/parser"

	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// asks reports whether a template may ask a query.
func asks(text string) bool { return strings.Contains(text, "{{") && strings.Contains(text, "query") }

// errSlow is the error of a rule that finds more alerts than it has time for.
var errSlow = fault.New(fault.Timeout, "rule_slow", "there was no time to write the texts of all its alerts; have it find fewer, or ask less in their templates")

// Alert implements outbound.RuleEngine.
func (e *Engine) Alert(ctx context.Context, g *rule.Group, r *rule.Rule, at time.Time) (rule.Alerts, error) {
	found, err := e.config.Query(ctx, r.Expression, at.Add(-g.QueryOffset))
	if err != nil {
		return nil, err
	}
	alerts := make(rule.Alerts, len(found))
	t := &templates{engine: e, rule: r, at: at, around: e.config.TemplateEnv(), instrumented: map[string]string{}}
	end := e.texts.begin(r, g.Interval)
	defer end()
	for _, f := range found {
		expand := t.expander(ctx, f)
		a := rule.Alert{Labels: f.Metric.Map(), Annotations: make(map[string]string, len(r.Annotations)), Value: f.F}
		delete(a.Labels, model.MetricNameLabel)
		for key, text := range r.Labels {
			if a.Labels[key] = expand(text); a.Labels[key] == "" {
				delete(a.Labels, key)
			}
		}
		a.Labels[model.AlertNameLabel] = r.Alert
		for key, text := range r.Annotations {
			a.Annotations[key] = expand(text)
		}
		if ctx.Err() != nil { // a text may say so instead of what it should, and there may be many more alerts
			return nil, outbound.WaitError(ctx, errSlow)
		}
		key := rule.LabelsKey(a.Labels)
		if _, twice := alerts[key]; twice {
			return nil, errTwice
		}
		alerts[key] = a
	}
	return alerts, nil
}

// HasNoInput implements outbound.RuleEngine.
func (e *Engine) HasNoInput(ctx context.Context, g *rule.Group, r *rule.Rule, at time.Time) (bool, error) {
	expression, err := e.parser.ParseExpr(r.Expression)
	if err != nil {
		return false, err
	}
	var queries []string
	parser.Inspect(expression, func(node parser.Node, path []parser.Node) error {
		switch n := node.(type) {
		case *parser.MatrixSelector:
			queries = append(queries, "group(last_over_time("+n.String()+"))")
		case *parser.VectorSelector:
			if len(path) == 0 || !isRange(path[len(path)-1]) {
				queries = append(queries, "group("+n.String()+")")
			}
		}
		return nil
	})
	for _, query := range queries {
		found, err := e.config.Query(ctx, query, at.Add(-g.QueryOffset))
		if err != nil || len(found) > 0 {
			return false, err
		}
	}
	return len(queries) > 0, nil
}

func isRange(node parser.Node) bool {
	_, is := node.(*parser.MatrixSelector)
	return is
}
