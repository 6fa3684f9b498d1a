package promql

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/promql/parser"
	"github.com/prometheus/prometheus/schema"
	"github.com/prometheus/prometheus/storage"
	"github.com/prometheus/prometheus/util/annotations"

	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/rangefunc"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// What package sweep can compute, by the names that PromQL has for it.
var (
	sweepFunctions = map[string]rangefunc.Function{
		"rate": rangefunc.Rate, "increase": rangefunc.Increase, "delta": rangefunc.Delta, "sum_over_time": rangefunc.SumOverTime,
		"avg_over_time": rangefunc.AvgOverTime, "min_over_time": rangefunc.MinOverTime, "max_over_time": rangefunc.MaxOverTime,
		"count_over_time": rangefunc.CountOverTime, "last_over_time": rangefunc.LastOverTime,
	}
	sweepAggregations = map[parser.ItemType]rangefunc.Aggregation{
		parser.SUM: rangefunc.Sum, parser.AVG: rangefunc.Avg, parser.MIN: rangefunc.Min, parser.MAX: rangefunc.Max, parser.COUNT: rangefunc.Count,
	}
)

// reserved are the labels that functions and "without" remove.
var reserved = []string{model.MetricNameLabel, model.MetricTypeLabel, model.MetricUnitLabel}

// Sweep has those parts of a statement computed on the nodes with the samples that can be: aggregations, and functions
// without one. It derives from the results of a range of steps, too (derived.go). It makes from, which comes from NewQueryable,
// answer with the results where the statement had them. Call it once, before the statement is evaluated. The engine evaluates the rest.
func Sweep(ctx context.Context, from storage.Queryable, s *parser.EvalStmt) error {
	q, ok := from.(*queryable)
	if !ok || !q.sweeps || s.Interval != 0 && s.Interval < time.Millisecond {
		return nil
	}
	f := sweepFinder{statement: s}
	if s.Interval == 0 {
		f.visit(&s.Expr)
	} else {
		f.operand(&s.Expr)
	}
	if len(f.found) == 0 {
		return nil
	}
	parts := make([]rangefunc.Part, len(f.found))
	for i := range f.found {
		parts[i] = f.found[i].part
	}
	query, err := rangefunc.NewQuery(s.Interval.Milliseconds(), f.steps(), parts...)
	if err != nil {
		return nil //nolint:nilerr // the engine has the words for what is wrong
	}
	answer, release, err := q.questions.Sweep(ctx, inbound.SweepRequest{Query: query, Requirement: q.need})
	if err != nil {
		return err
	}
	release() // What is kept of the answer is counted from here on.
	results := map[parser.Expr]*seriesSet{}
	places := make([]*parser.Expr, len(answer))
	for i := range answer {
		q.samplesRead.Add(answer[i].SamplesRead)
		places[i] = f.found[i].at
		if set, ok := f.result(f.found[i], answer[i]); ok {
			results[*places[i]] = set
			if err := q.take(ctx, len(set.series)*f.steps()*valueBytes); err != nil {
				return err
			}
		}
	}
	for _, at := range f.derived {
		if err := q.derive(ctx, *at, f.steps(), results); err != nil {
			return err
		}
	}
	for _, at := range append(places, f.derived...) {
		if set := results[*at]; set != nil {
			if err := q.replace(ctx, at, f.steps(), set); err != nil {
				return err
			}
		}
	}
	return nil
}

// swept is an aggregation in a statement, or a function without one.
type swept struct {
	at    *parser.Expr // where it is
	part  rangefunc.Part
	alone bool                     // without an aggregation: each group is a series
	warn  *annotations.Annotations // what the engine says if there are results
}

// sweepFinder finds what can be computed elsewhere.
type sweepFinder struct {
	statement *parser.EvalStmt
	found     []swept
	// derived are the expressions that may be computed from what was found, each after those in its operands.
	derived []*parser.Expr
	names   int // how many of the expressions around the present one may ask for names of metrics
}

// steps returns the number of times at which the statement is evaluated.
func (f *sweepFinder) steps() int {
	if f.statement.Interval == 0 {
		return 1
	}
	return int((f.statement.End.UnixMilli()-f.statement.Start.UnixMilli())/f.statement.Interval.Milliseconds()) + 1
}

