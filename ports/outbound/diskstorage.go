package outbound

import (
	"context"

	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/shard"
)

// DiskStorage is a Storage that keeps its shards in files. contract.RunOnDisk checks it.
//
// Flush, Compact and MakeSnapshot must report their progress: they call progress.Advance with their context whenever
// they have finished a part of the work, and at least once a minute. While they wait for other work of the storage,
// they call progress.Follow. Otherwise the watchdog takes a long call for a hang, and the node gives up its work.
type DiskStorage interface {
	Storage
	BlockVerifier
	Eraser
	SpaceMeter

	// Short returns a channel that has a value when a write lacks memory or disk space that only a flush can free.
	Short() <-chan struct{}
	// ReclaimableBytes returns, at once, the memory of caches that Reclaim would free.
	ReclaimableBytes() int64
	// Reclaim empties those caches. It changes no result.
	Reclaim(ctx context.Context)
	// Upkeep returns, at once, the sealed files of all shards and the work that waits.
	Upkeep() cluster.Upkeep
	// CompactionTotals returns at once.
	CompactionTotals() CompactionTotals
	// CacheUse returns, at once, the hits and misses of the cache since startup, and its size.
	CacheUse() (hits, misses uint64, bytes int64)
	// CacheReuses returns, at once, how often the read of a selector in a shard has reused an earlier result.
	CacheReuses() uint64
}

// BlockVerifier knows the bad blocks in the files of shards, and which changes would need them.
type BlockVerifier interface {
	// VerifyDeletion reads what applying and flushing d would read of a shard, if this node has it. It returns Corrupt
	// (shard_corrupt) for a bad block.
	VerifyDeletion(ctx context.Context, id shard.ID, d Deletion) error
	// VerifyReplacement returns Corrupt (shard_corrupt) if columns would replace samples in a known bad block.
	VerifyReplacement(ctx context.Context, id shard.ID, columns Columns) error
	// HasBadBlocks reports, at once, whether the files of a shard are known to have bad blocks.
	HasBadBlocks(id shard.ID) bool
	// BadBlocks describes, at once, the bad blocks of each shard that is known to have some.
	BadBlocks() []string
}

// Eraser removes the samples that users have deleted from the files of shards.
type Eraser interface {
	// EraseDeleted rewrites the files of a shard that hold samples which users had deleted before its last flush. The
	// error says why some are left.
	EraseDeleted(ctx context.Context, id shard.ID) error
	// RequestErasure has full compactions erase all deleted samples, until end is called.
	RequestErasure() (end func())
	// CheckErased reports, at once, whether that is complete. The error says why compaction cannot go on with it.
	CheckErased() (isErased bool, obstacle error)
}

// SpaceMeter measures the files of shards, for the limit on their size.
type SpaceMeter interface {
	// Usage returns, at once, the size of their data.
	Usage() archive.Usage
	// Measure frees what compactions have deleted in a shard, and breaks down the rest. future is the first day that
	// has not begun. It fails if the shard is not open.
	Measure(ctx context.Context, id shard.ID, p metric.RetentionPolicy, future archive.Day) (archive.Breakdown, error)
	// Boundary is that of ShardReader.
	Boundary(id shard.ID) (archive.Boundary, bool)
}

// CompactionTotals counts the compaction work on all shards since startup.
type CompactionTotals struct {
	Compactions   uint64 // runs written by compaction
	RowsCompacted uint64 // samples in them
	RowsExpired   uint64 // samples dropped because of retention
	Rewrites      uint64 // files rewritten
	BytesFreed    uint64 // disk space released by rewriting files
}
