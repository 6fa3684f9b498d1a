package promql

import (
	"container/heap"
	"math"
	"slices"

	"github.com/prometheus/prometheus/promql/parser"

	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// topCount returns the k of a topk or bottomk, if it is a number literal of at least 1.
func topCount(n *parser.AggregateExpr) (k int, ok bool) {
	number, ok := unwrap(n.Param).(*parser.NumberLiteral)
	ok = ok && (n.Op == parser.TOPK || n.Op == parser.BOTTOMK) && number.Val >= 1 && number.Val <= math.MaxInt32
	if !ok {
		return 0, false
	}
	return int(number.Val), true
}

// keepTop computes a topk or bottomk in place.
func keepTop(n *parser.AggregateExpr, set *seriesSet) {
	k, _ := topCount(n)
	t := top{sign: 1}
	if n.Op == parser.BOTTOMK {
		t.sign = -1
	}
	for _, group := range groupsOf(set.series, signatureOf(!n.Without, n.Grouping, reserved...)) {
		rows, first, next := rowsOf(group)
		for step := first; step < next; step++ {
			t.keep(k, rows, step)
		}
	}
	set.series = slices.DeleteFunc(set.series, func(s *series) bool {
		return !slices.ContainsFunc(s.columns[0].Values(), func(v float64) bool { return !metric.IsStale(v) })
	})
}

// top is a heap of the values kept at a step, with the next one to be evicted first. Among equal values it keeps the
// same ones as the engine.
type top struct {
	sign   float64 // 1 keeps the greatest, -1 the least
	values []*float64
}

// keep replaces all but k values of a step by stale markers.
func (t *top) keep(k int, rows []row, step int) {
	t.values = t.values[:0]
	for _, r := range rows {
		if !r.has(step) {
			continue
		}
		switch v := &r.values[step-r.first]; {
		case len(t.values) < k:
			heap.Push(t, v)
		case *v == *v && t.isBelow(*t.values[0], *v):
			*t.values[0], t.values[0] = metric.StaleMarker, v
			heap.Fix(t, 0)
		default:
			*v = metric.StaleMarker
		}
	}
}

// isBelow reports whether a is evicted before b. A NaN is evicted first.
func (t *top) isBelow(a, b float64) bool { return a != a || t.sign*a < t.sign*b }

// Len implements heap.Interface.
func (t *top) Len() int { return len(t.values) }

// Less implements heap.Interface.
func (t *top) Less(i, j int) bool { return t.isBelow(*t.values[i], *t.values[j]) }

// Swap implements heap.Interface.
func (t *top) Swap(i, j int) { t.values[i], t.values[j] = t.values[j], t.values[i] }

// Push implements heap.Interface.
func (t *top) Push(x any) {
	v, _ := x.(*float64)
	t.values = append(t.values, v)
}

// Pop implements heap.Interface.
func (t *top) Pop() any {
	last := t.values[len(t.values)-1]
	t.values = t.values[:len(t.values)-1]
	return last
}
