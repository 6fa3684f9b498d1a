package ruleengine

import (
	"cmp"
	"regexp"
	"slices"

	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/promql/parser"

	"github.com/raftmetrics/raftmetrics/adapters/promql"
	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// gapTolerant are the functions whose result is correct if their range has samples on both sides of a gap.
var gapTolerant = []string{"rate", "irate", "increase", "delta", "idelta", "deriv", "predict_linear", "last_over_time"}

// totals are the functions whose result lacks each sample that is missing.
var totals = []string{"sum_over_time", "count_over_time", "aggregate"}

// fallbacks are the functions that have a result without any sample.
var fallbacks = []string{"vector", "scalar", "absent", "absent_over_time"}

// Inputs implements outbound.RuleEngine.
func (e *Engine) Inputs(r *rule.Rule) (inputs []rule.Input) {
	expression, err := e.parser.ParseExpr(r.Expression)
	if err != nil {
		return nil
	}
	checksAge, hasFallback, isComplete := false, false, true
	parser.Inspect(expression, func(node parser.Node, path []parser.Node) error {
		if selector, is := node.(*parser.VectorSelector); is {
			in, ok := e.inputOf(selector, path)
			if ok {
				inputs = append(inputs, in)
			}
			isComplete = isComplete && ok
		}
		if call, is := node.(*parser.Call); is {
			checksAge = checksAge || call.Func.Name == "time"
			hasFallback = hasFallback || slices.Contains(fallbacks, call.Func.Name)
		}
		return nil
	})
	isMonotonic := promql.IsMonotonic(expression)
	for i := range inputs {
		inputs[i].Monotonic = isMonotonic
		inputs[i].HasFallback = hasFallback && isComplete
		inputs[i].Exceeds = exceeds(expression)
		inputs[i].DetectsAbsence = inputs[i].InAbsent || checksAge
	}
	return inputs
}

// exceeds reports whether an expression selects the values above a threshold.
func exceeds(expression parser.Expr) bool {
	switch e := expression.(type) {
	case *parser.ParenExpr:
		return exceeds(e.Expr)
	case *parser.BinaryExpr:
		return (e.Op == parser.GTR || e.Op == parser.GTE) && e.RHS.Type() == parser.ValueTypeScalar
	}
	return false
}

// inputOf returns the input of a selector. path has its ancestors, outermost first.
func (e *Engine) inputOf(selector *parser.VectorSelector, path []parser.Node) (in rule.Input, ok bool) {
	if selector.Timestamp != nil || selector.StartOrEnd != 0 {
		return in, false
	}
	in.Selector = selector.String()
	in.Offset = selector.OriginalOffset
	in.Lookback = cmp.Or(e.config.Lookback, lookbackDefault)
	inSubquery := false
	for i, ancestor := range path {
		switch n := ancestor.(type) {
		case *parser.SubqueryExpr:
			if n.Timestamp != nil || n.StartOrEnd != 0 {
				return in, false
			}
			in.Range, in.Offset, inSubquery = in.Range+n.Range, in.Offset+n.OriginalOffset, true
		case *parser.Call:
			in.InAbsent = in.InAbsent || n.Func.Name == "absent" || n.Func.Name == "absent_over_time"
			in.IsTotal = in.IsTotal || slices.Contains(totals, n.Func.Name)
		case *parser.MatrixSelector:
			in.Range += n.Range
			in.Lookback = 0
			call, isCall := path[max(i-1, 0)].(*parser.Call)
			in.SpansGaps = isCall && !inSubquery && slices.Contains(gapTolerant, call.Func.Name)
		}
	}
	return in, setMatchers(&in, selector.LabelMatchers) == nil
}

// setMatchers sets which series an input selects.
func setMatchers(in *rule.Input, matchers []*labels.Matcher) (err error) {
	var names, tags []metric.Matcher
	for _, m := range matchers {
		switch {
		case m.Name != model.MetricNameLabel:
			tags = append(tags, matcherOf(m))
		case m.Type != labels.MatchEqual:
			names = append(names, matcherOf(m))
		default:
			if in.Metric, err = metric.New(m.Value); err != nil {
				return err
			}
		}
	}
	if in.Names, err = metric.NewSelection(names); err != nil {
		return err
	}
	in.Tags, err = metric.NewSelection(tags)
	return err
}

// matcherOf returns m as a pattern, which treats a missing label as empty, like PromQL.
func matcherOf(m *labels.Matcher) metric.Matcher {
	pattern, op := m.Value, metric.MatchPattern
	if m.Type == labels.MatchEqual || m.Type == labels.MatchNotEqual {
		pattern = regexp.QuoteMeta(m.Value)
	}
	if m.Type == labels.MatchNotEqual || m.Type == labels.MatchNotRegexp {
		op = metric.MatchNotPattern
	}
	return metric.Matcher{Key: m.Name, Op: op, Values: []string{pattern}}
}
