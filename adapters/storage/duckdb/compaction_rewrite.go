package duckdb

import (
	"context"
	"fmt"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/datadir/lockedfs"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/engine"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/shardfile"
)

const (
	// A file is rewritten when at least rewriteFreeMin percent and rewriteFreeBytesMin bytes of it are free. DuckDB
	// reuses free blocks, but returns only those at the end of the file to the file system.
	rewriteFreeMin      = 30
	rewriteFreeBytesMin = 256 << 10
	// rewriteInterval is the minimum time between two rewrites of a file, since later flushes would reuse the free
	// blocks.
	rewriteInterval = 10 * time.Minute
	// swapWait bounds the wait for statements on the old file before it is replaced. New statements are not held up
	// meanwhile.
	swapWait = 10 * time.Second
)

// space is the size of a file and the unused part of it.
type space struct {
	bytes, free int64
	deleted     int64 // the part of the blocks in use that Measure found to hold deleted rows
	rewritten   bool  // since the last flush: another rewrite would free nothing
	busy        bool  // statements kept that rewrite from replacing the file
}

func (s space) used() int64 { return s.bytes - s.free }

func (s space) isWasteful(freeBytesMin int64) bool {
	return !s.rewritten && s.free >= freeBytesMin && s.free*100 >= s.bytes*rewriteFreeMin
}

// measure updates the replica's space.
func (r *replica) measure(ctx context.Context, c *engine.Conn) error {
	r.measuring.RLock()
	defer r.measuring.RUnlock()
	text := "SELECT block_size, total_blocks, free_blocks FROM pragma_database_size() WHERE database_name = $1"
	err := c.Query(ctx, text, []any{r.catalog}, func(chunk engine.DataChunk) error {
		if chunk.Rows() > 0 {
			block := chunk.Int64s(0)[0]
			now := space{bytes: block * chunk.Int64s(1)[0], free: block * chunk.Int64s(2)[0]}
			if before := r.space.Load(); before != nil {
				freed := max(before.used()-now.used(), 0)
				now.deleted = max(before.deleted-freed, 0)
			}
			r.space.Store(&now)
		}
		return nil
	})
	if err != nil {
		return fmt.Errorf("measure the file: %w", err)
	}
	return nil
}

// wantsRewrite reports whether a rewrite would release enough disk space. all ignores the time of the last one.
func (r *replica) wantsRewrite(all bool, spareBytes int64) bool {
	s := r.space.Load()
	return s != nil && s.isWasteful(r.rewriteFrom+spareBytes) && r.mayRewrite(all)
}

// spareBytes returns the free space that is tolerated in the head of r: that of one seal, which flushes fill again.
func (s *Store) spareBytes(r *replica) int64 {
	if r.fileFormat() < shardfile.FormatSealed {
		return 0
	}
	return 2 * s.options.SealBytes
}

func (r *replica) mayRewrite(all bool) bool {
	return all || time.Since(time.Unix(0, r.rewrittenAt.Load())) >= rewriteInterval
}

// copiedRowsMax bounds the rows of a file that is compacted by rewriting it, since that blocks the shard's flush.
const copiedRowsMax = 1 << 25

// shouldCompactByRewrite reports whether compacting in place would free so much of the file that it would have to be
// rewritten afterwards. In that case both are done at once. The runs' fraction of the bytes is estimated from their
// fraction of the rows.
func (r *replica) shouldCompactByRewrite(compactions [][]shardfile.Run, all bool, spareBytes int64) bool {
	s := r.space.Load()
	if s == nil || s.rewritten || !r.mayRewrite(all) {
		return false
	}
	rows, compacted := shardfile.RowsOf(r.headRuns()), int64(0)
	for _, m := range compactions {
		compacted += shardfile.RowsOf(m)
	}
	freed := int64(float64(s.bytes-s.free) * float64(compacted) / float64(rows))
	after := space{bytes: s.bytes + freed, free: s.free + freed}
	return rows <= copiedRowsMax && after.isWasteful(r.rewriteFrom+spareBytes)
}

// rewriteFile copies the file to the next generation, compacting runs as it goes, and attaches the copy under the same
// SQL name. The caller holds the flush lock. A crash leaves the old file valid before the pointer is replaced and the
// new one afterwards; both have the same content. If statements on the old file do not finish in time, the old file is
// kept.
func (s *Store) rewriteFile(ctx context.Context, c *engine.Conn, r *replica, plan compactionPlan) error {
	r.rewrittenAt.Store(time.Now().UnixNano())
	before := r.space.Load()
	f := s.folder(r.id)
	next, err := f.NextGeneration()
	if err != nil {
		return fmt.Errorf("rewrite: %w", err)
	}
	err = s.newFile(ctx, c, r.id, next, func(catalog string) error {
		return shardfile.Copy(ctx, c, r.catalog, catalog, plan.compactions)
	})
	if err != nil {
		return fmt.Errorf("rewrite: %w", err)
	}
	wait, cancel := context.WithTimeout(ctx, swapWait)
	defer cancel()
	if !tryUntil(wait, func() bool { return r.guard.tryBegin(r.file.TryLock) }) {
		kept := *before
		kept.rewritten = true // Do not retry before the next flush.
		kept.busy = true
		r.space.Store(&kept)
		return lockedfs.Remove(f.File(next))
	}
	defer r.file.Unlock()
	defer r.guard.end()
	if err := s.swap(context.WithoutCancel(ctx), c, r, next); err != nil {
		return fmt.Errorf("rewrite: %w", err)
	}
	s.totals.rewrites.Add(1)
	s.totals.add(plan, 0)
	if after := r.space.Load(); after.bytes < before.bytes {
		s.totals.freed.Add(uint64(before.bytes - after.bytes))
	}
	return nil
}

// swap makes generation next the file of r, once it has been attached and has as many samples. Otherwise r is reopened
// with its old file. The caller holds the file's lock.
func (s *Store) swap(ctx context.Context, c *engine.Conn, r *replica, next uint64) error {
	f, old, runs := s.folder(r.id), r.generation, r.runs.Load()
	r.generation = next
	err := r.detach(ctx, c)
	if err == nil {
		err = s.attachAgain(ctx, c, r)
	}
	if got, want := shardfile.RowsOf(r.runList()), shardfile.RowsOf(*runs); got != want {
		err = fmt.Errorf("the copy has %d of %d samples", got, want)
	}
	if err == nil {
		err = f.Activate(next)
	}
	if err != nil {
		r.generation = old
		r.runs.Store(runs)
		r.invalid.Store(true)
		return err
	}
	measured := *r.space.Load()
	measured.rewritten = true
	measured.deleted = 0
	r.space.Store(&measured)
	r.released.Store(true)
	r.punched.Store(0)
	return f.RemoveOthers(next)
}
