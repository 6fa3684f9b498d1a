package duckdb

import (
	"sync"
	"sync/atomic"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/cache"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/failure"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/head"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/read"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/shardfile"
	"github.com/raftmetrics/raftmetrics/adapters/storage/memtable"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// replica is one open shard: its memtable, its head and its sealed files.
type replica struct {
	id     shard.ID
	owner  uint64 // see Owner
	table  *memtable.Table
	head   *head.File
	sealed *sealedSet

	cutoffs     atomic.Pointer[shardfile.Cutoffs] // see recordCutoffs
	expired     atomic.Pointer[shardfile.Cutoffs] // those up to which days were dropped from the head
	pagesStored atomic.Uint64                     // see PagesStored
	recent      atomic.Pointer[cache.Recent]      // see loadRecent
	warming     warming                           // see warmRecent

	maintaining sync.Mutex   // held during a step of maintenance or a measurement
	snapshots   sync.Mutex   // held while a snapshot is made
	digests     atomic.Int64 // number of digests being computed
	pinnedAt    atomic.Int64 // time of the last PinContent, in ns since 1970
	sums        windowSums

	wasErasureBlocked   atomic.Bool // by statements, since the last RequestErasure or EraseDeleted
	hasUnerasedSnapshot atomic.Bool // a snapshot that may still be kept has deleted samples

	removedSinceCut atomic.Bool // samples were deleted or have expired
	wasDiskFull     atomic.Bool // see plan.Disk
	accounted       struct {    // this shard's contribution to the store's totals
		sync.Mutex
		memtable.Usage
		over bool // the replica was closed or replaced
	}
	mu struct {
		sync.Mutex
		cut *outbound.AppliedState // the newest cut that is not durable yet, or nil
	}
}

func (s *Store) newReplica(id shard.ID) *replica {
	file := head.New(s.heads, id, s.folder(id))
	sealed := &sealedSet{head: file, sessions: s.sessions, pins: &s.pins, closing: s.closing}
	sealed.scrub = scrub{now: s.options.now, period: s.options.ScrubPeriod, began: s.options.now()}
	return &replica{id: id, owner: s.serial.Add(1), head: file, sealed: sealed}
}

// ID implements read.Shard.
func (r *replica) ID() shard.ID { return r.id }

// Owner implements read.Shard.
func (r *replica) Owner() uint64 { return r.owner }

// Memtable implements read.Shard.
func (r *replica) Memtable() *memtable.Table { return r.table }

// Catalog implements read.Shard.
func (r *replica) Catalog() string { return r.head.Catalog() }

// Extent implements read.Shard.
func (r *replica) Extent() *shardfile.Extent { return r.head.Extent() }

// Watch implements read.Shard.
func (r *replica) Watch(hold bool) (now read.Rows, release func()) { return r.head.Watch(hold) }

// Unchanged implements read.Shard.
func (r *replica) Unchanged(then read.Rows) bool { return r.head.Unchanged(then) }

// usable returns an open shard that is not known to be corrupt.
func (s *Store) usable(id shard.ID) (*replica, error) {
	r, err := s.replica(id)
	if err != nil {
		return nil, err
	}
	if damage := r.head.Corruption(); damage != nil {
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
		if r != nil && r.head.Corruption() == nil {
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
	return nil, failure.ShardClosed(id)
}

// table returns the memtable of an open shard.
func (s *Store) table(id shard.ID) (*memtable.Table, error) {
	r, err := s.replica(id)
	if err != nil {
		return nil, err
	}
	return r.table, nil
}

// reportCorrupt calls Options.OnCorrupt if file is the head of an open shard.
func (s *Store) reportCorrupt(file *head.File, cause error) {
	if r, err := s.replica(file.ID()); err == nil && r.head == file {
		s.options.OnCorrupt(r.id, cause)
	}
}
