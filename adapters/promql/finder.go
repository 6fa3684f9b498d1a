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

// What package sweep can compute, by the names that PromQL has for it.
var (
	pushdownFunctions = map[string]rangefunc.Function{
		"rate": rangefunc.Rate, "increase": rangefunc.Increase, "delta": rangefunc.Delta, "sum_over_time": rangefunc.SumOverTime,
		"avg_over_time": rangefunc.AvgOverTime, "min_over_time": rangefunc.MinOverTime, "max_over_time": rangefunc.MaxOverTime,
		"count_over_time": rangefunc.CountOverTime, "last_over_time": rangefunc.LastOverTime,
		"irate": rangefunc.IRate, "idelta": rangefunc.IDelta, "changes": rangefunc.Changes, "resets": rangefunc.Resets,
		"present_over_time": rangefunc.PresentOverTime, "quantile_over_time": rangefunc.QuantileOverTime,
		"stddev_over_time": rangefunc.StddevOverTime, "stdvar_over_time": rangefunc.StdvarOverTime,
		"deriv": rangefunc.Deriv, "predict_linear": rangefunc.PredictLinear,
	}
	pushdownAggregations = map[parser.ItemType]rangefunc.Aggregation{
		parser.SUM: rangefunc.Sum, parser.AVG: rangefunc.Avg, parser.MIN: rangefunc.Min, parser.MAX: rangefunc.Max, parser.COUNT: rangefunc.Count,
	}
)

// reserved are the labels that functions and "without" remove.
var reserved = []string{model.MetricNameLabel, model.MetricTypeLabel, model.MetricUnitLabel}

// pushed is an aggregation in a statement, or a function without one.
type pushed struct {
	at    *parser.Expr // where it is
	part  rangefunc.Part
	alone bool // without an aggregation: each group is a series
	// matchers are those of a selector that names no single metric. part then stands for one part of each metric.
	matchers []*labels.Matcher
	byName   bool                     // the metric is one of the labels to group by
	warn     *annotations.Annotations // what the engine says if there are results
}

// pushdownFinder finds what can be computed elsewhere.
type pushdownFinder struct {
	statement *parser.EvalStmt
	found     []pushed
	// derived are the expressions that may be computed from what was found, each after those in its operands.
	derived []*parser.Expr
	names   int // how many of the expressions around the present one may ask for names of metrics
}

// steps returns the number of times at which the statement is evaluated.
func (f *pushdownFinder) steps() int {
	if f.statement.Interval == 0 {
		return 1
	}
	return int((f.statement.End.UnixMilli()-f.statement.Start.UnixMilli())/f.statement.Interval.Milliseconds()) + 1
}

