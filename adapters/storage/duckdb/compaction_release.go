package duckdb

import (
	"context"
	"fmt"
	"math"
	"slices"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/engine"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/folder"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/shardfile"
)

// freeBytes returns the free disk space. A disk that cannot be measured limits nothing here; Admit reports it.
func (s *Store) freeBytes() int64 {
	free, err := s.options.Disk.FreeBytes()
	if err != nil {
		return math.MaxInt64
	}
	return free
}

func (s *Store) isDiskFull() bool { return s.freeBytes() < s.options.DiskFreeBytesMin }

// hasUnflushedRemovals reports whether a flush of all shards may free disk space.
func (s *Store) hasUnflushedRemovals() bool {
	return slices.ContainsFunc(s.open(), func(r *replica) bool { return r.removedSinceCut.Load() })
}

// releaseInPlace returns the free blocks of the file of r to the file system, without a copy of the file. It also
// merges as many row groups with deleted rows as the disk has space for, and is repeated while that frees blocks.
func (s *Store) releaseInPlace(ctx context.Context, c *engine.Conn, r *replica) error {
	if err := s.punchFreeBlocks(ctx, c, r); err != nil {
		r.released.Store(isCorruption(err)) // Listing the blocks reads some of them. Other steps must not wait for it.
		return err
	}
	before := r.space.Load().Used()
	if err := s.withUndo(ctx, c, r, func() error { return shardfile.MergeRowGroups(ctx, c, r.catalog) }); err != nil {
		return err
	}
	if err := s.punchFreeBlocks(ctx, c, r); err != nil {
		return err
	}
	r.released.Store(!r.lastWriteFailed && r.space.Load().Used() >= before)
	return nil
}

// punchFreeBlocks turns the free blocks into holes. DuckDB lists only the blocks in use, so the others count as free
// only if they are exactly as many as its own free list has. That list lacks blocks that a statement has held during
// the last checkpoint, until the file is reopened.
func (s *Store) punchFreeBlocks(ctx context.Context, c *engine.Conn, r *replica) error {
	used, err := shardfile.UsedBlocks(ctx, c, r.catalog, r.fileFormat())
	if err != nil {
		return err
	}
	if err := r.measure(ctx, c); err != nil {
		return err
	}
	file := r.space.Load()
	if listed := int64(len(used)) * folder.BlockBytes; listed != file.Used() {
		return errReplaced.WithCause(fmt.Errorf("%d bytes are in use, but tables have %d", file.Used(), listed))
	}
	r.punched.Store(file.Free)
	return folder.ReleaseBlocks(s.folder(r.id).File(r.generation), file.Bytes/folder.BlockBytes, used)
}
