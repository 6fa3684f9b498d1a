package duckdb

import (
	"context"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/engine"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/shardfile"
)

// DuckDB keeps the descriptor of every column segment that it has written or read until the file is detached. They take
// about 20 MiB for each GB, and its memory limit does not count them.
const (
	// reattachBytesMin is the change of size after which a file is attached again. Smaller files never are.
	reattachBytesMin = 32 << 20
	// reattachInterval is the time after which a file is attached again although it has not grown. Reads load
	// descriptors too, and so do writes that reuse the blocks of expired days.
	reattachInterval = time.Minute
	// drainWait bounds how long new statements are held up while the running ones finish.
	drainWait = 100 * time.Millisecond
	// reclaimWait bounds how long Reclaim goes on attaching files again. Its next call does the others.
	reclaimWait = time.Second
)

// attachment describes when a file was last attached again to release its descriptors. It is zero before that.
type attachment struct {
	usedBytes int64 // of the file, after the last success
	triedAt   int64 // microseconds since 1970
}

// wantsReattach reports whether DuckDB may hold enough descriptors of the file of r to be worth loading some of them
// again. The caller holds the flush lock.
func (s *Store) wantsReattach(r *replica) bool {
	if r.retired || r.needsReopening() || r.corruption.Load() != nil {
		return false
	}
	used := r.space.Load().Used()
	// A file shrinks by a seal, which has read all that it removes.
	hasChanged := max(used-r.attachment.usedBytes, r.attachment.usedBytes-used) >= s.options.reattachFrom
	isOld := s.options.now()-r.attachment.triedAt >= reattachInterval.Microseconds()
	return hasChanged || (isOld && used >= s.options.reattachFrom)
}

// releaseDescriptors detaches the file of r and attaches it again, if that is due. Unlike after reopen, the content is
// the same, so readers only wait between two statements: none is retried, and no digest loses its pin. If a statement
// keeps the file busy, a later call tries again. The caller holds the flush lock.
func (s *Store) releaseDescriptors(ctx context.Context, r *replica) {
	if !s.wantsReattach(r) {
		return
	}
	r.attachment.triedAt = s.options.now()
	err := s.with(ctx, forFlushes, func(ctx context.Context, c *engine.Conn) error {
		if !r.drain(ctx) {
			return nil
		}
		defer r.file.Unlock()
		defer r.measuring.Unlock()
		return s.reattach(context.WithoutCancel(ctx), c, r)
	}, r)
	if err != nil {
		// Nothing was written, so the caller has not failed. If this fails too, the next user of the file reports it.
		s.checkCorrupt(r, s.reopen(ctx, r))
	}
}

// drain locks r.file and r.measuring if the running statements finish within drainWait, and reports whether it did. New
// statements on the file wait meanwhile, since overlapping ones might never leave it idle.
func (r *replica) drain(ctx context.Context) bool {
	r.gate.Lock()
	defer r.gate.Unlock()
	wait, cancel := context.WithTimeout(ctx, drainWait)
	defer cancel()
	return tryUntil(wait, func() bool {
		if !r.file.TryLock() {
			return false
		}
		if !r.measuring.TryLock() {
			r.file.Unlock()
			return false
		}
		return true
	})
}

// passGate waits until no call of drain is running.
func (r *replica) passGate() {
	r.gate.RLock()
	defer r.gate.RUnlock()
}

// reattach detaches the file of r and attaches it again. After an error r is invalid. The caller has drained r.
func (s *Store) reattach(ctx context.Context, c *engine.Conn, r *replica) error {
	err := shardfile.Detach(ctx, c, r.catalog)
	if err == nil {
		_, err = s.attachFile(ctx, c, r)
	}
	if err != nil {
		r.invalid.Store(true)
		return err
	}
	r.attachment.usedBytes = r.space.Load().Used()
	return nil
}

// releaseIdleDescriptors is releaseDescriptors for all shards that are not being written.
func (s *Store) releaseIdleDescriptors(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, reclaimWait)
	defer cancel()
	for _, r := range s.open() {
		if ctx.Err() == nil && r.flush.TryLock() {
			s.releaseDescriptors(ctx, r)
			r.flush.Unlock()
		}
	}
}
