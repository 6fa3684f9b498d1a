package head

import (
	"context"
	"errors"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/failure"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/session"
)

// Writer is the right to change the files of a shard. There is one at a time: a flush, a step of maintenance, or the
// installation or removal of the shard.
type Writer struct{ *File }

// Lock waits for the Writer, which the caller must Unlock. It fails if the file is retired.
func (f *File) Lock() (Writer, error) {
	f.writing.Lock()
	if f.retired {
		f.writing.Unlock()
		return Writer{}, failure.ShardClosed(f.id)
	}
	return Writer{f}, nil
}

// TryLock is Lock without waiting. It reports whether it has succeeded.
func (f *File) TryLock() (Writer, bool) {
	if !f.writing.TryLock() {
		return Writer{}, false
	}
	if f.retired {
		f.writing.Unlock()
		return Writer{}, false
	}
	return Writer{f}, true
}

// Unlock ends the use of w.
func (w Writer) Unlock() { w.writing.Unlock() }

// Generation returns the number of the file in the shard's directory.
func (w Writer) Generation() uint64 { return w.generation }

// Path returns the file's path.
func (w Writer) Path() string { return w.path() }

// HasLastWriteFailed reports whether the last attempt of Write has failed.
func (w Writer) HasLastWriteFailed() bool { return w.lastWriteFailed }

// MarkDurable records a log index that is reported durable. If the file is ever found to be older, it is corrupt.
func (w Writer) MarkDurable(index uint64) { w.durable.Store(index) }

// Supersede makes the file of another generation the valid one. After an error either may be valid after a crash, so
// this one is not written until it has been reopened, which writes the pointer again.
func (w Writer) Supersede(generation uint64) error {
	err := w.dir.Activate(generation)
	if err != nil {
		w.unsynced.Store(true)
	}
	return err
}

// Close retires the file: it cancels the running statements, and waits for them. No others will start.
func (w Writer) Close() {
	w.end(failure.ErrReplaced)
	w.statements.Lock()
	defer w.statements.Unlock()
	w.retired = true
}

// Detach detaches a file that is retired, or was never shared. Prepared statements do not keep it open.
func (f *File) Detach(ctx context.Context) error {
	err := f.options.Sessions.With(ctx, session.Flushes, func(ctx context.Context, l session.Lease) error {
		return l.Detach(ctx, f.catalog)
	})
	if errors.Is(err, failure.ErrReplaced) {
		return nil // DuckDB was restarted without that file.
	}
	return err
}
