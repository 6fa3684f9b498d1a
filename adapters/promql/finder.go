package promql

import (
	"slices"
	"strings"
	"time"

	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/promql/parser"
	"github.com/prometheus/prometheus/schema"
	"github.com/prometheus/prometheus/util/annotations"

	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/rangefunc"
)

// The functions and aggregations that package rangefunc can compute, by their PromQL names.
var (
	pushdownFunctions = map[string]rangefunc.Function{
		"rate": rangefunc.Rate, "increase": rangefunc.Increase, "delta": rangefunc.Delta,
		"sum_over_time": rangefunc.SumOverTime,
		"avg_over_time": rangefunc.AvgOverTime, "min_over_time": rangefunc.MinOverTime,
		"max_over_time":   rangefunc.MaxOverTime,
		"count_over_time": rangefunc.CountOverTime, "last_over_time": rangefunc.LastOverTime,
		"irate": rangefunc.IRate, "idelta": rangefunc.IDelta, "changes": rangefunc.Changes, "resets": rangefunc.Resets,
		"present_over_time": rangefunc.PresentOverTime, "quantile_over_time": rangefunc.QuantileOverTime,
		"stddev_over_time": rangefunc.StddevOverTime, "stdvar_over_time": rangefunc.StdvarOverTime,
		"deriv": rangefunc.Deriv, "predict_linear": rangefunc.PredictLinear,
	}
	pushdownAggregations = map[parser.ItemType]rangefunc.Aggregation{
		parser.SUM: rangefunc.Sum, parser.AVG: rangefunc.Avg, parser.MIN: rangefunc.Min, parser.MAX: rangefunc.Max,
		parser.COUNT: rangefunc.Count,
	}
)

// reserved are the labels that functions and "without" remove.
var reserved = []string{model.MetricNameLabel, model.MetricTypeLabel, model.MetricUnitLabel}

// pushdownExpr is an aggregation, or a function or selector without one, that can be pushed down.
type pushdownExpr struct {
	at           *parser.Expr // its place in the syntax tree
	part         rangefunc.Part
	unaggregated bool // without an aggregation: each group is a series
	// matchers are those of a selector that does not name a single metric. part is then the template for one part per
	// metric.
	matchers []*labels.Matcher
	byName   bool                     // the metric name is one of the grouping labels
	warn     *annotations.Annotations // the engine's annotations if there are results
}

// pushdownFinder finds the expressions that can be pushed down.
type pushdownFinder struct {
	statement *parser.EvalStmt
	found     []pushdownExpr
	// derived are the expressions that may be computed from the pushed-down ones, in post-order.
	derived []*parser.Expr
}

// steps returns the number of times at which the statement is evaluated.
func (f *pushdownFinder) steps() int {
	if f.statement.Interval == 0 {
		return 1
	}
	return int((f.statement.End.UnixMilli()-f.statement.Start.UnixMilli())/f.statement.Interval.Milliseconds()) + 1
}

// visit examines an expression that is evaluated at each step.
func (f *pushdownFinder) visit(at *parser.Expr) {
	if n, ok := (*at).(*parser.AggregateExpr); ok {
		if found, ok := f.aggregation(n); ok {
			f.record(found, at)
			return
		}
	}
	if operands := operandsOf(*at); operands != nil && f.statement.Interval != 0 {
		for _, one := range operands {
			f.visitOperand(one)
		}
		f.derived = append(f.derived, at)
		return
	}
	switch n := (*at).(type) {
	case *parser.ParenExpr:
		f.visit(&n.Expr)
	case *parser.UnaryExpr:
		f.visit(&n.Expr)
	case *parser.VectorSelector:
		if found, ok := f.bareSelector(n); ok && f.statement.Interval >= minUnaggregatedStep {
			f.record(found, at)
		}
	case *parser.BinaryExpr:
		f.visit(&n.LHS)
		f.visit(&n.RHS)
	case *parser.Call:
		switch n.Func.Name {
		case "absent", "info", "timestamp", "start_timestamp": // these treat selectors specially
			return
		}
		if found, ok := f.bareCall(n); ok &&
			(f.statement.Interval == 0 || f.statement.Interval >= minUnaggregatedStep) {
			f.record(found, at)
			return
		}
		for i := range n.Args {
			f.visit(&n.Args[i])
		}
	case *parser.AggregateExpr:
		f.visit(&n.Expr)
	}
}

// visitOperand examines an operand of a derived expression, or the root of a range query. It is pushed down at any step
// size, even if it is a bare selector.
func (f *pushdownFinder) visitOperand(at *parser.Expr) {
	var found pushdownExpr
	ok := false
	switch n := (*at).(type) {
	case *parser.ParenExpr:
		f.visitOperand(&n.Expr)
		return
	case *parser.Call:
		found, ok = f.bareCall(n)
	case *parser.VectorSelector:
		found, ok = f.bareSelector(n)
	}
	if ok {
		f.record(found, at)
	} else {
		f.visit(at)
	}
}

// bareSelector returns the pushdown for a selector without function or aggregation, and whether package rangefunc can
// compute it.
func (f *pushdownFinder) bareSelector(n *parser.VectorSelector) (found pushdownExpr, ok bool) {
	found = pushdownExpr{unaggregated: true, part: rangefunc.Part{
		Function: rangefunc.Newest, Range: f.statement.LookbackDelta, Aggregation: rangefunc.Max, Without: true,
	}}
	ok = f.selector(&found, n)
	return found, ok
}

