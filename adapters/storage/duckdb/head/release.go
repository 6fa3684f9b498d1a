package head

import (
	"context"
	"fmt"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/failure"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/folder"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/session"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/shardfile"
)

// PunchHoles returns the free blocks of the file to the file system, without a copy of the file. It also
// merges as many row groups with deleted rows as the disk has space for, and is repeated while that frees blocks.
func (w Writer) PunchHoles(ctx context.Context, l session.Lease) error {
	if err := w.punchFreeBlocks(ctx, l); err != nil {
		w.released.Store(
			failure.IsCorruption(err),
		) // Listing the blocks reads some of them. Other steps must not wait for it.
		return err
	}
	before := w.Space().Used()
	if err := w.withUndo(ctx, l, func() error { return shardfile.MergeRowGroups(ctx, l.Conn, w.catalog) }); err != nil {
		return err
	}
	if err := w.punchFreeBlocks(ctx, l); err != nil {
		return err
	}
	w.released.Store(!w.lastWriteFailed && w.Space().Used() >= before)
	return nil
}

// punchFreeBlocks turns the free blocks into holes. DuckDB lists only the blocks in use, so the others count as free
// only if they are exactly as many as its own free list has. That list lacks blocks that a statement has held during
// the last checkpoint, until the file is reopened.
func (w Writer) punchFreeBlocks(ctx context.Context, l session.Lease) error {
	used, err := shardfile.UsedBlocks(ctx, l.Conn, w.catalog, w.Format())
	if err != nil {
		return err
	}
	if err := w.measure(ctx, l); err != nil {
		return err
	}
	file := w.Space()
	if listed := int64(len(used)) * folder.BlockBytes; listed != file.Used() {
		return failure.ErrReplaced.WithCause(fmt.Errorf("%d bytes are in use, but tables have %d", file.Used(), listed))
	}
	w.punched.Store(file.Free)
	return folder.ReleaseBlocks(w.path(), file.Bytes/folder.BlockBytes, used)
}
