// Package failure classifies the errors of DuckDB and of the disk, and has the faults that storage returns for them.
package failure

import (
	"context"
	"errors"
	"strings"
	"syscall"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/storage/chunk"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/engine"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/shardfile"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/shard"
)

// ErrReplaced cancels statements whose file or DuckDB instance is being replaced. The store retries them where it can.
var ErrReplaced = fault.New(fault.Unavailable, "shard_replaced",
	"the shard's storage was replaced meanwhile; try again").
	WithRetryAfter(time.Second)

// AttemptsMax bounds the attempts of an operation whose files are replaced or lose rows meanwhile.
const AttemptsMax = 3

// ErrBadSealed is the cause of the faults of a damaged sealed file. They do not wrap DuckDB's error, so that nothing
// takes them for damage of the head.
var ErrBadSealed = errors.New("a sealed file is damaged")

// ShardClosed returns the error for a shard that is not open.
func ShardClosed(id shard.ID) error {
	return fault.Newf(fault.Unavailable, "shard_closed", "shard %d is not open on this node", id)
}

// Corrupt returns the error for a shard whose file is corrupt.
func Corrupt(id shard.ID, cause error) error {
	return fault.Wrap(cause, fault.Corrupt, "shard_corrupt", "the stored data of shard "+id.String()+" is corrupt").
		WithDetail("shard", uint32(id))
}

// Unreadable returns the error for a shard whose file cannot be read now. It is an ErrReplaced, so the read is retried.
// Corruption is returned unchanged.
func Unreadable(id shard.ID, cause error) error {
	if IsCorruption(cause) || fault.KindOf(cause) == fault.Corrupt {
		return cause
	}
	return fault.Wrap(ErrReplaced.WithCause(cause), fault.Unavailable, "shard_unreadable",
		"the file of shard "+id.String()+" cannot be read; try again, and check the disk").
		WithDetail("shard", uint32(id))
}

// Classify assigns a fault kind to a DuckDB error or a full disk. If ctx is canceled it returns the cause instead.
// Faults are returned unchanged.
func Classify(ctx context.Context, err error) error {
	var known *fault.Error
	var e *engine.Error
	switch {
	case err == nil, errors.As(err, &known):
		return err
	case ctx.Err() != nil:
		return context.Cause(ctx)
	case !errors.As(err, &e):
		return OfDisk(err)
	case e.IsFatal():
		return fault.Wrap(err, fault.Internal, "storage_failed", "the storage of this node failed; restart the node")
	case strings.Contains(e.Error(), "No space left"):
		return ErrDiskFull.WithCause(err)
	case e.IsOutOfMemory():
		return fault.Wrap(err, fault.Unprocessable, "query_memory",
			"the query needs more memory than DUCKDB_MEMORY_LIMIT; use fewer groups, wider windows or a shorter range")
	}
	return err
}

// ErrDiskFull is returned by writes that fail on a full disk. Admission control should have rejected them earlier.
var ErrDiskFull = fault.New(fault.DiskFull, "disk_full", "the disk is full; free some space")

// OfDisk wraps err in ErrDiskFull if it reports a full disk or an exceeded quota.
func OfDisk(err error) error {
	if errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT) {
		return ErrDiskFull.WithCause(err)
	}
	return err
}

// IsDetached reports whether the file must be attached again.
func IsDetached(err error) bool {
	var e *engine.Error
	return errors.As(err, &e) && e.IsDetached()
}

// IsCorruption reports whether DuckDB found corrupt data. Fatal errors are excluded, since every running statement gets
// them: package session finds the file that caused one.
func IsCorruption(err error) bool {
	var e *engine.Error
	if !errors.As(err, &e) || e.IsFatal() {
		return errors.Is(err, chunk.ErrMalformed)
	}
	return e.IsCorruption()
}

// IsIO reports whether DuckDB failed to read, write or sync a file.
func IsIO(err error) bool {
	var e *engine.Error
	return errors.As(err, &e) && e.IsIO()
}

// IsMissingTable reports whether a file lacks a table.
func IsMissingTable(err error) bool {
	var e *engine.Error
	return errors.As(err, &e) && e.IsMissingTable()
}

// AsCorrupt returns err as Corrupt if it was caused by the content of a file that is read for the first time.
func AsCorrupt(ctx context.Context, id shard.ID, err error) error {
	var known *fault.Error
	switch {
	case err == nil, ctx.Err() != nil, errors.As(err, &known):
		return err
	case errors.Is(err, shardfile.ErrContent), errors.Is(err, shardfile.ErrState),
		IsCorruption(err), IsMissingTable(err):
		return Corrupt(id, err)
	}
	return err
}
