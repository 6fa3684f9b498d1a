package head

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/failure"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/folder"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/session"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/shardfile"
)

// Loader reads what the shard keeps in memory from a file that is being opened.
type Loader func(ctx context.Context, l session.Lease, state shardfile.State) error

// Open attaches the shard's valid file, creating it if there is none. After an error f is of no further use.
func (f *File) Open(ctx context.Context, load Loader) error {
	return f.With(ctx, session.Flushes, func(ctx context.Context, l session.Lease) error {
		generation, err := f.findOrCreate(ctx, l)
		if err != nil {
			return err
		}
		if err := f.dir.Restore(generation); err != nil {
			return fmt.Errorf("undo an incomplete checkpoint: %w", err)
		}
		err = f.attach(ctx, l, generation, load)
		if err == nil { // Until now, another generation might have been the only intact one.
			err = errors.Join(f.dir.Clean(generation), f.dir.RemoveOutdated(f.Durable()))
		}
		return f.detachIfFailed(ctx, l, err)
	})
}

// OpenReceived is Open for the file of a snapshot, which is attached in addition to the valid one.
func (f *File) OpenReceived(ctx context.Context, received folder.Received, load Loader) error {
	checkAndLoad := func(ctx context.Context, l session.Lease, state shardfile.State) error {
		if state.Index != received.Manifest.Index || state.Term != received.Manifest.Term {
			return failure.Corrupt(f.id, shardfile.ErrContent)
		}
		return load(ctx, l, state)
	}
	return f.With(ctx, session.Flushes, func(ctx context.Context, l session.Lease) error {
		return f.detachIfFailed(ctx, l, f.attach(ctx, l, received.Generation, checkAndLoad))
	})
}

func (f *File) detachIfFailed(ctx context.Context, l session.Lease, failed error) error {
	if failed == nil {
		return nil
	}
	return errors.Join(failed, l.Detach(ctx, f.catalog))
}

// findOrCreate returns the valid generation.
func (f *File) findOrCreate(ctx context.Context, l session.Lease) (uint64, error) {
	if err := folder.Make(f.dir.Path); err != nil {
		return 0, err
	}
	generation, err := f.dir.Current()
	switch {
	case errors.Is(err, folder.ErrPointer):
		return 0, failure.Corrupt(f.id, err)
	case err != nil:
		return 0, fmt.Errorf("read the pointer: %w", err)
	case generation > 0:
		return generation, nil
	}
	if generation, err = f.create(ctx, l); err != nil {
		return 0, fmt.Errorf("create: %w", err)
	}
	return generation, nil
}

// attach reads the file of a generation for the first time. A corrupt file may crash the process inside DuckDB, so the
// attempt is counted in the shard's directory first.
func (f *File) attach(ctx context.Context, l session.Lease, generation uint64, load Loader) error {
	f.generation = generation
	f.catalog = catalogName(f.id, generation)
	switch err := f.dir.MarkOpening(); {
	case errors.Is(err, folder.ErrOpenings):
		if !f.options.OnlyReplica {
			return failure.Corrupt(f.id, err)
		}
	case err != nil:
		return fmt.Errorf("mark the opening: %w", err)
	}
	err := f.attachAndLoad(ctx, l, load)
	if errUnmark := f.dir.UnmarkOpening(); errUnmark != nil {
		return errors.Join(err, fmt.Errorf("unmark the opening: %w", errUnmark))
	}
	return failure.AsCorrupt(ctx, f.id, err)
}

func (f *File) attachAndLoad(ctx context.Context, l session.Lease, load Loader) error {
	format, err := f.attachFile(ctx, l)
	if err != nil {
		return err
	}
	if err := f.upgrade(ctx, l, format, shardfile.FormatPlain); err != nil {
		return err
	}
	f.format.Store(int64(max(format, shardfile.FormatPlain)))
	state, err := shardfile.ReadState(ctx, l.Conn, f.catalog)
	if err != nil {
		return err
	}
	f.durable.Store(state.Index)
	if err := f.loadRuns(ctx, l); err != nil {
		return err
	}
	return load(ctx, l, state)
}

// attachFile attaches the file, which must exist, and returns its format. DuckDB takes a file that it cannot stat
// for a missing one, and overwrites its headers with those of an empty database. They are then put back.
func (f *File) attachFile(ctx context.Context, l session.Lease) (format shardfile.Format, err error) {
	file := f.path()
	headers, err := folder.ReadHeaders(file)
	if errors.Is(err, fs.ErrNotExist) {
		return 0, failure.Corrupt(f.id, err)
	} else if err != nil {
		return 0, err
	}
	if err = shardfile.Attach(ctx, l.Conn, file, f.catalog, ""); err == nil {
		format, err = shardfile.CheckIdentity(ctx, l.Conn, f.catalog, f.options.Cluster, f.id)
	}
	if err == nil {
		return format, nil
	}
	if after, _ := folder.ReadHeaders(file); bytes.Equal(after, headers) {
		return 0, fmt.Errorf("attach: %w", err)
	}
	return 0, failure.Unreadable(
		f.id,
		errors.Join(shardfile.Detach(ctx, l.Conn, f.catalog), folder.WriteHeaders(file, headers)),
	)
}

// loadRuns measures the attached file, and publishes its runs and whether it holds deleted samples.
func (f *File) loadRuns(ctx context.Context, l session.Lease) error {
	isUnerased, err := shardfile.IsUnerased(ctx, l.Conn, f.catalog)
	if err != nil {
		return err
	}
	f.unerased.Store(isUnerased)
	runs, err := shardfile.LoadRuns(ctx, l.Conn, f.catalog)
	if err != nil {
		return err
	}
	listed := slices.Clone(runs)
	if err := shardfile.LoadMetrics(ctx, l.Conn, f.catalog, listed, f.Runs()); err == nil {
		runs = listed
	} else if !failure.IsCorruption(err) { // A bad block among the samples is left to the queries that need it.
		return err
	}
	return f.publish(f.measure(ctx, l), runs)
}
