package duckdb

import (
	"context"
	"errors"
	"strings"
	"syscall"

	"github.com/raftmetrics/raftmetrics/adapters/storage/chunk"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/engine"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/shard"
)

// corrupt returns the error for a shard whose file is corrupt.
func corrupt(id shard.ID, cause error) error {
	return fault.Wrap(cause, fault.Corrupt, "shard_corrupt", "the stored data of shard "+id.String()+" is corrupt").
		WithDetail("shard", uint32(id))
}

// unreadable returns the error for a shard whose file cannot be read now. It is an errReplaced, so the read is retried.
// Corruption is returned unchanged.
func unreadable(id shard.ID, cause error) error {
	if isCorruption(cause) || fault.KindOf(cause) == fault.Corrupt {
		return cause
	}
	return fault.Wrap(errReplaced.WithCause(cause), fault.Unavailable, "shard_unreadable",
		"the file of shard "+id.String()+" cannot be read; try again, and check the disk").
		WithDetail("shard", uint32(id))
}

// classify assigns a fault kind to a DuckDB error or a full disk. If ctx is canceled it returns the cause instead.
// Faults are returned unchanged.
func classify(ctx context.Context, err error) error {
	var known *fault.Error
	var e *engine.Error
	switch {
	case err == nil, errors.As(err, &known):
		return err
	case ctx.Err() != nil:
		return context.Cause(ctx)
	case !errors.As(err, &e):
		return diskError(err)
	case e.IsFatal():
		return fault.Wrap(err, fault.Internal, "storage_failed", "the storage of this node failed; restart the node")
	case strings.Contains(e.Error(), "No space left"):
		return errDiskFull.WithCause(err)
	case e.IsOutOfMemory():
		return fault.Wrap(err, fault.Unprocessable, "query_memory",
			"the query needs more memory than DUCKDB_MEMORY_LIMIT; use fewer groups, wider windows or a shorter range")
	}
	return err
}

// errDiskFull is returned by writes that fail on a full disk. Admission control should have rejected them earlier.
var errDiskFull = fault.New(fault.DiskFull, "disk_full", "the disk is full; free some space")

// diskError wraps err in errDiskFull if it reports a full disk or an exceeded quota.
func diskError(err error) error {
	if errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT) {
		return errDiskFull.WithCause(err)
	}
	return err
}

// isDetached reports whether the file must be attached again.
func isDetached(err error) bool {
	var e *engine.Error
	return errors.As(err, &e) && e.IsDetached()
}

// isCorruption reports whether DuckDB found corrupt data. Fatal errors are excluded, since every running statement gets
// them: Store.with finds the file that caused one.
func isCorruption(err error) bool {
	var e *engine.Error
	if !errors.As(err, &e) || e.IsFatal() {
		return errors.Is(err, chunk.ErrMalformed)
	}
	return e.IsCorruption()
}

// isIO reports whether DuckDB failed to read, write or sync a file.
func isIO(err error) bool {
	var e *engine.Error
	return errors.As(err, &e) && e.IsIO()
}

// isMissingTable reports whether a file lacks a table.
func isMissingTable(err error) bool {
	var e *engine.Error
	return errors.As(err, &e) && e.IsMissingTable()
}

// checkCorrupt calls markCorrupt if err is Corrupt, and not just a bad block or sealed file; see locateDamage.
func (s *Store) checkCorrupt(r *replica, err error) {
	if fault.KindOf(err) == fault.Corrupt && !isCorruption(err) && !errors.Is(err, errBadSealed) {
		s.markCorrupt(r, err)
	}
}

// markCorrupt makes r reject all further operations, and reports it.
func (s *Store) markCorrupt(r *replica, err error) {
	r.corruption.CompareAndSwap(nil, fault.From(err))
	s.report(r, err)
}

// report calls Options.OnCorrupt once, if r is an open shard.
func (s *Store) report(r *replica, err error) {
	if r.reported.Swap(true) {
		return
	}
	s.mu.RLock()
	open := s.mu.shards[r.id] == r
	s.mu.RUnlock()
	if open {
		s.options.OnCorrupt(r.id, err)
	}
}
