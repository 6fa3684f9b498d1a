package shardfile

import (
	"context"
	"fmt"
	"math"

	"github.com/raftmetrics/raftmetrics/adapters/storage/catalog"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/engine"
	"github.com/raftmetrics/raftmetrics/adapters/storage/memtable"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// LoadSeries restores the active series and all metrics into table, under their IDs. It works in batches, since the
// keys of a million series take several times the memory of the series.
func LoadSeries(ctx context.Context, c *engine.Conn, database string, state State, table *memtable.Table) error {
	if err := loadMetrics(ctx, c, database, table); err != nil {
		return err
	}
	next := int64(0)
	var rows, late []catalog.Row // The rows are in the order of their IDs, except for series that have returned.
	err := c.Stream(ctx, "SELECT id, metric_id, key FROM "+database+".series", nil,
		func(chunk engine.DataChunk) (err error) {
			rows = rows[:0]
			metrics, keys := chunk.Int64s(1), chunk.Blobs(2)
			for row, id := range chunk.Int64s(0) {
				if id < 0 || id >= math.MaxUint32 {
					return fmt.Errorf("series %d: %w", id, ErrContent)
				}
				rows = append(rows,
					catalog.Row{
						ID: catalog.SeriesID(id), Metric: catalog.MetricID(metrics[row]), Key: keys[row].Text(),
					})
				next = max(next, id+1)
			}
			if late, err = table.RestoreRows(rows, late); err != nil {
				return fmt.Errorf("%w: %w", ErrContent, err)
			}
			return nil
		})
	if err != nil {
		return fmt.Errorf("read series: %w", err)
	}
	if err := table.RestoreLate(late); err != nil {
		return fmt.Errorf("%w: %w", ErrContent, err)
	}
	list := table.Restored(catalog.SeriesID(state.NextSeries), catalog.MetricID(state.NextMetric))
	if state.NextSeries == 0 && int64(list.Stored()) != next || state.NextSeries > 0 && next > int64(state.NextSeries) {
		return fmt.Errorf("%d series up to number %d, the next is %d: %w",
			list.Stored(), next-1, state.NextSeries, ErrContent)
	}
	return nil
}

func loadMetrics(ctx context.Context, c *engine.Conn, database string, table *memtable.Table) error {
	err := c.Query(ctx, "SELECT id, name FROM "+database+".metrics ORDER BY id", nil,
		func(chunk engine.DataChunk) error {
			var ids []catalog.MetricID
			var names []metric.Metric
			for row, id := range chunk.Int64s(0) {
				name, err := metric.New(chunk.StringAt(1, row))
				if err != nil {
					return fmt.Errorf("metric %d: %w: %w", id, ErrContent, err)
				}
				ids, names = append(ids, catalog.MetricID(id)), append(names, name)
			}
			if err := table.RestoreMetrics(ids, names); err != nil {
				return fmt.Errorf("%w: %w", ErrContent, err)
			}
			return nil
		})
	if err != nil {
		return fmt.Errorf("read metrics: %w", err)
	}
	return nil
}

// selectAllBlocks begins a statement that reads every column.
const selectAllBlocks = "SELECT count(*), bit_xor(hash(COLUMNS(*))) FROM "

// Verify reads every column of every table, so that DuckDB checks all blocks, and returns the state.
func Verify(ctx context.Context, c *engine.Conn, database string, format Format) (State, error) {
	for _, t := range tables {
		if !hasTable(format, t.name) {
			continue
		}
		text := selectAllBlocks + database + "." + t.name
		if err := c.Query(ctx, text, nil, nil); err != nil {
			return State{}, fmt.Errorf("verify: %w", err)
		}
	}
	return ReadState(ctx, c, database)
}
