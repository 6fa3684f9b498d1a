package duckdb

import (
	"context"
	"math"
	"slices"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/cache"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/engine"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/read"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/shardfile"
)

const (
	// recentShare is the part of the cache's memory that has the newest packs of files.
	recentShare = 4
	// Where there is room, those of the newest recentSpan are read back, and more up to recentBytesMin of a file.
	recentSpan     = 2 * shardfile.HourMicros
	recentBytesMin = 8 << 20
	// shardsExpected is the number of shards that room is left for while shards are opened.
	shardsExpected = 8
)

// newReader returns a reader with the rest of the cache's memory.
func (s *Store) newReader() *read.Reader {
	return read.New(s, s.options.CacheBytesMax-s.options.CacheBytesMax/recentShare, s.options.Threads)
}

// Recent implements read.Shard.
func (r *replica) Recent() *cache.Recent { return r.recent.Load() }

// recentBytes returns the memory of the newest packs of all open shards but one, and the number of those.
func (s *Store) recentBytes(but *replica) (bytes, shards int64) {
	for _, r := range s.open() {
		if r == but {
			continue
		}
		shards++
		if recent := r.Recent(); recent != nil {
			bytes += recent.Bytes
		}
	}
	return bytes, shards
}

// recentRoom returns the memory that the newest packs of r may take, where at least so many shards share it.
func (s *Store) recentRoom(r *replica, shards int64) int64 {
	all := s.options.CacheBytesMax / recentShare
	used, others := s.recentBytes(r)
	return min(all/max(shards, others+1), all-used)
}

// keepRecent copies the newest packs of the file of r, which ends with a generation, into memory: questions about them need no
// statement, which costs more than all else of a usual question. It adds to those that are there, and begins anew if they are
// outdated or take more than room. Nothing else may write to the file. After an error questions read the file, and report it.
func (s *Store) keepRecent(ctx context.Context, c *engine.Conn, r *replica, generation uint64, room int64) {
	with := func(old cache.Recent) *cache.Recent {
		runs := shardfile.RunsIn(r.runList(), shardfile.Span{From: old.From, To: math.MaxInt64}, int64(generation))
		runs = slices.DeleteFunc(runs, func(x shardfile.Run) bool { return x.Gen <= int64(old.Generation) })
		kept, _ := old.With(ctx, shardfile.Source{Catalog: r.catalog, Runs: runs, Stream: c.Stream}, generation, room)
		return kept
	}
	var kept *cache.Recent
	changes := r.guard.changes.Load()
	if old := r.Recent(); old != nil && old.Changes == changes {
		kept = with(*old)
	}
	if kept == nil && room > 0 {
		from := min(r.Extent().NewestBy(s.options.now())-recentSpan, r.beginOfLast(min(recentBytesMin, room/2)))
		kept = with(cache.Recent{Version: cache.Version{Changes: changes}, From: from})
	}
	for share := int64(2); kept == nil && room > 0 && share <= 8; share *= 4 { // Short packs take more than the estimate says.
		kept = with(cache.Recent{Version: cache.Version{Changes: changes}, From: r.beginOfLast(room / share)})
	}
	r.recent.Store(kept)
}

// beginOfLast estimates the time from which on the packs of the file take so many bytes.
func (r *replica) beginOfLast(bytes int64) int64 {
	file := r.space.Load()
	each := min(sampleBytesMax, float64(file.bytes-file.free+1)/float64(shardfile.RowsOf(r.runList())+1))
	return r.Extent().BeginOfLast(float64(bytes) / each)
}

// sampleBytesMax is about the most that a packed sample takes. Small files have more for each, in empty blocks.
const sampleBytesMax = 16
