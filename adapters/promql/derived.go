package promql

import (
	"slices"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/promql/parser"

	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
)

// The engine pairs and groups series anew at each step, which costs more than reading them. Results of Pushdown have a value or a stale
// marker at every step, so what dashboards mostly derive from them is computed here, with series that are paired or grouped once:
// arithmetic.go, top.go and quantile.go.

// operandsOf returns what an expression is derived from, or nil if it is left to the engine.
func operandsOf(e parser.Expr) []*parser.Expr {
	switch n := e.(type) {
	case *parser.BinaryExpr:
		if isArithmetic(n) {
			return []*parser.Expr{&n.LHS, &n.RHS}
		}
	case *parser.AggregateExpr:
		if _, ok := topCount(n); ok && !groupsByName(n) {
			return []*parser.Expr{&n.Expr}
		}
	case *parser.Call:
		if _, ok := quantileOf(n); ok {
			return []*parser.Expr{&n.Args[1]}
		}
	}
	return nil
}

// derive puts the result of an expression in the place of those of its operands, if it can be computed from them.
func (q *queryable) derive(e parser.Expr, steps int, results map[parser.Expr]*seriesSet) (err error) {
	operands := operandsOf(e)
	var set *seriesSet
	first := results[unwrapParentheses(*operands[0])]
	switch n := e.(type) {
	case *parser.BinaryExpr:
		set, err = q.arithmetic(n, steps, results)
	case *parser.AggregateExpr:
		if set = first; set != nil {
			keepTop(n, set)
		}
	case *parser.Call:
		if first != nil {
			set = quantiles(n, first) // It takes less than the buckets, which it replaces.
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

// with returns a series with other labels and values at the steps of s.
func (s *series) with(ls labels.Labels, values []float64) *series {
	step, _ := s.columns[0].Step()
	return &series{labels: ls, columns: []rawdata.Column{rawdata.NewRegularColumn(s.columns[0].At(0), step, values)}}
}

// signature writes a text into the memory of text that is equal for the series of a group.
type signature func(of labels.Labels, text []byte) []byte

// signatureOf returns the signature of some labels, or of all but these and ignored ones.
func signatureOf(on bool, names []string, ignored ...string) signature {
	if on {
		names = slices.Sorted(slices.Values(names))
		return func(of labels.Labels, text []byte) []byte { return of.BytesWithLabels(text, names...) }
	}
	names = slices.Sorted(slices.Values(slices.Concat(names, ignored)))
	return func(of labels.Labels, text []byte) []byte { return of.BytesWithoutLabels(text, names...) }
}

// groupsOf returns the series of each signature, in their order.
func groupsOf(all []*series, by signature) (groups [][]*series) {
	places := map[string]int{}
	var text []byte
	for _, s := range all {
		text = by(s.labels, text)
		i, known := places[string(text)]
		if !known {
			i, places[string(text)] = len(groups), len(groups)
			groups = append(groups, nil)
		}
		groups[i] = append(groups[i], s)
	}
	return groups
}
