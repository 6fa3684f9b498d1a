package head

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/engine"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/failure"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/folder"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/session"
)

// Read calls use with a connection while files, of one node and ascending by shard, stay attached. If one has to be
// reopened, it returns ErrReplaced, since some rows may already have been consumed.
func Read(ctx context.Context, pool session.Pool, files []*File, use session.Use) error {
	err := withFiles(ctx, pool, files, use)
	if err == nil {
		return nil
	}
	if errors.Is(err, failure.ErrReplaced) {
		for _, f := range files {
			if failed := f.ReopenForRead(ctx); failed != nil {
				err, files = failed, []*File{f}
				break
			}
		}
	}
	if failure.IsCorruption(err) {
		err = locateDamage(ctx, pool, err, files...)
	}
	return fmt.Errorf("read files: %w", err)
}

// Read is the function Read for one file.
func (f *File) Read(ctx context.Context, pool session.Pool, use session.Use) error {
	return Read(ctx, pool, []*File{f}, use)
}

// Stream runs a statement, as engine.Conn.Stream does.
type Stream = func(ctx context.Context, text string, args []any, use func(engine.DataChunk) error) error

// Reader returns a Stream that calls Read for each statement.
func (f *File) Reader(pool session.Pool) Stream {
	return func(ctx context.Context, text string, args []any, use func(engine.DataChunk) error) error {
		return f.Read(ctx, pool, func(ctx context.Context, l session.Lease) error {
			return l.Stream(ctx, text, args, use)
		})
	}
}

// ReaderBeside returns a Stream for a caller that has a lease. It neither reopens the file nor locates damage.
func (f *File) ReaderBeside(held session.Lease) Stream {
	return func(ctx context.Context, text string, args []any, use func(engine.DataChunk) error) error {
		return held.Lookup(ctx, func(ctx context.Context, l session.Lease) error {
			return onHeads([]*File{f}, func() error { return l.Stream(ctx, text, args, use) })
		})
	}
}

// withFiles calls use with a connection; see onHeads.
func withFiles(ctx context.Context, pool session.Pool, files []*File, use session.Use) error {
	ctx, stop := UntilRetired(ctx, files...)
	defer stop()
	for _, f := range files {
		ctx = f.guard.readers.Track(ctx) //nolint:fatcontext // one for each shard of a read
	}
	locked := func(ctx context.Context, l session.Lease) error {
		return onHeads(files, func() error { return use(ctx, l) })
	}
	if len(files) == 1 {
		return files[0].With(ctx, pool, locked)
	}
	return files[0].options.Sessions.With(ctx, pool, locked)
}

// onHeads calls use while preventing the heads from being replaced. It returns ErrReplaced if one of them is closed,
// replaced or invalid. A failed read invalidates a file, since DuckDB may have loaded half of some metadata.
func onHeads(files []*File, use func() error) error {
	for _, f := range files {
		f.passGate()
		f.statements.RLock()
		defer f.statements.RUnlock()
		if f.retired || f.invalid.Load() {
			return failure.ErrReplaced
		}
	}
	err := use()
	for _, f := range files {
		switch {
		case failure.IsDetached(err) && strings.Contains(err.Error(), `"`+f.catalog+`"`):
			f.invalid.Store(true)
			return failure.ErrReplaced // The write that has failed reports the cause.
		case failure.IsIO(err) && strings.Contains(err.Error(), f.filePathSuffix()):
			f.invalid.Store(true)
			return failure.Unreadable(f.id, err)
		}
	}
	return err
}

// filePathSuffix identifies the file in DuckDB's messages, in which symbolic links are resolved.
func (f *File) filePathSuffix() string {
	return folder.Dir{Path: "/" + f.id.String()}.File(f.generation)
}

// UntilRetired returns a context that is canceled with ErrReplaced when one of files is retired.
func UntilRetired(ctx context.Context, files ...*File) (until context.Context, stop func()) {
	ctx, cancel := context.WithCancelCause(ctx)
	releases := make([]func() bool, len(files))
	for i, f := range files {
		releases[i] = context.AfterFunc(f.ended, func() { cancel(failure.ErrReplaced) })
	}
	return ctx, func() {
		for _, release := range releases {
			release()
		}
		cancel(nil)
	}
}
