package head

import (
	"context"
	"fmt"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/datadir/lockedfs"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/plan"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/session"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/shardfile"
)

// swapWait bounds the wait for statements on the old file before it is replaced. Only an erasure holds up new
// statements meanwhile.
const swapWait = 10 * time.Second

// Rewrite copies the file to the next generation, compacting runs as it goes, and attaches the copy under the same
// SQL name. A crash leaves the old file valid before the pointer is replaced and the
// new one afterwards; both have the same content. If statements on the old file do not finish in time, the old file is
// kept, and its Space is Busy.
func (w Writer) Rewrite(ctx context.Context, l session.Lease, step plan.Step) error {
	w.rewrittenAt.Store(time.Now().UnixNano())
	next, err := w.dir.NextGeneration()
	if err != nil {
		return fmt.Errorf("rewrite: %w", err)
	}
	err = w.newFile(ctx, l, next, func(catalog string) error {
		return shardfile.Copy(ctx, l.Conn, w.catalog, catalog, step.Compactions)
	})
	if err != nil {
		return fmt.Errorf("rewrite: %w", err)
	}
	if !w.lockForSwap(ctx, step.IsErasure) {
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

// lockForSwap begins a removal and locks statements within swapWait, or does neither. If isUrgent, new readers wait
// meanwhile, since overlapping ones might never leave the file idle.
func (w Writer) lockForSwap(ctx context.Context, isUrgent bool) bool {
	wait, cancel := context.WithTimeout(ctx, swapWait)
	defer cancel()
	if !isUrgent {
		return TryUntil(wait, func() bool { return w.guard.tryBegin(w.statements.TryLock) })
	}
	if !w.guard.begin(wait) { // Before the gate closes: a reader that holds the guard has to pass it.
		return false
	}
	w.gate.Lock()
	defer w.gate.Unlock()
	isLocked := TryUntil(wait, w.statements.TryLock)
	if !isLocked {
		w.guard.end()
	}
	return isLocked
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
