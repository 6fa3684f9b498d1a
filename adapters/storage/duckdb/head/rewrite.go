package head

import (
	"context"
	"fmt"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/datadir/lockedfs"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/session"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/shardfile"
)

// swapWait bounds the wait for statements on the old file before it is replaced. New statements are not held up
// meanwhile.
const swapWait = 10 * time.Second

// Rewrite copies the file to the next generation, compacting runs as it goes, and attaches the copy under the same
// SQL name. A crash leaves the old file valid before the pointer is replaced and the
// new one afterwards; both have the same content. If statements on the old file do not finish in time, the old file is
// kept, and its Space is Busy.
func (w Writer) Rewrite(ctx context.Context, l session.Lease, compactions [][]shardfile.Run) error {
	w.rewrittenAt.Store(time.Now().UnixNano())
	next, err := w.dir.NextGeneration()
	if err != nil {
		return fmt.Errorf("rewrite: %w", err)
	}
	err = w.newFile(ctx, l, next, func(catalog string) error {
		return shardfile.Copy(ctx, l.Conn, w.catalog, catalog, compactions)
	})
	if err != nil {
		return fmt.Errorf("rewrite: %w", err)
	}
	wait, cancel := context.WithTimeout(ctx, swapWait)
	defer cancel()
	if !TryUntil(wait, func() bool { return w.guard.tryBegin(w.statements.TryLock) }) {
		kept := w.Space()
		kept.Rewritten = true // Do not retry before the next flush.
		kept.Busy = true
		w.space.Store(&kept)
		return lockedfs.Remove(w.dir.File(next))
	}
	defer w.statements.Unlock()
	defer w.guard.end()
	if err := w.swap(context.WithoutCancel(ctx), l, next); err != nil {
		return fmt.Errorf("rewrite: %w", err)
	}
	return nil
}

// swap makes generation next the file, once it has been attached and has as many samples. Otherwise the file is
// reopened with its old file. The caller holds the file's lock.
func (w Writer) swap(ctx context.Context, l session.Lease, next uint64) error {
	old, runs := w.generation, w.runs.Load()
	w.generation = next
	err := l.Detach(ctx, w.catalog)
	if err == nil {
		err = w.attachAndReload(ctx, l)
	}
	if got, want := shardfile.RowsOf(w.Runs()), shardfile.RowsOf(*runs); got != want {
		err = fmt.Errorf("the copy has %d of %d samples", got, want)
	}
	if err == nil {
		err = w.dir.Activate(next)
	}
	if err != nil {
		w.generation = old
		w.runs.Store(runs)
		w.invalid.Store(true)
		return err
	}
	measured := w.Space()
	measured.Rewritten = true
	measured.Deleted = 0
	w.space.Store(&measured)
	w.released.Store(true)
	w.punched.Store(0)
	return w.dir.RemoveOthers(next)
}
