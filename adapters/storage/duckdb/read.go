package duckdb

import (
	"context"
	"fmt"
	"math"

	"github.com/raftmetrics/raftmetrics/adapters/storage/catalog"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/failure"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/shardfile"
	"github.com/raftmetrics/raftmetrics/adapters/storage/memtable"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// readSamplesMax bounds the samples that ReadShard passes at once.
const readSamplesMax = 1 << 16

// ReadShard passes all samples of an open shard to use: series by series, by time, and equal timestamps in log order.
// With sealed files it does so for one window after another, so that each file is read once. Deleted and expired
// samples are omitted. The shard must not be written to during the call.
func (s *Store) ReadShard(ctx context.Context, id shard.ID, use func(outbound.Columns) error) error {
	running, end, err := s.begin(ctx)
	if err != nil {
		return fmt.Errorf("read shard %d: %w", id, err)
	}
	defer end()
	r, err := s.usable(id)
	if err != nil {
		return err
	}
	b := &readBatch{use: use}
	w := walker{replica: r, pinned: r.table.Pin(), to: b}
	runs := shardfile.RunsIn(r.head.Runs(), shardfile.Always, int64(w.pinned.Durable()))
	rest := metric.Intervals{shardfile.Always}
	if len(shardfile.SealedFiles(runs)) > 0 {
		for span, in := range shardfile.ByWindow(runs) {
			upTo := rest.Intersect(metric.Interval{From: math.MinInt64, To: span.To})
			if err := w.walk(running, r.sourceOf(in), upTo, anyMetric); err != nil {
				return fmt.Errorf("read shard %d: %w", id, failure.Classify(running, err))
			}
			rest = rest.Without(upTo...)
		}
		runs = nil
	}
	if err := w.walk(running, r.sourceOf(runs), rest, anyMetric); err != nil {
		return fmt.Errorf("read shard %d: %w", id, failure.Classify(running, err))
	}
	return b.emit()
}

// readBatch collects samples into columns. It is a visitor.
type readBatch struct {
	use     func(outbound.Columns) error
	columns outbound.Columns
	key     string            // of the current series
	indexes map[string]uint32 // in columns.Keys
}

func (b *readBatch) begin(_ catalog.SeriesID, readKey func() ([]byte, error)) error {
	key, err := readKey()
	b.key = string(key)
	return err
}

func (b *readBatch) add(points []memtable.Point) error {
	c := &b.columns
	if len(c.Keys) == 0 {
		b.indexes = map[string]uint32{}
	}
	index, known := b.indexes[b.key]
	if !known {
		index = uint32(len(c.Keys))
		b.indexes[b.key] = index
		c.Keys = append(c.Keys, b.key)
	}
	for _, p := range points {
		c.Series = append(c.Series, index)
		c.Timestamps, c.Values = append(c.Timestamps, p.At), append(c.Values, p.Value)
	}
	if len(c.Series) < readSamplesMax {
		return nil
	}
	return b.emit()
}

// emit passes the collected samples to use.
func (b *readBatch) emit() error {
	c := &b.columns
	if len(c.Keys) == 0 {
		return nil
	}
	err := b.use(*c)
	c.Keys, c.Series, c.Timestamps, c.Values = c.Keys[:0], c.Series[:0], c.Timestamps[:0], c.Values[:0]
	return err
}
