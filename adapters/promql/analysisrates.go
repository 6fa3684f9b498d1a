package promql

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/promql/parser"

	"github.com/raftmetrics/raftmetrics/domain/metric"
)

const (
	rateRangeSafe = 2 * time.Minute   // has two samples at Prometheus' default scrape interval
	slowRateRange = 190 * time.Second // has them even if one is missing and the next is late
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

// withSlowSeries returns the text of an expression with a fallback for each short rate, or "" if it has none.
func (e *Engine) withSlowSeries(expression parser.Expr) string {
	text := expression.String() // has no bare group_left, which would take an inserted parenthesis for its own
	printed, err := e.parser.ParseExpr(text)
	if err != nil {
		return "" // Prometheus misprints a few valid expressions, such as sum by ("inf") (a)
	}
	calls := callsOf(printed, "rate", "irate")
	slices.SortFunc(calls, func(a, b *parser.Call) int { return cmp.Compare(b.PosRange.Start, a.PosRange.Start) })
	extended := text
	for _, call := range calls { // from the last one, so that the positions of the others stay valid
		if matrix, ok := unwrapParentheses(call.Args[0]).(*parser.MatrixSelector); ok && needsSlowFallback(matrix) {
			before, after := extended[:call.PosRange.Start], extended[call.PosRange.End:]
			extended = fmt.Sprintf("%s(%s or %s)%s", before, call, slowRate(call.Func.Name, matrix), after)
		}
	}
	if extended == text {
		return ""
	}
	return extended
}

// slowRate returns the long rate of the series that have too few samples to rely on two in a short range. It counts
// them over twice the long range, so that a fast series that has ended does not look slow while it has a long rate. The
// plain selector drops a series at its stale marker. Delta series are never slow: a gap means that nothing happened.
func slowRate(function string, short *parser.MatrixSelector) string {
	const countRange = 2 * slowRateRange
	selector, _ := short.VectorSelector.(*parser.VectorSelector)
	cumulative := *selector
	cumulative.LabelMatchers = append(slices.Clip(selector.LabelMatchers),
		labels.MustNewMatcher(labels.MatchEqual, metric.TemporalityTag, ""))
	samplesMax := int64(2*countRange/short.Range) + 1 // one more for jitter
	return fmt.Sprintf("%s(%s) and count_over_time(%s) <= %d and %s", function,
		&parser.MatrixSelector{VectorSelector: &cumulative, Range: slowRateRange},
		&parser.MatrixSelector{VectorSelector: &cumulative, Range: countRange}, samplesMax, &cumulative)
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