// visit looks at an expression that is evaluated at each step.
func (f *sweepFinder) visit(at *parser.Expr) {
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
	case *parser.BinaryExpr:
		f.visit(&n.LHS)
		f.visit(&n.RHS)
	case *parser.Call:
		switch n.Func.Name {
		case "absent", "info", "timestamp", "start_timestamp": // they treat selectors in another way
			return
		}
		if found, ok := f.alone(n); ok && (f.statement.Interval == 0 || f.statement.Interval >= shortestStepAlone) && f.keep(found, at) {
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
		if found, ok := f.aggregation(n); ok && f.keep(found, at) {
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
func (f *sweepFinder) operand(at *parser.Expr) {
	var found swept
	ok := false
	switch n := (*at).(type) {
	case *parser.ParenExpr:
		f.operand(&n.Expr)
		return
	case *parser.Call:
		found, ok = f.alone(n)
	case *parser.VectorSelector:
		found = swept{alone: true, part: rangefunc.Part{Function: rangefunc.Newest, Range: f.statement.LookbackDelta, Aggregation: rangefunc.Max, Without: true}}
		ok = f.selector(&found.part, n)
	}
	if !ok || !f.keep(found, at) {
		f.visit(at)
	}
}

func groupsByName(n *parser.AggregateExpr) bool {
	return !n.Without && slices.ContainsFunc(n.Grouping, schema.IsMetadataLabel)
}

// keep notes what was found. It returns false if there is no room for more.
func (f *sweepFinder) keep(found swept, at *parser.Expr) bool {
	if len(f.found) == rangefunc.PartsMax {
		return false
	}
	found.at = at
	f.found = append(f.found, found)
	return true
}

// shortestStepAlone is the shortest step at which functions without an aggregation are computed next to the samples. With a
// shorter one the results may take more room than the samples.
const shortestStepAlone = time.Minute

// alone returns what a function without an aggregation asks for, and whether package sweep can compute it.
func (f *sweepFinder) alone(n *parser.Call) (found swept, ok bool) {
	// last_over_time keeps names, and the engine may have the others remove them only at the end.
	if f.names > 0 || n.Func.Name == "last_over_time" {
		return found, false
	}
	found.alone = true
	found.part.Aggregation, found.part.Without, found.part.Tags = rangefunc.Max, true, slices.Clone(reserved)
	return found, f.call(&found, n)
}

// aggregation returns what n asks for, and whether package sweep can compute it.
func (f *sweepFinder) aggregation(n *parser.AggregateExpr) (found swept, ok bool) {
	p := &found.part
	if p.Aggregation, ok = sweepAggregations[n.Op]; !ok {
		return found, false
	}
	p.Without, p.Tags = n.Without, slices.Clone(n.Grouping)
	switch {
	case n.Without:
		p.Tags = append(p.Tags, reserved...)
	case groupsByName(n):
		return found, false
	}
	switch of := unwrapParentheses(n.Expr).(type) {
	case *parser.VectorSelector:
		p.Function, p.Range = rangefunc.Newest, f.statement.LookbackDelta
		return found, f.selector(p, of)
	case *parser.Call:
		return found, f.call(&found, of)
	}
	return found, false
}

// call sets the function that to asks for, and returns whether package sweep can compute it.
func (f *sweepFinder) call(to *swept, of *parser.Call) (ok bool) {
	p := &to.part
	if p.Function, ok = sweepFunctions[of.Func.Name]; !ok {
		return false
	}
	matrix, ok := of.Args[0].(*parser.MatrixSelector)
	if !ok {
		return false
	}
	p.Range = matrix.Range
	selector, ok := matrix.VectorSelector.(*parser.VectorSelector)
	if !ok || !f.selector(p, selector) {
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

// selector makes p read what a selector selects, unless that is several metrics or depends on other things than the step.
func (f *sweepFinder) selector(p *rangefunc.Part, s *parser.VectorSelector) bool {
	if s.Timestamp != nil || s.StartOrEnd != 0 || s.Anchored || s.Smoothed {
		return false
	}
	p.First = f.statement.Start.UnixMilli() - s.OriginalOffset.Milliseconds()
	var tags []metric.Matcher
	for _, m := range s.LabelMatchers {
		if m.Name != model.MetricNameLabel {
			tags = append(tags, tagMatcher(m))
			continue
		}
		name, err := metric.New(m.Value)
		if err != nil || m.Type != labels.MatchEqual || !p.Metric.IsZero() {
			return false
		}
		p.Metric = name
	}
	var err error
	p.Matchers, err = metric.NewSelection(tags)
	return err == nil && !p.Metric.IsZero()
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
