package promql

import (
	"slices"
	"time"

	"github.com/prometheus/prometheus/promql/parser"
)

// totalRanges returns the ranges that the values of an expression grow with.
func totalRanges(node parser.Node) (ranges []time.Duration) {
	switch n := node.(type) {
	case *parser.BinaryExpr:
		switch {
		case n.ReturnBool:
			return nil
		case n.Op == parser.LAND || n.Op == parser.LUNLESS:
			return totalRanges(n.LHS)
		case n.Op == parser.DIV:
			divisors := append(totalRanges(n.RHS), durationsIn(n.RHS)...)
			return slices.DeleteFunc(totalRanges(n.LHS), func(length time.Duration) bool {
				return slices.Contains(divisors, length)
			})
		}
	case *parser.Call:
		switch n.Func.Name {
		case "sum_over_time", "count_over_time", "increase", "delta":
			ranges = append(ranges, rangeOfCall(n))
		case "histogram_quantile", "histogram_fraction", "histogram_avg", "histogram_stddev", "histogram_stdvar":
			return nil
		}
	}
	for child := range parser.ChildrenIter(node) {
		ranges = append(ranges, totalRanges(child)...)
	}
	return ranges
}

// durationsIn returns what the numbers in an expression would mean as seconds, and as milliseconds.
func durationsIn(expression parser.Expr) (durations []time.Duration) {
	for _, node := range appendNodes(nil, expression) {
		if number, ok := node.(*parser.NumberLiteral); ok {
			durations = append(durations,
				time.Duration(number.Val*float64(time.Second)), time.Duration(number.Val*float64(time.Millisecond)))
		}
	}
	return durations
}
