package promql

import (
	"slices"

	"github.com/prometheus/prometheus/promql/parser"

	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// thresholdOf returns the number by which a comparison such as a > 5 filters.
func thresholdOf(n *parser.BinaryExpr) (threshold float64, ok bool) {
	number, ok := unwrap(n.RHS).(*parser.NumberLiteral)
	if !ok || !n.Op.IsComparisonOperator() || n.ReturnBool {
		return 0, false
	}
	return number.Val, true
}

// filtered computes such a comparison in the memory of its operand. It returns nil if that is nil.
func filtered(set *seriesSet, op parser.ItemType, threshold float64) *seriesSet {
	if set == nil {
		return nil
	}
	compare := operators[op]
	for _, s := range set.series {
		values := s.row().values
		for i, v := range values {
			if compare(v, threshold) == 0 {
				values[i] = metric.StaleMarker
			}
		}
	}
	set.series = slices.DeleteFunc(set.series, hasNoValues)
	return set
}
