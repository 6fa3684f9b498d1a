// Package read executes queries on the memtables and files of shards, in three steps:
//
//	select   the series, times and form that the query needs from each shard (source.go, selection.go, plan.go)
//	load     from the cache, or with a few statements from the files (chunks.go, batch.go, few.go, load.go),
//	         which are the head and the sealed files of each shard (files.go)
//	fold     into the result: series by series (scan.go, collect.go), or rows as they are read (fold.go)
//
// A repeated pushdown reads only what has changed (reuse.go, unchanged.go). ../cache/DESIGN.md explains the design.
package read

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/cache"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/engine"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/shardfile"
	"github.com/raftmetrics/raftmetrics/adapters/storage/memtable"
	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// Shard is an open shard: its recent samples, its file, and a guard of the file's rows.
type Shard interface {
	ID() shard.ID
	// Owner identifies the file's content in the cache. A shard that is opened again has another owner.
	Owner() uint64
	Memtable() *memtable.Table
	// Extent returns the extent of the file's runs as of the last flush or compaction. If it is taken after a view, it
	// covers everything that the view needs.
	Extent() *shardfile.Extent
	// Recent returns the newest chunks of the file, or nil.
	Recent() *cache.Recent
	// Catalog names the head in a statement.
	Catalog() string
	// Watch returns the current state of the file's rows. With hold, no row is removed until release is called.
	Watch(hold bool) (now Rows, release func())
	// Unchanged reports whether no row has been removed since Watch returned then.
	Unchanged(then Rows) bool
}

// Rows identifies a state of a file in which no rows were removed.
type Rows struct {
	Removals uint64 // counts row removals, including compactions, which preserve samples
	Changes  uint64 // number of times that the file may have lost samples
	Indexes  uint64 // counts other removals from the index of ended series
}

// Files runs statements on the files of shards.
type Files interface {
	// Stream runs the statement that text returns, and passes its rows to add as they are read.
	Stream(ctx context.Context, from From, text func() (string, []any), add func(engine.DataChunk) error) error
}

// Reader executes queries. It is safe for concurrent use.
type Reader struct {
	files           Files
	cache           *cache.Cache
	cacheBytesMax   int64
	evictedBytesMax int64
	threads         int
	batches         chan struct{} // one value for each workspace in use
	sizes           sampleSizes
	cachedBytes     atomic.Int64 // see TakeCached
	recentHits      atomic.Uint64
	reuses          atomic.Uint64
	summaryReads    atomic.Uint64
}

// Options configure a Reader.
type Options struct {
	CacheBytesMax int64
	// EvictedBytesMax bounds the evicted series that a selector reads together with active ones, and so through the
	// cache.
	EvictedBytesMax int64
	Threads         int // of one query
}

// New returns a reader.
func New(files Files, o Options) *Reader {
	return &Reader{
		files: files, cache: cache.New(o.CacheBytesMax), cacheBytesMax: o.CacheBytesMax,
		evictedBytesMax: o.EvictedBytesMax, threads: o.Threads,
		batches: make(chan struct{}, workspacesMax(o.CacheBytesMax, o.Threads)),
	}
}

// CacheUse returns the hits and misses of the cache, and its size.
func (s *Reader) CacheUse() (hits, misses uint64, bytes int64) {
	stats := s.cache.Stats()
	return stats.Hits + s.recentHits.Load(), stats.Misses, stats.Bytes
}

// Reuses returns how often the read of a selector in a shard has reused an earlier result.
func (s *Reader) Reuses() uint64 { return s.reuses.Load() }

// SummaryReads returns how often the read of a shard has used summaries of chunks.
func (s *Reader) SummaryReads() uint64 { return s.summaryReads.Load() }

// TakeCached reports whether at least bytesMin were added to the cache since it last returned true.
func (s *Reader) TakeCached(bytesMin int64) bool {
	bytes := s.cachedBytes.Load()
	return bytes >= bytesMin && s.cachedBytes.CompareAndSwap(bytes, 0)
}

// ClearCache empties the cache.
func (s *Reader) ClearCache() { s.cache.Clear() }

// ErrRewritten is returned by a query during which rows were removed.
var ErrRewritten = fault.New(fault.Unavailable, "shard_rewritten",
	"stored samples were rewritten meanwhile; try again").
	WithRetryAfter(time.Second)

// Attempt says how to read.
type Attempt struct {
	PerFile bool // read each file separately, to identify one that makes DuckDB fail
	Hold    bool // block row removals during the read
}

// Partials executes an aggregate query on shards, which must be sorted. It returns ErrRewritten if rows were removed in
// the meantime.
func (s *Reader) Partials(
	ctx context.Context, shards []Shard, q aggregate.Query, how Attempt,
) (aggregate.Table, error) {
	all, release := watch(shards, how.Hold)
	defer release()
	series := outbound.NewMemoryScope(q.MemoryBudget())
	defer series.Release()
	sources, err := s.sources(ctx, all, q.WithMemoryBudget(series), memtable.Needs{OnlyFolds: true})
	if err != nil {
		return aggregate.Table{}, err
	}
	c := &collector{reader: s, query: q, shards: len(shards), builder: aggregate.NewBuilder(q)}
	c.builder.Expect(seriesIn(sources))
	step := len(sources)
	if how.PerFile {
		step = 1
	}
	for group := range slices.Chunk(sources, max(1, step)) {
		if err := c.collect(ctx, group); err != nil {
			return aggregate.Table{}, err
		}
	}
	if err := eachBatch(ctx, sources, func(batch []source) error { return c.collect(ctx, batch) }); err != nil {
		return aggregate.Table{}, err
	}
	return c.builder.Table(), all.unchanged()
}
