package head

import (
	"context"
	"errors"
	"fmt"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/failure"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/folder"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/session"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/shardfile"
)

// Reopen recovers from any failed read, write or fsync: it discards what DuckDB holds of the file, and attaches it
// as of its last complete checkpoint. The memtable still has everything after that. It does nothing if nothing has
// failed. After an error the file must not be written, but may be readable.
func (w Writer) Reopen(ctx context.Context) error {
	if damage := w.corruption.Load(); damage != nil {
		return damage
	}
	if !w.NeedsReopening() {
		return nil
	}
	return w.With(ctx, session.Flushes, func(ctx context.Context, l session.Lease) error {
		w.invalid.Store(true) // No further statement starts.
		wait, cancel := context.WithTimeout(ctx, swapWait)
		defer cancel()
		if !TryUntil(wait, w.statements.TryLock) {
			return failure.ErrReplaced
		}
		defer w.statements.Unlock()
		ctx = context.WithoutCancel(ctx)
		if err := l.Detach(ctx, w.catalog); err != nil {
			return err
		}
		if w.unsynced.Load() {
			return w.attachRestored(ctx, l)
		}
		return w.attachAndReload(ctx, l)
	})
}

// Invalidate makes the next user of the file reopen it, because a read has failed or DuckDB was restarted.
func (f *File) Invalidate() { f.invalid.Store(true) }

// NeedsReopening reports whether a read or write has failed since the file was attached.
func (f *File) NeedsReopening() bool { return f.invalid.Load() || f.unsynced.Load() }

// ReopenForRead makes the file readable. It polls for the Writer, since a write may wait for this reader.
func (f *File) ReopenForRead(ctx context.Context) (err error) {
	wait, cancel := context.WithTimeout(ctx, swapWait)
	defer cancel()
	TryUntil(wait, func() bool {
		if !f.invalid.Load() {
			return true
		}
		w, isLocked := f.TryLock()
		if !isLocked {
			return f.ended.Err() != nil
		}
		defer w.Unlock()
		if f.invalid.Load() {
			err = w.Reopen(ctx)
		}
		return true
	})
	if err == nil || !f.invalid.Load() {
		return nil
	}
	f.CheckCorrupt(err)
	return failure.Unreadable(f.id, err)
}

// attachRestored is attachAndReload after a failed write. What that write left in the page cache may never reach the
// disk, even if a later fsync succeeds, so all of it that is still needed is written again. If that fails, the file
// stays unsynced.
func (f *File) attachRestored(ctx context.Context, l session.Lease) error {
	f.guard.changes.Add(1) // The cache may hold data of a commit that is lost.
	restored := f.dir.Restore(f.generation)
	if restored != nil && !errors.Is(restored, folder.ErrUnsynced) {
		return restored
	}
	if err := errors.Join(f.attachAndReload(ctx, l), restored); err != nil {
		return err
	}
	// DuckDB writes full row groups before the commit.
	if err := f.dir.ReleaseEnd(f.generation, f.Space().Bytes); err != nil {
		return err
	}
	if err := f.dir.Activate(f.generation); err != nil {
		return err
	}
	if err := f.dir.RemoveOthers(f.generation); err != nil {
		return err
	}
	f.unsynced.Store(false)
	return nil
}

// attachAndReload attaches the file of an open shard, and lets readers use it once its runs are published. The caller
// holds the file's lock.
func (f *File) attachAndReload(ctx context.Context, l session.Lease) error {
	format, err := f.attachFile(ctx, l)
	if err != nil {
		return err
	}
	state, err := shardfile.ReadState(ctx, l.Conn, f.catalog)
	if err != nil {
		return err
	}
	if durable := f.Durable(); state.Index < durable {
		return failure.Corrupt(f.id,
			fmt.Errorf("the file is at %d, and %d was durable: %w", state.Index, durable, shardfile.ErrContent))
	}
	f.format.Store(int64(format))
	if err := f.loadRuns(ctx, l); err != nil {
		return err
	}
	f.guard.bump()
	f.openings.Add(1)
	f.invalid.Store(false)
	return nil
}