// record adds a pushdown to those found.
func (f *pushdownFinder) record(found pushdownExpr, at *parser.Expr) {
	found.at = at
	f.found = append(f.found, found)
}

// minUnaggregatedStep is the shortest step at which functions without an aggregation are pushed down. With a shorter
// step, the results may be larger than the samples.
const minUnaggregatedStep = time.Minute

// bareCall returns the pushdown for a function without an aggregation, and whether package rangefunc can compute it.
func (f *pushdownFinder) bareCall(n *parser.Call) (found pushdownExpr, ok bool) {
	found.unaggregated = true
	found.part.Aggregation, found.part.Without = rangefunc.Max, true
	ok = f.call(&found, n)
	if !found.part.Function.KeepsName() {
		found.part.Tags = withoutName(reserved)
	}
	return found, ok
}

// aggregation returns the pushdown for n, and whether package rangefunc can compute it.
func (f *pushdownFinder) aggregation(n *parser.AggregateExpr) (found pushdownExpr, ok bool) {
	p := &found.part
	p.Aggregation, ok = pushdownAggregations[n.Op]
	if !ok || slices.ContainsFunc(n.Grouping, mayBeNameTag) {
		return found, false
	}
	p.Without, p.Tags = n.Without, slices.Clone(n.Grouping)
	if n.Without {
		p.Tags = append(p.Tags, reserved...)
	}
	switch of := unwrapParentheses(n.Expr).(type) {
	case *parser.VectorSelector:
		p.Function, p.Range = rangefunc.Newest, f.statement.LookbackDelta
		ok = f.selector(&found, of)
	case *parser.Call:
		ok = f.call(&found, of)
	default:
		return found, false
	}
	if !n.Without && !p.Function.KeepsName() {
		p.Tags = slices.DeleteFunc(p.Tags, schema.IsMetadataLabel)
	}
	found.byName = !n.Without && slices.Contains(p.Tags, model.MetricNameLabel)
	p.Tags = withoutName(p.Tags)
	return found, ok
}

// withoutName returns the labels that are tags.
func withoutName(names []string) []string {
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool { return name == model.MetricNameLabel })
}

// call sets the function of a pushdown, and reports whether package rangefunc can compute it.
func (f *pushdownFinder) call(to *pushdownExpr, of *parser.Call) (ok bool) {
	p := &to.part
	p.Function, ok = pushdownFunctions[of.Func.Name]
	if !ok {
		return false
	}
	var selector *parser.VectorSelector
	for _, arg := range of.Args {
		switch arg := unwrap(arg).(type) {
		case *parser.MatrixSelector:
			p.Range = arg.Range
			selector, _ = arg.VectorSelector.(*parser.VectorSelector)
		case *parser.NumberLiteral:
			p.Parameter = arg.Val
		default:
			return false
		}
	}
	switch {
	case selector == nil || !f.selector(to, selector):
		return false
	case p.Function == rangefunc.QuantileOverTime && !(p.Parameter >= 0 && p.Parameter <= 1): // the engine warns
		return false
	case p.Function == rangefunc.PredictLinear && selector.OriginalOffset != 0: // it predicts from the evaluation time
		return false
	}
	to.warn = annotationsOf(p, of)
	return true
}

func unwrapParentheses(e parser.Expr) parser.Expr {
	for {
		inner, ok := e.(*parser.ParenExpr)
		if !ok {
			return e
		}
		e = inner.Expr
	}
}

// selector sets the series that a pushdown reads, unless the selection depends on anything but the step. Several
// metrics are allowed only in an aggregation of series that keep their names: other series may end up with equal
// labels, which is an error.
func (f *pushdownFinder) selector(to *pushdownExpr, s *parser.VectorSelector) bool {
	if s.Timestamp != nil || s.StartOrEnd != 0 || s.Anchored || s.Smoothed || len(s.LabelMatchers) == 0 {
		return false
	}
	p := &to.part
	p.First = f.statement.Start.UnixMilli() - s.OriginalOffset.Milliseconds()
	var tags []metric.Matcher
	var names []*labels.Matcher
	for _, m := range s.LabelMatchers {
		switch {
		case m.Name == model.MetricNameLabel:
			names = append(names, m)
		case mayBeNameTag(m.Name): // the selection has several branches
			return false
		default:
			tags = append(tags, tagMatcher(m))
		}
	}
	var err error
	if p.Matchers, err = metric.NewSelection(tags); err != nil {
		return false
	}
	if len(names) == 1 && names[0].Type == labels.MatchEqual {
		p.Metric, err = metric.New(names[0].Value)
		return err == nil
	}
	to.matchers = s.LabelMatchers
	return !to.unaggregated && p.Function.KeepsName()
}

// annotationsOf returns the annotations that the engine adds for a call that has results.
func annotationsOf(p *rangefunc.Part, call *parser.Call) *annotations.Annotations {
	if p.Function != rangefunc.Rate && p.Function != rangefunc.Increase {
		return nil
	}
	name := p.Metric.String()
	if slices.ContainsFunc([]string{"_total", "_sum", "_count", "_bucket"}, func(suffix string) bool {
		return strings.HasSuffix(name, suffix)
	}) {
		return nil
	}
	all := annotations.New().Add(annotations.NewPossibleNonCounterInfo(name, call.Args[0].PositionRange()))
	return &all
}
