package promql

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/prometheus/prometheus/promql/parser"
)

const (
	rateRangeSafe = 2 * time.Minute // has two samples at Prometheus' default scrape interval
	slowRateRange = 5 * time.Minute
)

// changeFunctions compare the samples in the range that is their first argument.
var changeFunctions = []string{
	"rate", "irate", "increase", "delta", "idelta", "deriv", "predict_linear", "changes", "resets",
}

func changeRanges(expression parser.Expr) (ranges []time.Duration) {
	for _, call := range callsOf(expression, changeFunctions...) {
		switch argument := unwrapParentheses(call.Args[0]).(type) {
		case *parser.MatrixSelector:
			ranges = append(ranges, argument.Range)
		case *parser.SubqueryExpr:
			ranges = append(ranges, argument.Range)
		}
	}
	return ranges
}

// withSlowSeries gives each short rate a fallback of its own: one for the whole expression would not apply to a sum
// that has any fast series. The "and" ends a series at its stale marker.
func withSlowSeries(text string, expression parser.Expr) string {
	var extended []byte
	copied := 0
	for _, call := range callsOf(expression, "rate", "irate") {
		matrix, ok := unwrapParentheses(call.Args[0]).(*parser.MatrixSelector)
		if !ok || !needsSlowFallback(matrix) {
			continue
		}
		start, end := int(call.PosRange.Start), int(call.PosRange.End)
		slow := &parser.MatrixSelector{VectorSelector: matrix.VectorSelector, Range: slowRateRange}
		extended = append(extended, text[copied:start]...)
		extended = fmt.Appendf(extended, "(%s or (irate(%s) and %s))", text[start:end], slow, matrix.VectorSelector)
		copied = end
	}
	if copied == 0 {
		return ""
	}
	return string(extended) + text[copied:]
}

// needsSlowFallback excludes computed ranges, whose length is unknown, and those that look beyond their ends anyway.
func needsSlowFallback(matrix *parser.MatrixSelector) bool {
	selector, ok := matrix.VectorSelector.(*parser.VectorSelector)
	return ok && !selector.Anchored && !selector.Smoothed && matrix.RangeExpr == nil && matrix.Range < rateRangeSafe
}

// callsOf returns the calls of some functions in the order of the text.
func callsOf(expression parser.Expr, functions ...string) (calls []*parser.Call) {
	for _, node := range appendNodes(nil, expression) {
		if call, ok := node.(*parser.Call); ok && slices.Contains(functions, call.Func.Name) {
			calls = append(calls, call)
		}
	}
	slices.SortFunc(calls, func(a, b *parser.Call) int { return cmp.Compare(a.PosRange.Start, b.PosRange.Start) })
	return calls
}
