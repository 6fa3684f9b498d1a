package analysis

import (
	"context"
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
)

// rejectHistograms returns an error if a selection has native histograms and no number. A table has no rows for
// histograms, so it would seem empty. Call it only after a read has found no number.
func (t *tables) rejectHistograms(ctx context.Context, selector rawdata.Selector) error {
	_, err := t.count(ctx, selector, aggregate.Request{RejectsHistograms: true})
	return err
}

// hasNumber reports whether a series has a sample that becomes a row.
func hasNumber(series *rawdata.Series) bool {
	return slices.ContainsFunc(series.Columns, func(c rawdata.Column) bool {
		return slices.ContainsFunc(c.Values(), metric.IsFinite)
	})
}
