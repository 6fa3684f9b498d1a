package memtable

import (
	"context"
	"fmt"

	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
)

// NewSamples copies points, which are ascending by time. It makes no column of times where they are regular.
func NewSamples(points []Point) rawdata.Column {
	if len(points) == 0 {
		return rawdata.Column{}
	}
	values := make([]float64, len(points))
	var step int64
	if len(points) > 1 {
		step = points[1].At - points[0].At
	}
	regular, next := true, points[0].At
	for i, p := range points {
		values[i] = p.Value
		regular = regular && p.At == next
		next += step
	}
	if regular {
		return rawdata.NewRegularColumn(points[0].At, step, values)
	}
	times := make([]int64, len(points))
	for i, p := range points {
		times[i] = p.At
	}
	return rawdata.NewColumn(times, values)
}

// Samples returns the selected series that have samples in the view's span, each with all of them unless budget defers
// it. It is for storages that have no other samples than those in memory.
func (v *View) Samples(ctx context.Context, budget *rawdata.Budget) ([]rawdata.Series, error) {
	var all []rawdata.Series
	var w seriesBuffer
	for parts := range v.bySeries() {
		if ctx.Err() != nil {
			return nil, fmt.Errorf("read samples in memory: %w", context.Cause(ctx))
		}
		points, _ := v.resolve(&w, parts)
		if len(points) == 0 {
			continue
		}
		found := rawdata.Series{Series: v.list.Series(parts[0].series), Columns: []rawdata.Column{NewSamples(points)}}
		if err := budget.Admit(&found); err != nil {
			return nil, err
		}
		all = append(all, found)
	}
	return all, nil
}
