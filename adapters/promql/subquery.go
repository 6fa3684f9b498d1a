package promql

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/prometheus/prometheus/model/histogram"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/promql"
	"github.com/prometheus/prometheus/promql/parser"
	"github.com/prometheus/prometheus/storage"
)

// A subquery is a range query whose result a function reads like stored samples. Evaluated as a range query of its own,
// it gets pushdown and is split by time like any other.

// subquery is the argument of a call.
type subquery struct {
	*parser.SubqueryExpr
	at *parser.Expr
}

// subqueriesOf returns the subqueries that a function reads at each step of an expression.
func subqueriesOf(e parser.Expr) (found []subquery) {
	parser.Inspect(e, func(n parser.Node, path []parser.Node) error {
		call, ok := n.(*parser.Call)
		if !ok || !isOnGrid(path) {
			return nil
		}
		for i, arg := range call.Args {
			if sub, ok := arg.(*parser.SubqueryExpr); ok && sub.Timestamp == nil {
				found = append(found, subquery{SubqueryExpr: sub, at: &call.Args[i]})
			}
		}
		return nil
	})
	return found
}

// isOnGrid reports whether the expression at the end of a path is evaluated at the steps of the root.
func isOnGrid(path []parser.Node) bool {
	return !slices.ContainsFunc(path, func(n parser.Node) bool {
		switch n := n.(type) {
		case *parser.SubqueryExpr, *parser.StepInvariantExpr:
			return true
		case *parser.Call:
			return n.Func.Name == "info" // it selects series by its own rules
		}
		return false
	})
}

// selectorsOnGrid returns the selectors that read one window for each step of an expression, keyed by their first
// matcher.
func selectorsOnGrid(e parser.Expr) map[*labels.Matcher]bool {
	found := map[*labels.Matcher]bool{}
	parser.Inspect(e, func(n parser.Node, path []parser.Node) error {
		if s, ok := n.(*parser.VectorSelector); ok && len(s.LabelMatchers) > 0 && !s.Anchored && !s.Smoothed {
			found[s.LabelMatchers[0]] = isOnGrid(path)
		}
		return nil
	})
	return found
}

// inner returns the target of the i-th subquery of t. Its steps are the multiples of its resolution, as in the engine.
func (t target) inner(i int, sub *parser.SubqueryExpr) target {
	step := cmp.Or(sub.Step, subqueryStep)
	offset, interval := sub.OriginalOffset.Milliseconds(), step.Milliseconds()
	after := t.start.UnixMilli() - offset - sub.Range.Milliseconds()
	first := after / interval * interval
	if first <= after {
		first += interval
	}
	last := t.start.UnixMilli() + (t.steps()-1)*t.step.Milliseconds() - offset
	return target{
		path: append(slices.Clip(t.path), i), start: time.UnixMilli(first), end: time.UnixMilli(last), step: step,
	}
}

// replaceSubqueries evaluates the subqueries of a statement, and replaces each by a selector that has its result
// already, as the engine would. It returns the series of all results.
func (x *execution) replaceSubqueries(
	ctx context.Context, t target, from *queryable, s *parser.EvalStmt,
) (all promql.Matrix, err error) {
	for i, sub := range subqueriesOf(s.Expr) {
		if sub.Step != 0 && sub.Step < time.Millisecond {
			continue // the engine reports the error
		}
		var matrix promql.Matrix
		if inner := t.inner(i, sub.SubqueryExpr); !inner.end.Before(inner.start) {
			if matrix, err = x.evaluateSubquery(ctx, inner, from); err != nil {
				return nil, err
			}
		}
		selector := &parser.VectorSelector{
			OriginalOffset: sub.OriginalOffset, Offset: sub.OriginalOffset, Series: make([]storage.Series, len(matrix)),
		}
		for k, series := range matrix {
			clearResetHints(series.Histograms)
			selector.Series[k] = promql.NewStorageSeries(series)
		}
		*sub.at, all = &parser.MatrixSelector{Range: sub.Range, VectorSelector: selector}, append(all, matrix...)
	}
	return all, nil
}

// evaluateSubquery returns the result of a subquery, whose memory and warnings belong to from.
func (x *execution) evaluateSubquery(ctx context.Context, t target, from *queryable) (promql.Matrix, error) {
	// One series needs its points twice: in the result, and in the window of the function over it. Reserving that first
	// rejects absurd resolutions before any work is done. The result reserves its half again as it grows.
	window := float64(t.steps()) * pointBytes
	if err := from.take(2 * window); err != nil {
		return nil, err
	}
	_ = from.take(-window) // returning memory never fails
	matrix, warnings, err := x.evaluateSlices(ctx, t, x.newSlicer(t, from.memory))
	from.warnings.Merge(warnings)
	return matrix, err
}

// clearResetHints clears the counter reset hints of histograms. They refer to the previous stored sample, but a
// subquery skips and repeats samples.
func clearResetHints(points []promql.HPoint) {
	for i, p := range points {
		if p.H.CounterResetHint == histogram.NotCounterReset || p.H.CounterResetHint == histogram.CounterReset {
			unknown := *p.H
			unknown.CounterResetHint = histogram.UnknownCounterReset
			points[i].H = &unknown
		}
	}
}
