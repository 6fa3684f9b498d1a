package promql

import (
	"fmt"
	"slices"
	"time"

	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/promql/parser"
)

const (
	rateRangeSafe = 2 * time.Minute // has two samples at Prometheus' default scrape interval
	slowRateRange = 5 * time.Minute
	presenceStep  = 15 * time.Second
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

// withSlowSeries adds the results that an expression has only with longer rates. A result that it had itself within
// that longer range has ended, and gets no fallback.
func withSlowSeries(expression parser.Expr) string {
	short := shortRates(expression)
	if len(short) == 0 || expression.Type() != parser.ValueTypeVector {
		return ""
	}
	for matrix := range short {
		matrix.Range = slowRateRange
	}
	slow := expression.String()
	for matrix, length := range short {
		matrix.Range = length
	}
	return fmt.Sprintf("(%[1]s) or (%[2]s) unless last_over_time((%[1]s)[%[3]s:%[4]s])",
		expression, slow, model.Duration(slowRateRange), model.Duration(presenceStep))
}

// shortRates returns the arguments of the rates that need a fallback, each with its range.
func shortRates(expression parser.Expr) map[*parser.MatrixSelector]time.Duration {
	short := map[*parser.MatrixSelector]time.Duration{}
	for _, call := range callsOf(expression, "rate", "irate") {
		matrix, ok := unwrapParentheses(call.Args[0]).(*parser.MatrixSelector)
		if ok && needsSlowFallback(matrix) {
			short[matrix] = matrix.Range
		}
	}
	return short
}

// needsSlowFallback excludes computed ranges, whose length is unknown, and those that look beyond their ends anyway.
// It also excludes selectors of several metrics, whose rate fails if the range has two with the same labels.
func needsSlowFallback(matrix *parser.MatrixSelector) bool {
	selector, ok := matrix.VectorSelector.(*parser.VectorSelector)
	if !ok || selector.Anchored || selector.Smoothed || matrix.RangeExpr != nil {
		return false
	}
	return matrix.Range < rateRangeSafe && slices.ContainsFunc(selector.LabelMatchers, func(m *labels.Matcher) bool {
		return m.Name == model.MetricNameLabel && m.Type == labels.MatchEqual
	})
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
