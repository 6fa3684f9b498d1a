package duckdb

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/raftmetrics/raftmetrics/adapters/storage/chunk"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/engine"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/read"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/session"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/shardfile"
	"github.com/raftmetrics/raftmetrics/domain/shard"
)

// WithFault returns o with engine.Options.Fault.
func (o Options) WithFault(fault func(statement string) string) Options {
	o.fault = fault
	return o
}

// SummaryReads returns how often the read of a shard has used summaries of chunks.
func (s *Store) SummaryReads() uint64 { return s.reader.SummaryReads() }

// WithRewriteFrom returns o with the free bytes from which a file is rewritten.
func (o Options) WithRewriteFrom(bytes int64) Options {
	o.rewriteFrom = bytes
	return o
}

// WithReattachFrom returns o with the growth after which a file is attached again.
func (o Options) WithReattachFrom(bytes int64) Options {
	o.reattachFrom = bytes
	return o
}

// WithClock returns o with the source of the time, in microseconds since 1970.
func (o Options) WithClock(now func() int64) Options {
	o.now = now
	return o
}

// QueryFile runs a statement on a shard's file and calls use with its rows. In text, the file is named file and its
// samples file.samples().
func (s *Store) QueryFile(ctx context.Context, id shard.ID, text string, use func(engine.DataChunk) error) error {
	r, err := s.replica(id)
	if err != nil {
		return err
	}
	return r.head.With(ctx, session.Queries, func(ctx context.Context, l session.Lease) error {
		if strings.Contains(text, "file.samples()") {
			if err := r.decodeAll(ctx, l.Conn); err != nil {
				return err
			}
			text = strings.ReplaceAll(text, "file.samples()", "temp.samples")
		}
		return l.Query(ctx, strings.ReplaceAll(text, "file.", r.head.Catalog()+"."), nil, use)
	})
}

// StreamSamples calls use with a row for each sample in a shard's file as they are read.
func (s *Store) StreamSamples(ctx context.Context, id shard.ID, use func(engine.DataChunk) error) error {
	r, err := s.replica(id)
	if err != nil {
		return err
	}
	return s.Stream(ctx, read.From{Shards: []read.Shard{r}}, func() (string, []any) {
		return "SELECT series_id, unnest(range(count)) FROM " + r.head.Catalog() + ".packs", nil
	}, use)
}

// MeasureFile measures the file of a shard, as its flush does at the end.
func (s *Store) MeasureFile(ctx context.Context, id shard.ID) error {
	r, err := s.replica(id)
	if err != nil {
		return err
	}
	w, err := r.head.Lock()
	if err != nil {
		return err
	}
	defer w.Unlock()
	return r.head.With(ctx, session.Flushes, func(ctx context.Context, l session.Lease) error {
		_, _, err := l.Measure(ctx, r.head.Catalog())
		return err
	})
}

// HoldRows delays commits that remove rows of a shard's file until release is called, as a query does in its last
// attempt.
func (s *Store) HoldRows(id shard.ID) (release func()) {
	r, err := s.replica(id)
	if err != nil {
		panic(err)
	}
	_, release = r.Watch(true)
	return release
}

// RefillAt reads the newest samples of a shard back into the cache, as if the clock showed now.
func (s *Store) RefillAt(ctx context.Context, id shard.ID, now int64) error {
	r, err := s.replica(id)
	if err != nil {
		return err
	}
	s.options.now = func() int64 { return now }
	return r.head.With(ctx, session.Flushes, func(ctx context.Context, l session.Lease) error {
		s.loadRecent(ctx, l, r, r.table.Durable(), s.recentLimits(r, 1))
		return nil
	})
}

// Forget empties the cache, as a restart does. Nothing else may run.
func (s *Store) Forget() {
	s.reader = s.newReader()
	s.ForgetRecent()
}

// ForgetBlocks empties the cache, except for the recent chunks.
func (s *Store) ForgetBlocks() { s.reader.ClearCache() }

// ForgetRecent drops the newest chunks of all files from memory.
func (s *Store) ForgetRecent() {
	for _, r := range s.open() {
		s.setRecent(r, nil)
	}
}

// decodeAll fills the table temp.samples with all samples in the file, regardless of its runs.
func (r *replica) decodeAll(ctx context.Context, c *engine.Conn) error {
	err := c.Exec(ctx,
		"CREATE OR REPLACE TEMP TABLE samples AS SELECT metric_id, series_id, gen, since, rowid AS place, "+
			shardfile.TimeSQL+" AS ts, value FROM "+r.head.Catalog()+".points")
	if err != nil || r.head.Format() < shardfile.FormatChunks {
		return err
	}
	a, err := c.Appender("temp", "samples")
	if err != nil {
		return err
	}
	text := "SELECT (metric_id << 32) + series_id, " + shardfile.AsChunks.Columns() + " FROM " + r.head.Catalog() + ".packs"
	err = c.Query(ctx, text, nil, shardfile.AsChunks.Scanner(func(p *shardfile.Chunk) error {
		s, err := p.Samples(&chunk.Samples{})
		for column, same := range []int64{p.Of >> 32, int64(shardfile.SeriesAt(p.Of)), p.Gen, p.Since} {
			copy(a.Batch().Int64s(column), slices.Repeat([]int64{same}, s.Len()))
		}
		places := a.Batch().Int64s(4)
		for i := range s.Len() {
			places[i] = p.Row*chunk.SamplesMax + int64(i)
		}
		copy(a.Batch().Int64s(5), s.Times)
		copy(a.Batch().Float64s(6), s.Values)
		return errors.Join(err, a.Append(ctx, s.Len()))
	}))
	return errors.Join(err, a.Close(ctx, err == nil))
}

// SeriesInMemory returns the number of series in the catalog of an open shard.
func (s *Store) SeriesInMemory(id shard.ID) int {
	table, err := s.table(id)
	if err != nil {
		panic(err)
	}
	return table.Series().Stored()
}

// ForgetPins lets compaction go on without waiting for the digests of earlier pins.
func (s *Store) ForgetPins() {
	for _, r := range s.open() {
		r.pinnedAt.Store(0)
	}
}

// Reopen attaches the head of a shard again, as after a failed read.
func (s *Store) Reopen(ctx context.Context, id shard.ID) error {
	r, err := s.replica(id)
	if err != nil {
		return err
	}
	w, err := r.head.Lock()
	if err != nil {
		return err
	}
	defer w.Unlock()
	r.head.Invalidate()
	return w.Reopen(ctx)
}

// HoldHead calls during as if it were a statement of a query on shard 0.
func (s *Store) HoldHead(ctx context.Context, during func()) error {
	r, err := s.replica(0)
	if err != nil {
		return err
	}
	return r.head.Read(ctx, session.Queries, func(context.Context, session.Lease) error {
		during()
		return nil
	})
}

// CanWrite reports whether a flush or a compaction of a shard could begin now.
func (s *Store) CanWrite(id shard.ID) bool {
	r, err := s.replica(id)
	if err != nil {
		return false
	}
	w, ok := r.head.TryLock()
	if ok {
		w.Unlock()
	}
	return ok
}

// WatchBesideCommits begins a read that does not wait for a running commit, and returns the check at its end.
func (s *Store) WatchBesideCommits(id shard.ID) (isUnchanged func() bool, err error) {
	r, err := s.replica(id)
	if err != nil {
		return nil, err
	}
	err = besideCommits([]read.Shard{r}, func(shards []read.Shard) error {
		then, release := shards[0].Watch(false)
		release()
		isUnchanged = func() bool { return shards[0].Unchanged(then) }
		return nil
	})
	return isUnchanged, err
}
