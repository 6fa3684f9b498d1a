package shardfile

import (
	"context"
	"fmt"

	"github.com/raftmetrics/raftmetrics/adapters/storage/catalog"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/engine"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// writeSeries makes the file's series and metrics those of list. before has the file's rows, state its next numbers.
func writeSeries(
	ctx context.Context, c *engine.Conn, database string, list activeSet, before rowCounts, state *State,
) error {
	firstSeries, firstMetric := catalog.SeriesID(before.series), catalog.MetricID(before.metrics)
	if state.NextSeries > 0 {
		firstSeries, firstMetric = catalog.SeriesID(state.NextSeries), catalog.MetricID(state.NextMetric)
	}
	nextSeries, nextMetric := list.Next()
	var added []catalog.SeriesID
	for id := firstSeries; id < nextSeries; id++ {
		if list.has(id) {
			added = append(added, id)
		}
	}
	if err := addSeries(ctx, c, database, list.List, added); err != nil {
		return err
	}
	var names []catalog.MetricID
	for id := firstMetric; id < nextMetric; id++ {
		if list.HasMetric(id) {
			names = append(names, id)
		}
	}
	if err := addMetrics(ctx, c, database, list.List, names); err != nil {
		return err
	}
	if state.NextSeries > 0 || list.count() < int(nextSeries) {
		state.NextSeries, state.NextMetric = uint64(nextSeries), uint64(nextMetric)
	}
	if err := removeMetrics(ctx, c, database, list.List, before.metrics+len(names)); err != nil {
		return err
	}
	if before.series+len(added) > list.count() {
		return removeSeries(ctx, c, database, list)
	}
	return nil
}

func addSeries(
	ctx context.Context, c *engine.Conn, database string, list catalog.List, added []catalog.SeriesID,
) error {
	var key []byte
	return appendRows(ctx, c, database, "series", len(added), func(b engine.Batch, first, rows int) {
		ids, metrics := b.Int64s(0), b.Int64s(1)
		for row, id := range added[first : first+rows] {
			ids[row], metrics[row] = int64(id), int64(list.MetricOf(id))
			key = list.AppendKey(key[:0], id)
			b.SetString(2, row, string(key))
		}
	})
}

func addMetrics(
	ctx context.Context, c *engine.Conn, database string, list catalog.List, added []catalog.MetricID,
) error {
	return appendRows(ctx, c, database, "metrics", len(added), func(b engine.Batch, first, rows int) {
		ids := b.Int64s(0)
		for row, id := range added[first : first+rows] {
			ids[row] = int64(id)
			b.SetString(1, row, list.Name(id).String())
		}
	})
}

// removeMetrics deletes the metrics that list lacks. rows is the number of those in the file.
func removeMetrics(ctx context.Context, c *engine.Conn, database string, list catalog.List, rows int) error {
	var kept []int64
	list.EachMetric(func(id catalog.MetricID, _ metric.Metric) { kept = append(kept, int64(id)) })
	if rows == len(kept) {
		return nil
	}
	if err := c.Query(ctx, "DELETE FROM "+database+".metrics WHERE id NOT IN (SELECT unnest($1::BIGINT[]))",
		[]any{append(kept, -1)}, nil); err != nil {
		return fmt.Errorf("remove metrics: %w", err)
	}
	return nil
}

// removeSeries deletes the series that were removed or have ended, with their newest samples.
func removeSeries(ctx context.Context, c *engine.Conn, database string, list activeSet) error {
	var gone []int64
	err := c.Query(ctx, "SELECT id FROM "+database+".series", nil, func(chunk engine.DataChunk) error {
		for _, id := range chunk.Int64s(0) {
			if !list.has(catalog.SeriesID(id)) {
				gone = append(gone, id)
			}
		}
		return nil
	})
	if err != nil {
		return fmt.Errorf("find removed series: %w", err)
	}
	if err := c.Query(ctx, "DELETE FROM "+database+".series WHERE id IN (SELECT unnest($1::BIGINT[]))", []any{gone},
		nil); err != nil {
		return fmt.Errorf("remove series: %w", err)
	}
	if err := c.Exec(ctx,
		"DELETE FROM "+database+".newest WHERE series_id NOT IN (SELECT id FROM "+database+".series)"); err != nil {
		return fmt.Errorf("remove the newest samples of removed series: %w", err)
	}
	return nil
}
