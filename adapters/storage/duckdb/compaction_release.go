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

const (
	// A rewrite on a full disk keeps 1/rewriteReserveDivisor of DiskFreeBytesMin free, for the Raft log and for
	// flushes.
	rewriteReserveDivisor = 4
	// smallFileBytes bounds the files that have too few row groups to free their deleted rows without a rewrite.
	smallFileBytes = 64 << 20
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

// canCopy reports whether the head of r is intact and a rewritten one fits on the disk.
func (s *Store) canCopy(r *replica) bool {
	return r.damage.Load() == nil && s.hasRoomFor(r.space.Load().used())
}

// holeSteps is the number of times that the free blocks of a head become holes while it is converted. Listing the
// blocks in use costs as much each time.
const holeSteps = 10

// wantsHoles reports whether seals have freed another step of the head.
func (r *replica) wantsHoles() bool {
	file := r.space.Load()
	return !r.released.Load() && (file.free-r.punched.Load())*holeSteps >= file.bytes
}

// hasUnflushedRemovals reports whether a flush of all shards may free disk space.
func (s *Store) hasUnflushedRemovals() bool {
	return slices.ContainsFunc(s.open(), func(r *replica) bool { return r.removedSinceCut.Load() })
}

// planRelease returns the step that frees the space of removed rows, if that cannot be left to a regular rewrite.
func (s *Store) planRelease(r *replica) compactionPlan {
	if r.released.Load() {
		return compactionPlan{}
	}
	file := r.space.Load()
	wasteful := file.isWasteful(r.rewriteFrom)
	switch {
	case !s.isDiskFull():
		return compactionPlan{release: (wasteful && !s.isConverting(r) && !s.canCopy(r)) || s.lacksRoomToSeal(r)}
	case (wasteful || file.used() <= smallFileBytes) && !file.rewritten && s.canCopy(r):
		return compactionPlan{rewrite: true}
	}
	return compactionPlan{release: true}
}

// lacksRoomToSeal reports whether the next seal waits for disk space, which the head's free blocks may give.
func (s *Store) lacksRoomToSeal(r *replica) bool {
	inputs, bytes := s.chooseWindows(r, r.runList())
	return len(inputs) > 0 && !s.hasRoomFor(bytes)
}

// releaseInPlace returns the free blocks of the file of r to the file system, without a copy of the file. It also
// merges as many row groups with deleted rows as the disk has space for, and is repeated while that frees blocks.
func (s *Store) releaseInPlace(ctx context.Context, c *engine.Conn, r *replica) error {
	if err := s.punchFreeBlocks(ctx, c, r); err != nil {
		r.released.Store(isCorruption(err)) // Listing the blocks reads some of them. Other steps must not wait for it.
		return err
	}
	before := r.space.Load().used()
	if err := s.withUndo(ctx, c, r, func() error { return shardfile.MergeRowGroups(ctx, c, r.catalog) }); err != nil {
		return err
	}
	if err := s.punchFreeBlocks(ctx, c, r); err != nil {
		return err
	}
	r.released.Store(!r.lastWriteFailed && r.space.Load().used() >= before)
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
	if listed := int64(len(used)) * folder.BlockBytes; listed != file.used() {
		return errReplaced.WithCause(fmt.Errorf("%d bytes are in use, but tables have %d", file.used(), listed))
	}
	r.punched.Store(file.free)
	return folder.ReleaseBlocks(s.folder(r.id).File(r.generation), file.bytes/folder.BlockBytes, used)
}
