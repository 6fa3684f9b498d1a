package duckdb

import (
	"context"
	"math"
	"slices"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/cache"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/failure"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/plan"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/read"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/session"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/shardfile"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

const (
	// The newest chunks of the files get 1/recentDivisor of the cache's memory.
	recentDivisor = 4
	// Their files may take spillFactor times as much disk space.
	spillFactor = 8
	// If the budget allows, the chunks of the last recentSpan are loaded. If no warming follows, so are older ones up
	// to recentBytesMin per file, but none from the time of evicted series.
	recentSpan     = 2 * shardfile.HourMicros
	recentBytesMin = 8 << 20
	// shardsExpected is the number of shards for which budget is reserved while shards are being opened.
	shardsExpected = 8
)

// newReader returns a reader with the rest of the cache's memory.
func (s *Store) newReader() *read.Reader {
	return read.New(s, read.Options{
		CacheBytesMax:   s.options.CacheBytesMax - s.options.CacheBytesMax/recentDivisor,
		EvictedBytesMax: max(evictedBytesMin, s.options.QueryBytesMax/evictedDivisor),
		Threads:         s.options.Threads,
	})
}

// Recent implements read.Shard.
func (r *replica) Recent() *cache.Recent { return r.recent.Load().Intact() }

// setRecent replaces the recent chunks of r, and removes the files that they do not use. recent may be nil.
func (s *Store) setRecent(r *replica, recent *cache.Recent) {
	r.recent.Store(recent)
	s.spill.RemoveOthers(r.id, recent.Files()...)
}

// recentUsage is what the recent chunks of some shards use.
type recentUsage struct{ shards, memoryBytes, diskBytes, files int64 }

// recentUsage returns that of all open shards except but.
func (s *Store) recentUsage(but *replica) (u recentUsage) {
	for _, r := range s.open() {
		if r == but {
			continue
		}
		recent := r.Recent()
		u.shards++
		u.memoryBytes += recent.MemoryBytes()
		u.diskBytes += recent.DiskBytes()
		u.files += int64(len(recent.Files()))
	}
	return u
}

// recentLimits returns the space available for the recent chunks of r, assuming that at least the given number of
// shards share it.
func (s *Store) recentLimits(r *replica, shards int64) cache.Limits {
	others := s.recentUsage(r)
	shards = max(shards, others.shards+1)
	share := func(all, used int64) int64 { return max(0, min(all/shards, all-used)) }
	memory := s.options.CacheBytesMax / recentDivisor
	limits := cache.Limits{
		Shard: r.id, Folder: s.spill, Cutoffs: *r.cutoffs.Load(),
		MemoryBytes: share(memory, others.memoryBytes),
		Files:       int(share(int64(s.options.CacheFilesMax), others.files)),
	}
	if limits.Files > 0 {
		disk := share(spillFactor*memory, others.diskBytes)
		limits.DiskBytes = min(disk, r.Recent().DiskBytes()+min(disk, s.spill.Room()/shards))
	}
	return limits
}

// loadRecent copies the newest chunks of the file of r, up to the given generation. Queries for them then need no SQL
// statement, which would dominate the cost of a typical query. It extends the cached chunks, and starts over if they
// are outdated or too few of them would remain. Nothing else may write to the file during the call. After an error,
// queries read the file and report the error themselves.
func (s *Store) loadRecent(ctx context.Context, l session.Lease, r *replica, generation uint64, limits cache.Limits) {
	changes, budget := r.head.Changes(), limits.MemoryBytes
	if old := r.Recent(); old != nil && old.Changes == changes {
		limits.FromMax = max(old.From, r.startOfLast(budget/4))
		if extended := r.extendRecent(ctx, l, *old, generation, limits); extended != nil {
			s.setRecent(r, extended)
			return
		}
	}
	limits.DiskBytes = 0                                       // A start or a flush waits for this load.
	unsealed := r.Extent().NewestSealedBy(s.options.now()) + 1 // A sealed run is a whole day, which would all be read.
	since := func(from int64) *cache.Recent {
		empty := cache.Recent{Version: cache.Version{Changes: changes}, From: max(from, unsealed)}
		limits.FromMax = empty.From
		return r.extendRecent(ctx, l, empty, generation, limits)
	}
	var kept *cache.Recent
	if budget > 0 {
		from := r.Extent().NewestBy(s.options.now()) - recentSpan
		if willWarm := r.warming.isAllowed() && from > r.Extent().All.From; !willWarm {
			from = min(from, max(r.startOfLast(min(recentBytesMin, budget/2)), r.table.NewestEvicted()+1))
		}
		kept = since(from)
	}
	for divisor := int64(2); kept == nil && budget > 0 && divisor <= 8; divisor *= 4 {
		// Short chunks take more than estimated.
		kept = since(r.startOfLast(budget / divisor))
	}
	s.setRecent(r, kept)
	r.warming.due.Store(kept != nil && kept.From > r.Extent().All.From)
}

// extendRecent returns old with the chunks of the later generations up to the given one, or nil if they exceed the
// limits or cannot be read.
func (r *replica) extendRecent(
	ctx context.Context, l session.Lease, old cache.Recent, generation uint64, limits cache.Limits,
) *cache.Recent {
	runs := shardfile.RunsIn(r.head.Runs(), metric.Interval{From: old.From, To: math.MaxInt64}, int64(generation))
	runs = slices.DeleteFunc(runs, func(x shardfile.Run) bool { return x.Gen <= int64(old.Generation) })
	if r.head.NeedsReopening() {
		return nil
	}
	source := shardfile.Source{
		Shard:   r.id,
		Catalog: r.head.Catalog(),
		Runs:    runs,
		Stream:  l.Stream,
		Sealed:  r.sealed.readerBeside(l),
	}
	extended, err := old.With(ctx, source, generation, limits)
	if failure.IsIO(err) {
		r.head.Invalidate()
	}
	return extended
}

// startOfLast estimates the time from which the file's chunks add up to the given size.
func (r *replica) startOfLast(bytes int64) int64 {
	each := plan.SampleBytes(r.head.Space().Live(), r.head.OwnRuns())
	return r.Extent().StartOfLast(float64(bytes) / each)
}
