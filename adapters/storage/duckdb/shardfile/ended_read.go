package shardfile

import (
	"context"
	"fmt"
	"math"
	"slices"
	"strconv"

	"github.com/raftmetrics/raftmetrics/adapters/storage/catalog"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/engine"
	"github.com/raftmetrics/raftmetrics/adapters/storage/memtable"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// EndedTable reads the ended series of a file of FormatEnded.
type EndedTable struct {
	Catalog string
	// Stream runs a statement, as engine.Conn.Stream does.
	Stream func(ctx context.Context, text string, args []any, use func(engine.DataChunk) error) error
}

// conditions is a WHERE clause with its parameters.
type conditions struct {
	text string
	args []any
}

// and adds a condition that has its parameter between before and after.
func (c *conditions) and(before string, value any, after string) {
	c.args = append(c.args, value)
	c.text += " AND " + before + "$" + strconv.Itoa(len(c.args)) + after
}

func (c *conditions) between(column string, from, to int64) {
	c.and(column+" >= ", from, "")
	c.and(column+" <= ", to, "")
}

// Scan implements memtable.EndedIndex.
func (t EndedTable) Scan(ctx context.Context, f memtable.EndedFilter, use func(catalog.Row) error) error {
	where := conditions{text: "true"}
	if len(f.Metrics) > 0 {
		text, metrics := ofMetrics(f.Metrics)
		where = conditions{text: text, args: []any{metrics}}
	}
	if f.IDFrom > 0 || f.IDTo < math.MaxUint32 {
		where.between("series_id", int64(f.IDFrom), int64(f.IDTo))
	}
	where.between("last_at", f.LastFrom, f.LastTo)
	where.and("first_at <= ", f.FirstTo, "")
	if len(f.Keys) > 0 {
		return t.scanKeys(ctx, where, f.Keys, use)
	}
	for _, text := range f.Contains {
		where.and("contains(key, ", text, ")")
	}
	if f.Nth > 0 {
		where.args = append(where.args, int64(f.Nth))
		where.text += " ORDER BY last_at LIMIT 1 OFFSET $" + strconv.Itoa(len(where.args))
	}
	return t.rows(ctx, where, f.WithKeys, use)
}

// scanKeys first finds the rows by the hashes of their keys. Decompressing keys is the expensive part, and the bounds
// of these rows let DuckDB skip nearly all others.
func (t EndedTable) scanKeys(ctx context.Context, where conditions, keys []string, use func(catalog.Row) error) error {
	wanted, hashes := make(map[string]bool, len(keys)), make([]int64, len(keys))
	for i, key := range keys {
		wanted[key], hashes[i] = true, int64(memtable.KeyHash(key))
	}
	where.and("hash IN (SELECT unnest(", hashes, "::BIGINT[]))")
	var ids []int64
	times := metric.NoTime
	err := t.Stream(ctx, "SELECT series_id, last_at FROM "+t.Catalog+".ended WHERE "+where.text, where.args,
		func(chunk engine.DataChunk) error {
			lasts := chunk.Int64s(1)
			for row, id := range chunk.Int64s(0) {
				ids = append(ids, id)
				times = times.Hull(metric.Instant(lasts[row]))
			}
			return nil
		})
	if err != nil || len(ids) == 0 {
		return err
	}
	where = conditions{text: "true"}
	where.between("series_id", slices.Min(ids), slices.Max(ids))
	where.between("last_at", times.From, times.To)
	where.and("series_id IN (SELECT unnest(", ids, "::BIGINT[]))")
	return t.rows(ctx, where, true, func(row catalog.Row) error {
		if !wanted[row.Key] {
			return nil
		}
		return use(row)
	})
}

func (t EndedTable) rows(ctx context.Context, where conditions, withKeys bool, use func(catalog.Row) error) error {
	columns := "series_id, metric_id, first_at, last_at, value"
	if withKeys {
		columns += ", key"
	}
	return t.Stream(ctx, "SELECT "+columns+" FROM "+t.Catalog+".ended WHERE "+where.text, where.args,
		func(chunk engine.DataChunk) error {
			metrics, firsts, lasts, values := chunk.Int64s(1), chunk.Int64s(2), chunk.Int64s(3), chunk.Int64s(4)
			var keys []engine.Blob
			if withKeys {
				keys = chunk.Blobs(5)
			}
			for i, id := range chunk.Int64s(0) {
				row := catalog.Row{
					ID: catalog.SeriesID(id), Metric: catalog.MetricID(metrics[i]),
					First: firsts[i], Last: lasts[i], Value: math.Float64frombits(uint64(values[i])),
				}
				if withKeys {
					row.Key = string(keys[i].Bytes())
				}
				if err := use(row); err != nil {
					return err
				}
			}
			return nil
		})
}

// Hashes implements memtable.EndedIndex.
func (t EndedTable) Hashes(ctx context.Context, use func(uint32)) error {
	return t.Stream(ctx, "SELECT hash FROM "+t.Catalog+".ended", nil, func(chunk engine.DataChunk) error {
		for _, hash := range chunk.Int64s(0) {
			use(uint32(hash))
		}
		return nil
	})
}

// LoadEvicted restores the summaries of the ended series, after LoadSeries. It does not read the series themselves.
func LoadEvicted(ctx context.Context, c *engine.Conn, database string, table *memtable.Table) error {
	summaries, err := readEvicted(ctx, c, database)
	if err != nil {
		return err
	}
	for id, e := range summaries {
		if err := table.RestoreEvicted(id, e); err != nil {
			return fmt.Errorf("%w: %w", ErrContent, err)
		}
	}
	return nil
}

// CountEnded returns the number of ended series. It does not read them.
func CountEnded(ctx context.Context, c *engine.Conn, database string) (series int64, err error) {
	summaries, err := readEvicted(ctx, c, database)
	for _, e := range summaries {
		series += int64(e.Count)
	}
	return series, err
}

func readEvicted(ctx context.Context, c *engine.Conn, database string) (map[catalog.MetricID]catalog.Evicted, error) {
	summaries := map[catalog.MetricID]catalog.Evicted{}
	err := c.Query(ctx, "SELECT metric_id, series, oldest, newest FROM "+database+".ended_metrics", nil,
		func(chunk engine.DataChunk) error {
			counts, oldest, newest := chunk.Int64s(1), chunk.Int64s(2), chunk.Int64s(3)
			for row, id := range chunk.Int64s(0) {
				summaries[catalog.MetricID(id)] = catalog.Evicted{
					Count: int(counts[row]), Oldest: oldest[row], Newest: newest[row],
				}
			}
			return nil
		})
	if err != nil {
		return nil, fmt.Errorf("read the metrics of ended series: %w", err)
	}
	return summaries, nil
}
