package promql

import (
	"cmp"
	"math"
	"slices"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/promql/parser"
	"github.com/prometheus/prometheus/schema"

	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// operators are the binary operators that keep all steps and drop the metric name, as comparisons do with "bool".
var operators = map[parser.ItemType]func(a, b float64) float64{
	parser.ADD: func(a, b float64) float64 { return a + b }, parser.SUB: func(a, b float64) float64 { return a - b },
	parser.MUL: func(a, b float64) float64 { return a * b }, parser.DIV: func(a, b float64) float64 { return a / b },
	parser.POW: math.Pow, parser.MOD: math.Mod, parser.ATAN2: math.Atan2,

	parser.EQLC: func(a, b float64) float64 { return oneIf(a == b) },
	parser.NEQ:  func(a, b float64) float64 { return oneIf(a != b) },
	parser.GTR:  func(a, b float64) float64 { return oneIf(a > b) },
	parser.GTE:  func(a, b float64) float64 { return oneIf(a >= b) },
	parser.LSS:  func(a, b float64) float64 { return oneIf(a < b) },
	parser.LTE:  func(a, b float64) float64 { return oneIf(a <= b) },
}

func oneIf(condition bool) float64 {
	if condition {
		return 1
	}
	return 0
}

// isArithmetic reports whether combine supports a binary expression.
func isArithmetic(n *parser.BinaryExpr) bool {
	if n.Op.IsComparisonOperator() && !n.ReturnBool {
		return false
	}
	m := n.VectorMatching
	return operators[n.Op] != nil && (m == nil || m.FillValues == parser.VectorMatchFillValues{} &&
		!slices.ContainsFunc(m.Include, schema.IsMetadataLabel))
}

// arithmetic evaluates a binary expression whose operands are pushed-down results or numbers. Otherwise it returns nil.
func (q *queryable) arithmetic(
	n *parser.BinaryExpr, steps int, results map[parser.Expr]*seriesSet,
) (set *seriesSet, err error) {
	side := func(e parser.Expr) (operand, bool) {
		if number, ok := unwrap(e).(*parser.NumberLiteral); ok {
			return operand{number: number.Val}, true
		}
		set := results[unwrapParentheses(e)]
		return operand{set: set}, set != nil
	}
	left, hasLeft := side(n.LHS)
	right, hasRight := side(n.RHS)
	if !hasLeft || !hasRight || left.set == nil && right.set == nil {
		return nil, nil //nolint:nilnil // the engine computes it
	}
	if all, ok := pairs(n, left, right); ok {
		if err = q.take(float64(len(all) * steps * valueBytes)); err == nil {
			set = combine(n.Op, all, left, right)
		}
	}
	return set, err
}

// operand is one side of a binary expression: series from Pushdown, or else a number.
type operand struct {
	set    *seriesSet
	number float64
}

// pair holds the inputs of one result series. A side that is a number has no series.
type pair struct {
	labels      labels.Labels
	left, right *series
}

// pairs matches the operands of a binary expression, at least one of which has series. It returns false if result
// series have equal labels or a series has several matches. Whether that is an error depends on their steps, so it is
// left to the engine.
func pairs(n *parser.BinaryExpr, left, right operand) (all []pair, ok bool) {
	if left.set != nil && right.set != nil {
		all, ok = match(n.VectorMatching, left.set.series, right.set.series)
		if !ok {
			return nil, false
		}
	} else {
		all = withNumber(left, right)
	}
	seen := make(map[uint64]bool, len(all))
	for _, p := range all {
		seen[p.labels.Hash()] = true
	}
	return all, len(seen) == len(all)
}

// withNumber pairs each series of one side with the number of the other.
func withNumber(left, right operand) (all []pair) {
	for _, s := range cmp.Or(left.set, right.set).series {
		p := pair{labels: s.labels.DropReserved(schema.IsMetadataLabel), left: s}
		if left.set == nil {
			p.left, p.right = nil, s
		}
		all = append(all, p)
	}
	return all
}

// match pairs series by their labels.
func match(m *parser.VectorMatching, many, one []*series) (all []pair, ok bool) {
	if m.Card == parser.CardOneToMany {
		many, one = one, many
	}
	by := signatureOf(m.On, m.MatchingLabels, reserved...)
	var buf []byte
	partners := make(map[string]*series, len(one))
	for _, s := range one {
		buf = by(s.labels, buf)
		partners[string(buf)] = s
	}
	if len(partners) < len(one) {
		return nil, false
	}
	b := labels.NewBuilder(labels.EmptyLabels())
	for _, s := range many {
		buf = by(s.labels, buf)
		partner := partners[string(buf)]
		if partner == nil {
			continue
		}
		b.Reset(s.labels)
		b.Del(reserved...)
		switch {
		case m.Card != parser.CardOneToOne:
			for _, name := range m.Include {
				b.Set(name, partner.labels.Get(name)) // an empty value removes the label
			}
		case m.On:
			b.Keep(m.MatchingLabels...)
		default:
			b.Del(m.MatchingLabels...)
		}
		p := pair{labels: b.Labels(), left: s, right: partner}
		if m.Card == parser.CardOneToMany {
			p.left, p.right = p.right, p.left
		}
		all = append(all, p)
	}
	return all, true
}

// combine computes an operator for pairs of series.
func combine(op parser.ItemType, all []pair, left, right operand) *seriesSet {
	set, compute := &seriesSet{fetched: true, next: -1}, operators[op]
	for _, side := range []operand{left, right} {
		if side.set != nil {
			set.warnings.Merge(side.set.warnings)
		}
	}
	for _, p := range all {
		one, other := cmp.Or(p.left, p.right).row(), cmp.Or(p.right, p.left).row()
		first, next := max(one.first, other.first), min(one.next(), other.next())
		if first >= next {
			continue
		}
		valuesOf := func(s *series) []float64 {
			if s == nil {
				return nil
			}
			return s.row().values[first-s.firstStep:]
		}
		as, bs := valuesOf(p.left), valuesOf(p.right)
		values := make([]float64, next-first)
		a, b := left.number, right.number
		for i := range values {
			if as != nil {
				a = as[i]
			}
			if bs != nil {
				b = bs[i]
			}
			values[i] = metric.StaleMarker
			if !metric.IsStale(a) && !metric.IsStale(b) {
				values[i] = metric.Canonical(compute(a, b))
			}
		}
		set.series = append(set.series, cmp.Or(p.left, p.right).with(p.labels, row{first, values}))
	}
	return set
}
