package duckdb

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"

	"github.com/raftmetrics/raftmetrics/adapters/storage/catalog"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/shardfile"
	"github.com/raftmetrics/raftmetrics/adapters/storage/memtable"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// readSamplesMax bounds the samples that ReadShard passes at once.
const readSamplesMax = 1 << 16

// ReadShard passes all samples of an open shard to use: series by series, by time, and equal timestamps in log order.
// Deleted and expired samples are omitted. The shard must not be written to during the call.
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
	b := &readBatch{use: use, series: r.table.Series()}
	d := &digester{
		store: s, replica: r, pinned: r.table.Pin(), points: memtable.NewPointsDigest(),
		sums: map[catalog.SeriesID][sha256.Size]byte{}, visit: b.add,
	}
	b.digester = d
	if err := d.run(running); err != nil {
		return fmt.Errorf("read shard %d: %w", id, classify(running, err))
	}
	return errors.Join(d.err, b.emit())
}

// readBatch collects samples into columns.
type readBatch struct {
	use      func(outbound.Columns) error
	series   catalog.List
	digester *digester // has the keys of evicted series
	columns  outbound.Columns
	last     catalog.SeriesID // the last series in columns, if there is one
	key      []byte
}

func (b *readBatch) add(id catalog.SeriesID, points []memtable.Point) error {
	c := &b.columns
	if len(c.Keys) == 0 || id != b.last {
		if id != b.last || len(b.key) == 0 {
			if err := b.setKey(id); err != nil {
				return err
			}
		}
		c.Keys = append(c.Keys, string(b.key))
	}
	for _, p := range points {
		c.Series = append(c.Series, uint32(len(c.Keys)-1))
		c.Timestamps, c.Values = append(c.Timestamps, p.At), append(c.Values, p.Value)
	}
	if len(c.Series) < readSamplesMax {
		return nil
	}
	return b.emit()
}

// setKey sets key and last.
func (b *readBatch) setKey(id catalog.SeriesID) error {
	key, evicted := b.digester.evicted[id]
	b.last = id
	switch {
	case b.series.Has(id):
		b.key = b.series.AppendKey(b.key[:0], id)
	case evicted:
		b.key = append(b.key[:0], key...)
	default:
		return fmt.Errorf("series %d has samples and no key: %w", id, shardfile.ErrContent)
	}
	return nil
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