// visit looks at an expression that is evaluated at each step.
func (f *pushdownFinder) visit(at *parser.Expr) {
	if operands := operandsOf(*at); operands != nil && f.statement.Interval != 0 && f.names == 0 {
		for _, one := range operands {
			f.operand(one)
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
		if found, ok := f.plain(n); ok && f.statement.Interval >= shortestStepAlone {
			f.keep(found, at)
		}
	case *parser.BinaryExpr:
		f.visit(&n.LHS)
		f.visit(&n.RHS)
	case *parser.Call:
		switch n.Func.Name {
		case "absent", "info", "timestamp", "start_timestamp": // they treat selectors in another way
			return
		}
		if found, ok := f.alone(n); ok && (f.statement.Interval == 0 || f.statement.Interval >= shortestStepAlone) {
			f.keep(found, at)
			return
		}
		if n.Func.Name == "label_replace" || n.Func.Name == "label_join" {
			f.names++
			defer func() { f.names-- }()
		}
		for i := range n.Args {
			f.visit(&n.Args[i])
		}
	case *parser.AggregateExpr:
		if found, ok := f.aggregation(n); ok {
			f.keep(found, at)
			return
		}
		if groupsByName(n) {
			f.names++
			defer func() { f.names-- }()
		}
		f.visit(&n.Expr)
	}
}

// operand looks at an operand of what is derived, or at all of a range query. Its series are computed next to the samples at any step, also those of a selector.
func (f *pushdownFinder) operand(at *parser.Expr) {
	var found pushed
	ok := false
	switch n := (*at).(type) {
	case *parser.ParenExpr:
		f.operand(&n.Expr)
		return
	case *parser.Call:
		found, ok = f.alone(n)
	case *parser.VectorSelector:
		found, ok = f.plain(n)
	}
	if ok {
		f.keep(found, at)
	} else {
		f.visit(at)
	}
}

// plain returns what a selector without function and aggregation asks for, and whether package rangefunc can compute it.
func (f *pushdownFinder) plain(n *parser.VectorSelector) (found pushed, ok bool) {
	found = pushed{alone: true, part: rangefunc.Part{
		Function: rangefunc.Newest, Range: f.statement.LookbackDelta, Aggregation: rangefunc.Max, Without: true,
	}}
	ok = f.selector(&found, n)
	return found, ok
}

func groupsByName(n *parser.AggregateExpr) bool {
	return !n.Without && slices.ContainsFunc(n.Grouping, schema.IsMetadataLabel)
}

// keep notes what was found.
func (f *pushdownFinder) keep(found pushed, at *parser.Expr) {
	found.at = at
	f.found = append(f.found, found)
}

// shortestStepAlone is the shortest step at which functions without an aggregation are computed next to the samples. With a
// shorter one the results may take more room than the samples.
const shortestStepAlone = time.Minute

// alone returns what a function without an aggregation asks for, and whether package sweep can compute it.
func (f *pushdownFinder) alone(n *parser.Call) (found pushed, ok bool) {
	if f.names > 0 { // the engine may remove names only at the end
		return found, false
	}
	found.alone = true
	found.part.Aggregation, found.part.Without = rangefunc.Max, true
	ok = f.call(&found, n)
	if !found.part.Function.KeepsName() {
		found.part.Tags = slices.Clone(reserved)
	}
	return found, ok
}

// aggregation returns what n asks for, and whether package sweep can compute it.
func (f *pushdownFinder) aggregation(n *parser.AggregateExpr) (found pushed, ok bool) {
	p := &found.part
	if p.Aggregation, ok = pushdownAggregations[n.Op]; !ok {
		return found, false
	}
	p.Without, p.Tags = n.Without, slices.Clone(n.Grouping)
	if n.Without {
		p.Tags = append(p.Tags, reserved...)
	}
	found.byName = !n.Without && slices.Contains(n.Grouping, model.MetricNameLabel)
	switch of := unwrapParentheses(n.Expr).(type) {
	case *parser.VectorSelector:
		p.Function, p.Range = rangefunc.Newest, f.statement.LookbackDelta
		ok = f.selector(&found, of)
	case *parser.Call:
		ok = f.call(&found, of)
	default:
		return found, false
	}
	return found, ok && (p.Function.KeepsName() || !groupsByName(n))
}

// call sets the function that to asks for, and returns whether package sweep can compute it.
func (f *pushdownFinder) call(to *pushed, of *parser.Call) (ok bool) {
	p := &to.part
	if p.Function, ok = pushdownFunctions[of.Func.Name]; !ok {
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
	case p.Function == rangefunc.PredictLinear && selector.OriginalOffset != 0: // it counts from the step
		return false
	}
	to.warn = remarks(p, of)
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

// selector makes to read what a selector selects, unless that depends on other things than the step. Several metrics
// are possible only for an aggregation of series that keep their names: others may become equal, which is an error.
func (f *pushdownFinder) selector(to *pushed, s *parser.VectorSelector) bool {
	if s.Timestamp != nil || s.StartOrEnd != 0 || s.Anchored || s.Smoothed || len(s.LabelMatchers) == 0 {
		return false
	}
	p := &to.part
	p.First = f.statement.Start.UnixMilli() - s.OriginalOffset.Milliseconds()
	var tags []metric.Matcher
	var names []*labels.Matcher
	for _, m := range s.LabelMatchers {
		if m.Name == model.MetricNameLabel {
			names = append(names, m)
		} else {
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
	return !to.alone && p.Function.KeepsName()
}

// remarks returns what the engine says about a call that has results.
func remarks(p *rangefunc.Part, call *parser.Call) *annotations.Annotations {
	if p.Function != rangefunc.Rate && p.Function != rangefunc.Increase {
		return nil
	}
	name := p.Metric.String()
	if slices.ContainsFunc([]string{"_total", "_sum", "_count", "_bucket"}, func(suffix string) bool { return strings.HasSuffix(name, suffix) }) {
		return nil
	}
	all := annotations.New().Add(annotations.NewPossibleNonCounterInfo(name, call.Args[0].PositionRange()))
	return &all
}
