package shardfile

import (
	"context"
	"math"
	"slices"

	"github.com/raftmetrics/raftmetrics/adapters/storage/catalog"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/engine"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// newestUpTo returns the condition for the rows of the table newest up to a time, of the series that where selects.
func newestUpTo(database string, where conditions, to int64) conditions {
	where.text = "series_id IN (SELECT series_id FROM (SELECT id AS series_id, metric_id FROM " + database +
		".series) WHERE " + where.text + ")"
	where.and("ts <= ", to, "")
	return where
}

// newestFrom returns the series, ascending, of the rows of the table newest that where selects from a time on.
func (s Source) newestFrom(ctx context.Context, where conditions, from int64) (series []catalog.SeriesID, err error) {
	where.and("ts >= ", from, "")
	err = s.Stream(ctx, "SELECT DISTINCT series_id FROM "+s.Catalog+".newest WHERE "+where.text+" ORDER BY 1",
		where.args, func(chunk engine.DataChunk) error {
			for _, id := range chunk.Int64s(0) {
				series = append(series, catalog.SeriesID(id))
			}
			return nil
		})
	return series, err
}

// VerifyNewest reads the samples that a flush may read to restore the newest ones after a deletion from metrics.
func (s Source) VerifyNewest(ctx context.Context, metrics []catalog.MetricID, deleted metric.Interval) error {
	lost, err := s.newestFrom(ctx, newestUpTo(s.Catalog, ofSeries(metrics, nil), deleted.To), deleted.From)
	if err != nil || len(lost) == 0 || deleted.From <= int64(metric.TimestampMin) {
		return err
	}
	left, oldest := slices.Clone(lost), int64(math.MaxInt64)
	for _, side := range slices.Backward(metric.Intervals{Always}.Without(deleted)) {
		found, err := s.within(side).Newest(ctx, metrics, left, metric.Intervals{side})
		if err != nil {
			return err
		}
		left = slices.DeleteFunc(left, func(id catalog.SeriesID) bool {
			_, has := found[id]
			return has
		})
		for _, n := range found {
			oldest = min(oldest, n.At)
		}
	}
	// The flush's search doubles its steps from another start, so it may go up to twice as far back as it has to.
	windows := NewExtent(s.Runs).windows
	needed := slices.IndexFunc(windows, func(w Window) bool { return w.Span().To >= oldest })
	if needed < 0 {
		return nil
	}
	beyond := metric.Interval{From: windows[max(0, 2*needed-len(windows)+1)].Span().From, To: oldest}
	for _, span := range (metric.Intervals{beyond}).Without(deleted) {
		if err := s.within(span).Of(metrics, lost).Each(ctx, func(*Chunk) error { return nil }); err != nil {
			return err
		}
	}
	return nil
}

// within returns the source restricted to the runs that may have samples in a span.
func (s Source) within(span metric.Interval) Source {
	s.Runs = RunsIn(s.Runs, span, math.MaxInt64)
	return s
}
