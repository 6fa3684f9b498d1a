package duckdb

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/failure"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/read"
	"github.com/raftmetrics/raftmetrics/adapters/storage/memtable"
	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/domain/query/reads"
	"github.com/raftmetrics/raftmetrics/domain/rangefunc"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// Partials implements outbound.ShardReader.
func (s *Store) Partials(ctx context.Context, shards []shard.ID, q aggregate.Query) (table aggregate.Table, err error) {
	err = s.withRetries(ctx, shards, q.MemoryBudget(),
		func(running context.Context, open []read.Shard, memory aggregate.MemoryBudget, how read.Attempt) (err error) {
			table, err = s.reader.Partials(running, open, q.WithMemoryBudget(memory), how)
			return err
		})
	return table, err
}

// ReadSamples implements outbound.ShardReader.
func (s *Store) ReadSamples(
	ctx context.Context, shards []shard.ID, q rawdata.Query,
) (result rawdata.Result, err error) {
	err = s.withRetries(ctx, shards, q.MemoryBudget(),
		func(running context.Context, open []read.Shard, memory aggregate.MemoryBudget, how read.Attempt) (err error) {
			result, err = s.reader.Samples(running, open, q.WithMemoryBudget(memory), how.Hold)
			return err
		})
	return result, err
}

// Pushdown implements outbound.ShardReader.
func (s *Store) Pushdown(
	ctx context.Context, shards []shard.ID, q rangefunc.Query,
) (result rangefunc.Result, err error) {
	err = s.withRetries(ctx, shards, q.MemoryBudget(),
		func(running context.Context, open []read.Shard, memory aggregate.MemoryBudget, how read.Attempt) (err error) {
			result, err = s.reader.Pushdown(running, open, q.WithMemoryBudget(memory), how.Hold)
			return err
		})
	return result, err
}

// PlanPage implements outbound.ShardReader.
func (s *Store) PlanPage(ctx context.Context, shards []shard.ID, q rawdata.PageQuery) (p rawdata.PagePlan, err error) {
	err = s.withRetries(ctx, shards, nil,
		func(running context.Context, open []read.Shard, _ aggregate.MemoryBudget, _ read.Attempt) (err error) {
			p, err = read.PlanPage(running, open, q)
			return err
		})
	return p, err
}

// withRetries calls run with the open shards in ascending order, and retries if a file was replaced or rows were
// removed in the meantime. Failed attempts release all their memory.
func (s *Store) withRetries(
	ctx context.Context, shards []shard.ID, memory aggregate.MemoryBudget,
	run func(running context.Context, open []read.Shard, memory aggregate.MemoryBudget, how read.Attempt) error,
) error {
	running, end, err := s.begin(ctx)
	if err != nil {
		return fmt.Errorf("read shards: %w", err)
	}
	defer end()
	defer s.evictDuplicates(running)
	replaced := false
	for n := 1; ; n++ {
		how := read.Attempt{PerFile: replaced, Hold: n == failure.AttemptsMax}
		attempt := func(open []read.Shard) error {
			once := outbound.NewMemoryScope(memory)
			err := run(running, open, once, how)
			if err != nil {
				once.Release()
			}
			return err
		}
		open, err := s.usableShards(shards)
		switch {
		case err != nil:
		case how.Hold:
			err = attempt(open)
		default:
			err = besideCommits(open, attempt)
		}
		replaced = replaced || errors.Is(err, failure.ErrReplaced)
		if !errors.Is(err, failure.ErrReplaced) && !errors.Is(err, read.ErrRewritten) || n == failure.AttemptsMax {
			return err
		}
		for _, of := range open { // Otherwise each invalid file could cost an attempt.
			r, _ := of.(*replica)
			_ = r.head.ReopenForRead(running) // The statement that needs the file reports the error.
		}
	}
}

// duplicateBytesMax is how much the cache may gain before DuckDB's copies of the same data are evicted.
const duplicateBytesMax = 16 << 20

func (s *Store) evictDuplicates(ctx context.Context) {
	if s.reader.TakeCached(duplicateBytesMax) {
		s.sessions.Shrink(ctx)
	}
}

// usableShards returns open shards that are not known to be corrupt, ascending.
func (s *Store) usableShards(ids []shard.ID) ([]read.Shard, error) {
	open := make([]read.Shard, 0, len(ids))
	for _, id := range slices.Sorted(slices.Values(ids)) {
		r, err := s.usable(id)
		if err != nil {
			return nil, err
		}
		open = append(open, r)
	}
	return open, nil
}

// CacheUse returns the hits and misses of the cache, and its size.
func (s *Store) CacheUse() (hits, misses uint64, bytes int64) {
	hits, misses, bytes = s.reader.CacheUse()
	return hits, misses, bytes + s.recentUsage(nil).memoryBytes
}

// CacheReuses returns how often the read of a selector in a shard has reused an earlier result.
func (s *Store) CacheReuses() uint64 { return s.reader.Reuses() }

// ReclaimableBytes returns the size of the cache without the newest chunks.
func (s *Store) ReclaimableBytes() int64 {
	_, _, bytes := s.reader.CacheUse()
	return bytes
}

// reclaimWait bounds how long Reclaim goes on attaching files again. Its next call does the others.
const reclaimWait = time.Second

// Reclaim empties that part of the cache, and DuckDB's unless a statement is running. It also releases the descriptors
// that DuckDB holds of large files.
func (s *Store) Reclaim(ctx context.Context) {
	running, end, err := s.begin(ctx)
	if err != nil {
		return // closed
	}
	defer end()
	s.reader.ClearCache()
	bounded, cancel := context.WithTimeout(running, reclaimWait)
	defer cancel()
	for _, r := range s.open() {
		if bounded.Err() != nil {
			break
		}
		if w, isIdle := r.head.TryLock(); isIdle {
			w.ReleaseDescriptors(bounded)
			w.Unlock()
		}
	}
	s.sessions.DetachIdle(running, func(string) bool { return true })
	s.sessions.Shrink(running)
}

// Latest implements outbound.ShardReader. The newest samples are in memory, except of series that have ended.
func (s *Store) Latest(
	ctx context.Context, shards []shard.ID, q reads.Latest,
) (sample metric.Sample, found bool, err error) {
	err = retryReplaced(func() (err error) {
		sample, found, err = memtable.LatestOf(ctx, shards, s.usableTable, s, q)
		return err
	})
	return sample, found, err
}

// ListSeries implements outbound.ShardReader. It needs the files only for evicted series and for Before.
func (s *Store) ListSeries(ctx context.Context, shards []shard.ID, l metric.Listing) (items []string, err error) {
	err = retryReplaced(func() (err error) {
		items, err = memtable.ListOf(ctx, shards, s.usableTable, history{s}, l)
		return err
	})
	return items, err
}

// usableTable returns the memtable of an open shard that is not known to be corrupt.
func (s *Store) usableTable(id shard.ID) (*memtable.Table, error) {
	r, err := s.usable(id)
	if err != nil {
		return nil, err
	}
	return r.table, nil
}
