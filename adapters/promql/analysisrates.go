package promql

import (
	"slices"
	"time"

	"github.com/prometheus/prometheus/promql/parser"
)

// changeFunctions compare the samples in the range that is their first argument.
var changeFunctions = []string{
	"rate", "irate", "increase", "delta", "idelta", "deriv", "predict_linear", "changes", "resets",
}

func changeRanges(expression parser.Expr) (ranges []time.Duration) {
	for _, call := range callsOf(expression, changeFunctions...) {
		ranges = append(ranges, rangeOfCall(call))
	}
	return ranges
}

// rangeOfCall returns the range that is the first argument of a call.
func rangeOfCall(call *parser.Call) time.Duration {
	switch argument := unwrapParentheses(call.Args[0]).(type) {
	case *parser.MatrixSelector:
		return argument.Range
	case *parser.SubqueryExpr:
		return argument.Range
	default:
		return 0
	}
}

// callsOf returns the calls of some functions.
func callsOf(expression parser.Expr, functions ...string) (calls []*parser.Call) {
	for _, node := range appendNodes(nil, expression) {
		if call, ok := node.(*parser.Call); ok && slices.Contains(functions, call.Func.Name) {
			calls = append(calls, call)
		}
	}
	return calls
}
