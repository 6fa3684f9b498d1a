package promql

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/promql"
	"github.com/prometheus/prometheus/promql/parser"

	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// ChangeRanges returns the distinct range selectors in which an expression needs two samples of a series. It omits
// those that look beyond their ends, have a computed length, or stay at one time. An invalid expression has none.
func (e *Engine) ChangeRanges(text string) (ranges []rule.ChangeRange) {
	expression, err := e.parser.ParseExpr(text)
	if err != nil {
		return nil
	}
	for _, call := range callsOf(expression, changeFunctions...) {
		matrix, ok := unwrapParentheses(call.Args[0]).(*parser.MatrixSelector)
		if !ok || matrix.RangeExpr != nil {
			continue
		}
		selector, ok := matrix.VectorSelector.(*parser.VectorSelector)
		if !ok || selector.Anchored || selector.Smoothed || selector.Timestamp != nil || selector.StartOrEnd != 0 {
			continue
		}
		if r := (rule.ChangeRange{Selector: matrix.String(), Length: matrix.Range}); !slices.Contains(ranges, r) {
			ranges = append(ranges, r)
		}
	}
	return ranges
}

// CountSamples calls use with each series that has samples in the adjacent windows of r that end from first to last.
// use must not retain its argument. Delta series are left out: a gap in them means that nothing happened.
func (e *Engine) CountSamples(
	ctx context.Context, r rule.ChangeRange, first, last time.Time, use func(rule.SeriesWindows),
) error {
	count, err := e.parser.ParseExpr(fmt.Sprintf("count_over_time(%s)", r.Selector))
	if err != nil {
		return invalidQuery(err)
	}
	for _, node := range appendNodes(nil, count) {
		if selector, ok := node.(*parser.VectorSelector); ok {
			selector.LabelMatchers = append(selector.LabelMatchers,
				labels.MustNewMatcher(labels.MatchNotEqual, metric.TemporalityTag, metric.TemporalityDelta))
		}
	}
	return e.Matrix(ctx, count.String(), first, last, r.Length, func(found promql.Matrix) error {
		var windows []rule.Window
		for _, series := range found {
			windows = windows[:0]
			for _, point := range series.Floats {
				windows = append(windows, rule.Window{End: time.UnixMilli(point.T), Samples: int(point.F)})
			}
			use(rule.SeriesWindows{ID: series.Metric.Hash(), Labels: series.Metric, Windows: windows})
		}
		return nil
	})
}
