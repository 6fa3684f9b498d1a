package duckdb

import (
	"context"
	"errors"
	"fmt"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/engine"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/folder"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/shardfile"
)

// reopen recovers from any failed read, write or fsync: it discards what DuckDB holds of the file of r, and attaches it
// as of its last complete checkpoint. The memtable still has everything after that. It does nothing if nothing has
// failed. After an error the file must not be written, but may be readable. The caller holds the flush lock.
func (s *Store) reopen(ctx context.Context, r *replica) error {
	if damage := r.corruption.Load(); damage != nil {
		return damage
	}
	if !r.needsReopening() {
		return nil
	}
	return s.with(ctx, forFlushes, func(ctx context.Context, c *engine.Conn) error {
		r.invalid.Store(true) // No further statement starts.
		wait, cancel := context.WithTimeout(ctx, swapWait)
		defer cancel()
		if !tryUntil(wait, r.file.TryLock) {
			return errReplaced
		}
		defer r.file.Unlock()
		ctx = context.WithoutCancel(ctx)
		if err := r.detach(ctx, c); err != nil {
			return err
		}
		if r.unsynced.Load() {
			return s.attachRestored(ctx, c, r)
		}
		return s.attachAgain(ctx, c, r)
	}, r)
}

// detach detaches the head of r, so that it can be attached again; see Store.measuring.
func (r *replica) detach(ctx context.Context, c *engine.Conn) error {
	r.measuring.Lock()
	defer r.measuring.Unlock()
	return shardfile.Detach(ctx, c, r.catalog)
}

func (r *replica) needsReopening() bool { return r.invalid.Load() || r.unsynced.Load() }

// reopenForRead makes the file of r readable. It polls for the flush lock, since a write may wait for this reader.
func (s *Store) reopenForRead(ctx context.Context, r *replica) (err error) {
	wait, cancel := context.WithTimeout(ctx, swapWait)
	defer cancel()
	tryUntil(wait, func() bool {
		if !r.invalid.Load() {
			return true
		}
		if !r.flush.TryLock() {
			return false
		}
		defer r.flush.Unlock()
		if !r.retired && r.invalid.Load() {
			err = s.reopen(ctx, r)
		}
		return true
	})
	if err == nil || !r.invalid.Load() {
		return nil
	}
	s.checkCorrupt(r, err)
	return unreadable(r.id, err)
}

// attachRestored is attachAgain after a failed write. What that write left in the page cache may never reach the disk,
// even if a later fsync succeeds, so all of it that is still needed is written again. If that fails, r stays unsynced.
func (s *Store) attachRestored(ctx context.Context, c *engine.Conn, r *replica) error {
	f := s.folder(r.id)
	r.guard.changes.Add(1) // The cache may hold data of a commit that is lost.
	restored := f.Restore(r.generation)
	if restored != nil && !errors.Is(restored, folder.ErrUnsynced) {
		return restored
	}
	if err := errors.Join(s.attachAgain(ctx, c, r), restored); err != nil {
		return err
	}
	// DuckDB writes full row groups before the commit.
	if err := f.ReleaseEnd(r.generation, r.space.Load().Bytes); err != nil {
		return err
	}
	if err := f.Activate(r.generation); err != nil {
		return err
	}
	if err := f.RemoveOthers(r.generation); err != nil {
		return err
	}
	r.unsynced.Store(false)
	if r.fileFormat() >= shardfile.FormatSealed { // The failed write may have been the commit of a seal.
		r.untidy.Store(true)
	}
	return nil
}

// attachAgain attaches the file of an open shard, and lets readers use it once its runs are published. The caller holds
// the file's lock.
func (s *Store) attachAgain(ctx context.Context, c *engine.Conn, r *replica) error {
	format, err := s.attachFile(ctx, c, r)
	if err != nil {
		return err
	}
	state, err := shardfile.ReadState(ctx, c, r.catalog)
	if err != nil {
		return err
	}
	if _, _, durable := r.takeCut(); state.Index < durable {
		return corrupt(r.id,
			fmt.Errorf("the file is at %d, and %d was durable: %w", state.Index, durable, shardfile.ErrContent))
	}
	if err := r.loadRuns(ctx, c); err != nil {
		return err
	}
	r.format.Store(int64(format))
	r.guard.bump()
	r.openings.Add(1)
	r.invalid.Store(false)
	return nil
}
