package head

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/failure"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/read"
	"github.com/raftmetrics/raftmetrics/ports/progress"
)

// readGuard lets readers of a shard file detect commits that remove rows: compactions, deletions, replaced samples and
// expired days. Commits that only add rows need no guard, since readers ignore generations after their view.
//
// A reader calls current, takes its memtable view and the list of runs, and runs its statements. If unchanged then
// returns false, the statements may have seen two states of the file, and the reader retries with a new view. After a
// few attempts it calls hold, which delays such commits until it is done; it holds several shards in ascending order.
// Readers therefore wait only for a commit, and commits wait only for readers that called hold. A reader that runs no
// statement need not wait at all; see File.Committing.
type readGuard struct {
	commits  sync.RWMutex  // locked while a commit removes rows
	sequence atomic.Uint64 // odd while a commit removes rows
	changes  atomic.Uint64 // commits that may have removed samples (compaction does not); for the cache
	indexes  atomic.Uint64 // commits that removed only rows of ended series
	readers  progress.Meter
}

// current returns the sequence number for unchanged. It waits for a running commit.
func (w *readGuard) current() uint64 {
	w.commits.RLock()
	defer w.commits.RUnlock()
	return w.sequence.Load()
}

// unchanged reports whether no row was removed since current returned then.
func (w *readGuard) unchanged(then uint64) bool { return w.sequence.Load() == then }

// hold delays commits that remove rows until release is called.
func (w *readGuard) hold() (release func()) {
	w.commits.RLock()
	return w.commits.RUnlock
}

// remove is rearrange for a commit that removes samples, too.
func (w *readGuard) remove(ctx context.Context, commit func() error) error {
	return w.rearrange(ctx, func() error {
		w.changes.Add(1)
		return commit()
	})
}

// rearrange runs commit, which removes rows and updates what readers must see changed at the same moment. It waits for
// readers that called hold, but only until ctx is canceled: the caller has a connection, and after a fatal error of
// DuckDB such a reader waits until all connections are released.
func (w *readGuard) rearrange(ctx context.Context, commit func() error) error {
	if !w.begin(ctx) {
		return context.Cause(ctx)
	}
	defer w.end()
	return commit()
}

// reindex is rearrange for a commit that removes only rows of ended series, on which queries depend, but no digest.
func (w *readGuard) reindex(ctx context.Context, commit func() error) error {
	if !w.lock(ctx) {
		return context.Cause(ctx)
	}
	w.indexes.Add(1)
	w.commits.Unlock() // Later views have these series in the catalog.
	return commit()
}

// begin acquires the guard unless ctx is canceled first, and reports whether it did. The caller must then call end.
func (w *readGuard) begin(ctx context.Context) bool {
	if !w.lock(ctx) {
		return false
	}
	w.sequence.Add(1)
	return true
}

// lock locks commits unless ctx is canceled first. The wait makes progress while the readers of the file do.
func (w *readGuard) lock(ctx context.Context) bool {
	defer progress.Follow(ctx, &w.readers)()
	return TryUntil(ctx, w.commits.TryLock)
}

// tryBegin acquires both the guard and lock without waiting, or neither, and reports whether it succeeded. The caller
// may then remove rows, and must call end.
func (w *readGuard) tryBegin(lock func() bool) bool {
	if !w.commits.TryLock() {
		return false
	}
	if !lock() {
		w.commits.Unlock()
		return false
	}
	w.sequence.Add(1)
	return true
}

// end ends a removal.
func (w *readGuard) end() {
	w.sequence.Add(1)
	w.commits.Unlock()
}

// tryInterval is the time between two tries of TryUntil.
const tryInterval = 5 * time.Millisecond

// TryUntil calls try until it succeeds or ctx is canceled, and reports whether it did.
func TryUntil(ctx context.Context, try func() bool) bool {
	if try() {
		return true
	}
	next := time.NewTicker(tryInterval)
	defer next.Stop()
	for {
		select {
		case <-next.C:
			if try() {
				return true
			}
		case <-ctx.Done():
			return false
		}
	}
}

// bump makes running reads retry after a change that was made under another lock.
func (w *readGuard) bump() { w.sequence.Add(2) }

// Watch implements read.Shard.
func (f *File) Watch(hold bool) (now read.Rows, release func()) {
	release = func() {}
	if hold {
		release = f.guard.hold()
		now.Removals = f.guard.sequence.Load()
	} else {
		now.Removals = f.guard.current()
	}
	now.Changes = f.guard.changes.Load()
	now.Indexes = f.guard.indexes.Load()
	return now, release
}

// Unchanged implements read.Shard.
func (f *File) Unchanged(then read.Rows) bool {
	return f.guard.unchanged(then.Removals) && f.guard.indexes.Load() == then.Indexes
}

// Committing is Watch for a reader that will not wait, and reports whether a commit is removing rows. If so, the reader
// must run no statement, and checks UnchangedSinceCommitting.
func (f *File) Committing() (now read.Rows, isCommitting bool) {
	now.Removals = f.guard.sequence.Load()
	now.Changes = f.guard.changes.Load()
	now.Indexes = f.guard.indexes.Load()
	return now, now.Removals%2 == 1
}

// UnchangedSinceCommitting is Unchanged, except that the commit which was running may have ended.
func (f *File) UnchangedSinceCommitting(then read.Rows) bool {
	now, _ := f.Committing()
	return now.Removals <= then.Removals+1 && now.Changes == then.Changes && now.Indexes == then.Indexes
}

// ReadUnchanged calls attempt until no rows were removed from the file meanwhile. The last one delays such commits.
func (f *File) ReadUnchanged(attempt func() error) error {
	for range failure.AttemptsMax {
		then := f.guard.current()
		err := attempt()
		if err == nil && f.guard.unchanged(then) {
			return nil
		}
		if err != nil && !errors.Is(err, failure.ErrReplaced) {
			return err
		}
	}
	release := f.guard.hold()
	defer release()
	return attempt()
}

// HasLostRows is the opposite of Unchanged for a reader that does not depend on the index of ended series.
func (f *File) HasLostRows(since read.Rows) bool { return !f.guard.unchanged(since.Removals) }

// Changes returns how often the file may have lost samples.
func (f *File) Changes() uint64 { return f.guard.changes.Load() }
