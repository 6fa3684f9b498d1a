package health

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// Failures tracks the shards whose last flush or compaction failed. It is safe for concurrent use.
type Failures struct {
	mu struct {
		sync.Mutex
		errs map[shard.ID]error
	}
}

// note records how work on a shard ended. Work that ended with its context says nothing.
func (f *Failures) note(ctx context.Context, id shard.ID, err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	switch {
	case err == nil:
		delete(f.mu.errs, id)
	case ctx.Err() == nil:
		if f.mu.errs == nil {
			f.mu.errs = map[shard.ID]error{}
		}
		f.mu.errs[id] = err
	}
}

func (f *Failures) exist() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return len(f.mu.errs) > 0
}

// forgetFullDisk forgets a shard's failure if a full disk caused it.
func (f *Failures) forgetFullDisk(id shard.ID) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if err := f.mu.errs[id]; err != nil && fault.KindOf(err) == fault.DiskFull {
		delete(f.mu.errs, id)
	}
}

// Describe returns the shards with the error of the first, or "" if there are none. It forgets shards that this node no
// longer has, because they are never flushed or compacted again.
func (f *Failures) Describe(replicas outbound.ReplicaStatus) string {
	f.mu.Lock()
	defer f.mu.Unlock()
	maps.DeleteFunc(f.mu.errs, func(id shard.ID, _ error) bool {
		_, here := replicas.Shard(id)
		return !here
	})
	if len(f.mu.errs) == 0 {
		return ""
	}
	ids := make([]uint32, 0, len(f.mu.errs))
	for id := range f.mu.errs {
		ids = append(ids, uint32(id))
	}
	slices.Sort(ids)
	return fmt.Sprintf("%s: %v", shardList(ids), f.mu.errs[shard.ID(ids[0])])
}

type flusher struct {
	outbound.ShardKeeper
	failures *Failures
}

// Flusher returns next with its failures noted.
func (f *Failures) Flusher(next outbound.ShardKeeper) outbound.ShardKeeper { return flusher{next, f} }

// Flush implements outbound.ShardKeeper.
func (f flusher) Flush(ctx context.Context, id shard.ID) (uint64, error) {
	durable, err := f.ShardKeeper.Flush(ctx, id)
	f.failures.note(ctx, id, err)
	return durable, err
}

type compactor struct {
	outbound.ShardKeeper
	failures *Failures
}

// Compactor wraps next and records its failed compactions.
func (f *Failures) Compactor(next outbound.ShardKeeper) outbound.ShardKeeper {
	return compactor{next, f}
}

// NeedsCompaction implements outbound.ShardKeeper. A compaction that lacked space may not be needed any more, and then
// no later one would clear its failure. Other failures, such as a file that cannot be read, stay.
func (m compactor) NeedsCompaction(id shard.ID) bool {
	needed := m.ShardKeeper.NeedsCompaction(id)
	if !needed {
		m.failures.forgetFullDisk(id)
	}
	return needed
}

// Compact implements outbound.ShardKeeper.
func (m compactor) Compact(ctx context.Context, id shard.ID, all bool) (bool, error) {
	more, err := m.ShardKeeper.Compact(ctx, id, all)
	m.failures.note(ctx, id, err)
	return more, err
}
