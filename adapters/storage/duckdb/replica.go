package duckdb

import (
	"context"
	"sync"
	"sync/atomic"

	"github.com/raftmetrics/raftmetrics/adapters/storage/catalog"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/cache"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/plan"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/read"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/shardfile"
	"github.com/raftmetrics/raftmetrics/adapters/storage/memtable"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// replica is one open shard.
type replica struct {
	id          shard.ID
	owner       uint64       // see Owner
	generation  uint64       // of the file
	catalog     string       // name of the attached file in SQL
	format      atomic.Int64 // of the file, a shardfile.Format
	table       *memtable.Table
	retention   atomic.Pointer[string]          // the cut-offs in the file, encoded
	series      atomic.Pointer[catalog.List]    // the series in the file
	pagesStored atomic.Uint64                   // see PagesStored
	runs        atomic.Pointer[[]shardfile.Run] // see runList; immutable, replaced by open, flush and compaction
	recent      atomic.Pointer[cache.Recent]    // see loadRecent
	warming     warming                         // see warmRecent
	rewriteFrom int64                           // Options.rewriteFrom
	space       atomic.Pointer[plan.Space]      // used by the file, as of the newest checkpoint
	measuring   *sync.RWMutex                   // Store.measuring
	rewrittenAt atomic.Int64                    // time of the last rewrite of the file, in ns since 1970
	guard       readGuard                       // lets readers detect removed rows
	extents     atomic.Pointer[cachedExtent]

	ended      context.Context //nolint:containedctx // canceled when the replica is closed or replaced, to stop its statements
	end        context.CancelCauseFunc
	corruption atomic.Pointer[fault.Error] // the file is corrupt: nothing is read or flushed; nil otherwise
	snapshots  sync.Mutex                  // held while a snapshot is made
	receiving  atomic.Bool                 // a snapshot is being received
	digests    atomic.Int64                // number of digests being computed
	pinnedAt   atomic.Int64                // time of the last PinContent, in ns since 1970

	invalid  atomic.Bool            // no statement may use the file until it is reopened
	unsynced atomic.Bool            // a write has failed: the disk may differ from the page cache; see attachRestored
	damage   atomic.Pointer[damage] // nil unless the file has bad blocks
	reported atomic.Bool            // Options.OnCorrupt was called

	sealing         sync.Mutex    // held during a step of compaction
	sealConflicts   int           // consecutive seals whose inputs have changed; guarded by sealing
	openings        atomic.Uint64 // counts how often the head was attached again, maybe with other content
	untidy          atomic.Bool   // the manifest has changed, or sealed files may be unused; see tidy
	rewriteFailedAt atomic.Int64  // when a step on a sealed file last failed, in ns since 1970
	badFiles        badFiles
	reviews         reviews
	scrub           scrub
	sums            windowSums

	removedSinceCut atomic.Bool  // samples were deleted or have expired
	punched         atomic.Int64 // the free bytes of the head when they last became holes
	released        atomic.Bool  // the file system has got back the space of all removed rows

	gate sync.RWMutex // locked to hold up new statements for a moment; see drain
	// file is read-locked by statements that read the file, and locked to detach or replace it.
	file     sync.RWMutex
	detached bool // the file is permanently detached; guarded by file

	accounted struct { // this shard's contribution to the store's totals
		sync.Mutex
		memtable.Usage
		over bool // the replica was closed or replaced
	}
	flush           sync.Mutex                        // held during a flush or compaction, and while the replica is replaced
	retired         bool                              // the replica was closed or replaced; guarded by flush
	lastWriteFailed bool                              // guarded by flush
	attachment      attachment                        // guarded by flush
	expired         atomic.Pointer[shardfile.Cutoffs] // by metric: the cut-off up to which days were dropped; guarded by flush
	mu              struct {
		sync.Mutex
		cut     *outbound.AppliedState // the newest cut that is not durable yet, or nil
		durable uint64
	}
}

func (s *Store) newReplica(id shard.ID) *replica {
	r := &replica{id: id, owner: s.serial.Add(1), rewriteFrom: s.options.rewriteFrom, measuring: &s.measuring}
	r.scrub.began = s.options.now()
	r.ended, r.end = context.WithCancelCause(context.Background())
	return r
}

func (r *replica) setGeneration(generation uint64) {
	r.generation, r.catalog = generation, catalogName(r.id, generation)
}

// ID implements read.Shard.
func (r *replica) ID() shard.ID { return r.id }

// Owner implements read.Shard.
func (r *replica) Owner() uint64 { return r.owner }

// Memtable implements read.Shard.
func (r *replica) Memtable() *memtable.Table { return r.table }

// Catalog implements read.Shard.
func (r *replica) Catalog() string { return r.catalog }

func (r *replica) fileFormat() shardfile.Format { return shardfile.Format(r.format.Load()) }

// Watch implements read.Shard.
func (r *replica) Watch(hold bool) (now read.Rows, release func()) {
	release = func() {}
	if hold {
		release = r.guard.hold()
		now.Removals = r.guard.sequence.Load()
	} else {
		now.Removals = r.guard.current()
	}
	now.Changes = r.guard.changes.Load()
	now.Indexes = r.guard.indexes.Load()
	return now, release
}

// Unchanged implements read.Shard.
func (r *replica) Unchanged(then read.Rows) bool {
	return r.guard.unchanged(then.Removals) && r.guard.indexes.Load() == then.Indexes
}

// usable returns an open shard that is not known to be corrupt.
func (s *Store) usable(id shard.ID) (*replica, error) {
	r, err := s.replica(id)
	if err != nil {
		return nil, err
	}
	if damage := r.corruption.Load(); damage != nil {
		return nil, damage
	}
	return r, nil
}

// open returns the open shards that are not known to be corrupt.
func (s *Store) open() []*replica {
	s.mu.RLock()
	defer s.mu.RUnlock()
	var all []*replica
	for _, r := range s.mu.shards {
		if r != nil && r.corruption.Load() == nil {
			all = append(all, r)
		}
	}
	return all
}

// replica returns an open shard.
func (s *Store) replica(id shard.ID) (*replica, error) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	if r := s.mu.shards[id]; r != nil {
		return r, nil
	}
	return nil, errClosedShard(id)
}

// table returns the memtable of an open shard.
func (s *Store) table(id shard.ID) (*memtable.Table, error) {
	r, err := s.replica(id)
	if err != nil {
		return nil, err
	}
	return r.table, nil
}

func errClosedShard(id shard.ID) error {
	return fault.Newf(fault.Unavailable, "shard_closed", "shard %d is not open on this node", id)
}

// runList returns the runs of the file as of the newest flush or compaction, unordered.
func (r *replica) runList() []shardfile.Run {
	if runs := r.runs.Load(); runs != nil {
		return *runs
	}
	return nil
}

// headRuns returns those of runList that are in the head.
func (r *replica) headRuns() []shardfile.Run { return shardfile.HeadRuns(r.runList()) }

// Extent implements read.Shard. It is computed once per list of runs.
func (r *replica) Extent() *shardfile.Extent {
	runs := r.runs.Load()
	if runs == nil {
		return shardfile.NewExtent(nil)
	}
	if known := r.extents.Load(); known != nil && known.runs == runs {
		return known.extent
	}
	e := shardfile.NewExtent(*runs)
	r.extents.Store(&cachedExtent{runs: runs, extent: e})
	return e
}

// cachedExtent is the extent computed for a list of runs.
type cachedExtent struct {
	runs   *[]shardfile.Run
	extent *shardfile.Extent
}
