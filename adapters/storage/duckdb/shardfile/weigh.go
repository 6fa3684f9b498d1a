package shardfile

import (
	"context"
	"fmt"
	"slices"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/engine"
)

// Upper estimates of the bytes in a row: of packs without its chunk, of points, and of a rollup.
const (
	chunkRowBytes  = 12
	pointRowBytes  = 16
	rollupRowBytes = 40
)

// Weight is the size of some of a file's samples.
type Weight struct {
	Bytes   int64 // with their rollups; rather too high than too low
	samples map[runKey]int64
}

// SamplesIn returns how many of the samples are in a run.
func (w Weight) SamplesIn(r Run) int64 { return w.samples[r.key()] }

// Scale weighs samples by reading their rows. A count would not do, since a sample takes from a few bits to 40 bytes.
type Scale struct {
	Conn     *engine.Conn
	Database string
	Runs     []Run // all of the head
}

// From weighs the windows that end at or after a time.
func (s Scale) From(ctx context.Context, at int64) (Weight, error) {
	return s.weigh(ctx, " >= $1", at)
}

// MetricsBefore weighs some metrics in the windows that end before a time.
func (s Scale) MetricsBefore(ctx context.Context, at int64, selects func(name string) bool) (Weight, error) {
	var ids []int64
	err := s.Conn.Query(ctx, "SELECT id, name FROM "+s.Database+".metrics", nil, func(chunk engine.DataChunk) error {
		for row, id := range chunk.Int64s(0) {
			if selects(chunk.StringAt(1, row)) {
				ids = append(ids, id)
			}
		}
		return nil
	})
	if err != nil || len(ids) == 0 {
		return Weight{}, err
	}
	return s.weigh(ctx, " < $1 AND metric_id BETWEEN $2 AND $3 AND metric_id IN (SELECT unnest($4::BIGINT[]))",
		at, slices.Min(ids), slices.Max(ids), ids)
}

// weigh weighs the rows that meet a condition, which follows the name of their time column.
func (s Scale) weigh(ctx context.Context, condition string, args ...any) (Weight, error) {
	var statements []string // each returns gen, since, samples and bytes
	for _, f := range formsOf(s.Runs) {
		sums := fmt.Sprintf("count(*), count(*) * %d", pointRowBytes)
		if f == AsChunks {
			sums = fmt.Sprintf("sum(count)::BIGINT, sum(octet_length(data) + %d)::BIGINT", chunkRowBytes)
		}
		statements = append(statements, fmt.Sprintf("SELECT gen, since, %s FROM %s WHERE until%s GROUP BY gen, since",
			sums, f.Table(s.Database), condition))
	}
	for _, table := range []string{"hours", "minutes"} {
		statements = append(statements, fmt.Sprintf(
			"SELECT 0::BIGINT, 0::BIGINT, 0::BIGINT, count(*) * %d FROM %s.%s WHERE bucket%s",
			rollupRowBytes, s.Database, table, condition))
	}
	w := Weight{samples: map[runKey]int64{}}
	for _, text := range statements {
		err := s.Conn.Query(ctx, text, args, func(chunk engine.DataChunk) error {
			for row, gen := range chunk.Int64s(0) {
				w.samples[runKey{gen: gen, since: chunk.Int64s(1)[row]}] += chunk.Int64s(2)[row]
				w.Bytes += chunk.Int64s(3)[row]
			}
			return nil
		})
		if err != nil {
			return Weight{}, fmt.Errorf("weigh samples: %w", err)
		}
	}
	return w, nil
}
