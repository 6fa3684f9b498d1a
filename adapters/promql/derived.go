package promql

import (
	"slices"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/promql/parser"

	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
)

// The engine matches and groups series again at each step, which costs more than reading them. Results of Pushdown have
// a value or a stale marker at every step of their lifetime, so the expressions that dashboards commonly derive from
// them are computed here, with series matched or grouped only once: see arithmetic.go, aggregation.go, top.go and
// quantile.go.

// operandsOf returns what an expression is derived from, or nil if it is left to the engine.
func operandsOf(e parser.Expr) []*parser.Expr {
	switch n := e.(type) {
	case *parser.BinaryExpr:
		if isArithmetic(n) {
			return []*parser.Expr{&n.LHS, &n.RHS}
		}
	case *parser.AggregateExpr:
		if _, ok := topCount(n); ok || pushdownAggregations[n.Op] != 0 {
			return []*parser.Expr{&n.Expr}
		}
	case *parser.Call:
		if _, ok := quantileOf(n); ok {
			return []*parser.Expr{&n.Args[1]}
		}
	}
	return nil
}

// derive replaces the results of an expression's operands with its own result, if it can be computed from them.
func (q *queryable) derive(e parser.Expr, steps int, results map[parser.Expr]*seriesSet) (err error) {
	operands := operandsOf(e)
	var set *seriesSet
	first := results[unwrapParentheses(*operands[0])]
	switch n := e.(type) {
	case *parser.BinaryExpr:
		set, err = q.arithmetic(n, steps, results)
	case *parser.AggregateExpr:
		switch {
		case first == nil:
		case pushdownAggregations[n.Op] != 0:
			set = aggregated(n, first) // It fits into the reservation of the series that it replaces.
		default:
			set = first
			keepTop(n, set)
		}
	case *parser.Call:
		if first != nil {
			set = quantiles(n, first) // It is smaller than the buckets that it replaces.
		}
	}
	if set == nil {
		return err
	}
	for _, at := range operands {
		delete(results, unwrapParentheses(*at))
	}
	results[e] = set
	return nil
}

// row is the values of a computed series from a step on. It has at least one.
type row struct {
	first  int
	values []float64
}

func (s *series) row() row { return row{s.firstStep, s.columns[0].Values()} }

// next returns the step after the last value.
func (r row) next() int { return r.first + len(r.values) }

// has reports whether there is a value at a step.
func (r row) has(step int) bool {
	return step >= r.first && step < r.next() && !metric.IsStale(r.values[step-r.first])
}

// rowsOf returns the rows of a group, and the steps that they span together.
func rowsOf(group []*series) (rows []row, first, next int) {
	first = group[0].firstStep
	for _, s := range group {
		rows = append(rows, s.row())
		first = min(first, s.firstStep)
		next = max(next, s.row().next())
	}
	return rows, first, next
}

// with returns a series with other labels and values, in the same query as s.
func (s *series) with(ls labels.Labels, r row) *series {
	step, _ := s.columns[0].Step()
	at := s.columns[0].At(0) + int64(r.first-s.firstStep)*step
	column := rawdata.NewRegularColumn(at, step, r.values)
	return &series{labels: ls, columns: []rawdata.Column{column}, firstStep: r.first}
}

// signature returns the grouping key of a series, reusing the memory of buf.
type signature func(of labels.Labels, buf []byte) []byte

// signatureOf returns the signature over the named labels if on is set, and otherwise over all labels except the named
// and the ignored ones.
func signatureOf(on bool, names []string, ignored ...string) signature {
	if on {
		names = slices.Sorted(slices.Values(names))
		return func(of labels.Labels, buf []byte) []byte { return of.BytesWithLabels(buf, names...) }
	}
	names = slices.Sorted(slices.Values(slices.Concat(names, ignored)))
	return func(of labels.Labels, buf []byte) []byte { return of.BytesWithoutLabels(buf, names...) }
}

// groupsOf groups series by signature, preserving their order.
func groupsOf(all []*series, by signature) (groups [][]*series) {
	places := map[string]int{}
	var buf []byte
	for _, s := range all {
		buf = by(s.labels, buf)
		i, known := places[string(buf)]
		if !known {
			i, places[string(buf)] = len(groups), len(groups)
			groups = append(groups, nil)
		}
		groups[i] = append(groups[i], s)
	}
	return groups
}
