package snapshot

import (
	"io"
	"slices"
	"sync"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

const (
	// KeptPerShardMax bounds the retained snapshots per shard.
	KeptPerShardMax = 2
	// IdleTimeout is how long a snapshot is retained without readers.
	IdleTimeout = 10 * time.Minute
)

// Source is the data of a snapshot.
type Source struct {
	// Open returns the data from the beginning, with those of its sealed files. It may be called concurrently.
	Open func(sealed []shard.SealedFile) (io.ReadCloser, error)
	// Remove deletes the data. It is called once, when all readers are closed.
	Remove func()
}

// Registry is the set of snapshots that a store retains for other nodes. It is safe for concurrent use.
type Registry struct {
	idleTimeout time.Duration
	mu          struct {
		sync.Mutex
		closed bool
		shards map[shard.ID][]*entry // oldest first
	}
}

// entry is one snapshot. Its fields are guarded by the registry's mutex.
type entry struct {
	set      *Registry
	manifest Manifest
	state    outbound.AppliedState
	samples  int64
	source   Source
	readers  int
	uses     int  // counts uses, so that the timer can detect a later one
	released bool // no longer in the set; the last reader removes the data
	timer    *time.Timer
}

// NewRegistry returns an empty registry.
func NewRegistry() *Registry {
	k := &Registry{idleTimeout: IdleTimeout}
	k.mu.shards = map[shard.ID][]*entry{}
	return k
}

var errTooMany = fault.New(fault.Exhausted, "snapshots_kept", "the shard's snapshots are all being read; try again").
	WithRetryAfter(time.Second)

// EnsureCapacity makes sure that one more snapshot of the shard can be added, releasing the oldest one without readers
// if necessary. It returns Exhausted if all have readers. Snapshots of one shard must be made one at a time.
func (k *Registry) EnsureCapacity(id shard.ID) error {
	k.mu.Lock()
	defer k.mu.Unlock()
	list := k.mu.shards[id]
	if len(list) < KeptPerShardMax {
		return nil
	}
	i := slices.IndexFunc(list, func(s *entry) bool { return s.readers == 0 })
	if i < 0 {
		return errTooMany
	}
	k.releaseLocked(list[i])
	return nil
}

// Add adds a snapshot with the given number of samples, and returns its description. It is retained until it is
// released or has had no readers for IdleTimeout.
func (k *Registry) Add(m Manifest, state outbound.AppliedState, samples int64, source Source) outbound.ShardSnapshot {
	k.mu.Lock()
	defer k.mu.Unlock()
	made := m.with(state, samples)
	if k.mu.closed {
		source.Remove()
		return made
	}
	s := &entry{set: k, manifest: m, state: state, samples: samples, source: source}
	k.mu.shards[m.Shard] = append(k.mu.shards[m.Shard], s)
	k.startIdleTimerLocked(s)
	return made
}

// At returns the snapshot of the shard at exactly this index, and restarts its idle timer.
func (k *Registry) At(id shard.ID, index uint64) (outbound.ShardSnapshot, bool) {
	k.mu.Lock()
	defer k.mu.Unlock()
	for _, s := range k.mu.shards[id] {
		if s.manifest.Index == index {
			s.uses++
			if s.readers == 0 {
				k.startIdleTimerLocked(s)
			}
			return s.manifest.with(s.state, s.samples), true
		}
	}
	return outbound.ShardSnapshot{}, false
}

var errGone = fault.New(fault.NotFound, "snapshot_gone",
	"the snapshot is no longer available; another one will be offered")

// Open returns the data of the snapshot with this manifest, or NotFound if it is not kept. The manifest may omit
// sealed files, and the data then does too.
func (k *Registry) Open(id shard.ID, manifest []byte) (outbound.SnapshotData, error) {
	m, err := Decode(manifest)
	if err != nil {
		return outbound.SnapshotData{}, err
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	i := slices.IndexFunc(k.mu.shards[id], func(s *entry) bool { return s.manifest.includes(m) })
	if i < 0 {
		return outbound.SnapshotData{}, errGone
	}
	s := k.mu.shards[id][i]
	data, err := s.source.Open(m.Sealed())
	if err != nil {
		return outbound.SnapshotData{}, err
	}
	s.readers++
	s.uses++
	bytes := shard.SealedBytes(m.Sealed()) + m.Bytes
	return outbound.SnapshotData{ReadCloser: &reader{ReadCloser: data, of: s}, Bytes: bytes}, nil
}

// reader is the data of an open snapshot.
type reader struct {
	io.ReadCloser
	of   *entry
	once sync.Once
	err  error
}

// Close closes the data. Later calls do nothing.
func (r *reader) Close() error {
	r.once.Do(func() {
		r.err = r.ReadCloser.Close()
		k := r.of.set
		k.mu.Lock()
		defer k.mu.Unlock()
		r.of.readers--
		switch {
		case r.of.readers > 0:
		case r.of.released:
			r.of.source.Remove()
		default:
			k.startIdleTimerLocked(r.of)
		}
	})
	return r.err
}

// Release releases the snapshot with this manifest, if it is kept.
func (k *Registry) Release(id shard.ID, manifest []byte) {
	m, err := Decode(manifest)
	if err != nil {
		return // no snapshot has it
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	if i := slices.IndexFunc(k.mu.shards[id], func(s *entry) bool { return s.manifest == m }); i >= 0 {
		k.releaseLocked(k.mu.shards[id][i])
	}
}

// ReleaseAll releases all snapshots of the shard.
func (k *Registry) ReleaseAll(id shard.ID) {
	k.mu.Lock()
	defer k.mu.Unlock()
	for _, s := range slices.Clone(k.mu.shards[id]) {
		k.releaseLocked(s)
	}
}

// Close releases all snapshots. Snapshots that are added later are released at once.
func (k *Registry) Close() {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.mu.closed = true
	for _, list := range k.mu.shards {
		for _, s := range slices.Clone(list) {
			k.releaseLocked(s)
		}
	}
}

// releaseLocked removes s from the set. Its data is deleted once it has no readers.
func (k *Registry) releaseLocked(s *entry) {
	id := s.manifest.Shard
	k.mu.shards[id] = slices.DeleteFunc(k.mu.shards[id], func(o *entry) bool { return o == s })
	if len(k.mu.shards[id]) == 0 {
		delete(k.mu.shards, id)
	}
	s.released = true
	s.timer.Stop()
	if s.readers == 0 {
		s.source.Remove()
	}
}

// startIdleTimerLocked releases s unless it is opened within idleTimeout.
func (k *Registry) startIdleTimerLocked(s *entry) {
	if s.timer != nil {
		s.timer.Stop()
	}
	uses := s.uses
	s.timer = time.AfterFunc(k.idleTimeout, func() {
		k.mu.Lock()
		defer k.mu.Unlock()
		if !s.released && s.readers == 0 && s.uses == uses {
			k.releaseLocked(s)
		}
	})
}
