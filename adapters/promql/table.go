package promql

import (
	"context"
	"slices"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/promql"

	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/consistency"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/domain/query/statement"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

var _ outbound.PromQLEvaluator = (*Engine)(nil)

var errNoTable = fault.New(fault.Invalid, "invalid_statement", "the result of promql() is a string, not a table")

var errHistograms = fault.New(fault.Invalid, "invalid_statement",
	"the result of promql() has native histograms; use histogram_count, histogram_sum or histogram_quantile")

// Evaluate implements outbound.PromQLEvaluator.
func (e *Engine) Evaluate(
	ctx context.Context, q statement.PromQL, requirement consistency.Requirement, use outbound.ResultFunc,
) (samplesRead int64, warnings []string, err error) {
	result, err := e.Exec(ctx, Query{
		Text: q.Text, Start: q.From.Time(), End: q.To.Time(), Step: q.Step, Requirement: requirement,
	})
	if err != nil {
		return 0, nil, err
	}
	defer result.Close()
	var matrix promql.Matrix
	switch value := result.Value.(type) {
	case promql.Matrix:
		matrix = value
	case promql.Vector:
		for _, s := range value {
			if s.H == nil {
				matrix = append(matrix, promql.Series{Metric: s.Metric, Floats: []promql.FPoint{{T: s.T, F: s.F}}})
			} else {
				matrix = append(matrix, promql.Series{Metric: s.Metric, Histograms: []promql.HPoint{{T: s.T, H: s.H}}})
			}
		}
	case promql.Scalar:
		matrix = promql.Matrix{{Floats: []promql.FPoint{{T: value.T, F: value.V}}}}
	default:
		return 0, nil, errNoTable
	}
	if slices.ContainsFunc(matrix, func(s promql.Series) bool { return len(s.Histograms) > 0 }) {
		return 0, nil, errHistograms
	}
	return result.SamplesRead, result.Warnings, passSeries(matrix, use)
}

// passSeries passes the series that have float points to use.
func passSeries(matrix promql.Matrix, use outbound.ResultFunc) error {
	var tags []metric.Tag
	var times []int64
	var values []float64
	for _, s := range matrix {
		if len(s.Floats) == 0 {
			continue
		}
		tags, times, values = tags[:0], times[:0], values[:0]
		s.Metric.Range(func(l labels.Label) { tags = append(tags, metric.Tag{Key: l.Name, Value: l.Value}) })
		for _, p := range s.Floats {
			times, values = append(times, p.T*microsPerMilli), append(values, p.F)
		}
		if err := use(tags, rawdata.NewColumn(times, values)); err != nil {
			return err
		}
	}
	return nil
}
