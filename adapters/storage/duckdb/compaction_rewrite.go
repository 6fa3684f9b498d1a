package duckdb

import (
	"context"
	"fmt"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/datadir/lockedfs"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/engine"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/plan"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/shardfile"
)

// swapWait bounds the wait for statements on the old file before it is replaced. New statements are not held up
// meanwhile.
const swapWait = 10 * time.Second

// measure updates the replica's space.
func (r *replica) measure(ctx context.Context, c *engine.Conn) error {
	r.measuring.RLock()
	defer r.measuring.RUnlock()
	text := "SELECT block_size, total_blocks, free_blocks FROM pragma_database_size() WHERE database_name = $1"
	err := c.Query(ctx, text, []any{r.catalog}, func(chunk engine.DataChunk) error {
		if chunk.Rows() > 0 {
			block := chunk.Int64s(0)[0]
			now := plan.Space{Bytes: block * chunk.Int64s(1)[0], Free: block * chunk.Int64s(2)[0]}
			if before := r.space.Load(); before != nil {
				freed := max(before.Used()-now.Used(), 0)
				now.Deleted = max(before.Deleted-freed, 0)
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

// rewriteFile copies the file to the next generation, compacting runs as it goes, and attaches the copy under the same
// SQL name. The caller holds the flush lock. A crash leaves the old file valid before the pointer is replaced and the
// new one afterwards; both have the same content. If statements on the old file do not finish in time, the old file is
// kept.
func (s *Store) rewriteFile(ctx context.Context, c *engine.Conn, r *replica, step plan.Step) error {
	r.rewrittenAt.Store(time.Now().UnixNano())
	before := r.space.Load()
	f := s.folder(r.id)
	next, err := f.NextGeneration()
	if err != nil {
		return fmt.Errorf("rewrite: %w", err)
	}
	err = s.newFile(ctx, c, r.id, next, func(catalog string) error {
		return shardfile.Copy(ctx, c, r.catalog, catalog, step.Compactions)
	})
	if err != nil {
		return fmt.Errorf("rewrite: %w", err)
	}
	wait, cancel := context.WithTimeout(ctx, swapWait)
	defer cancel()
	if !tryUntil(wait, func() bool { return r.guard.tryBegin(r.file.TryLock) }) {
		kept := *before
		kept.Rewritten = true // Do not retry before the next flush.
		kept.Busy = true
		r.space.Store(&kept)
		return lockedfs.Remove(f.File(next))
	}
	defer r.file.Unlock()
	defer r.guard.end()
	if err := s.swap(context.WithoutCancel(ctx), c, r, next); err != nil {
		return fmt.Errorf("rewrite: %w", err)
	}
	s.totals.rewrites.Add(1)
	s.totals.add(step, 0)
	if after := r.space.Load(); after.Bytes < before.Bytes {
		s.totals.freed.Add(uint64(before.Bytes - after.Bytes))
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
	measured.Rewritten = true
	measured.Deleted = 0
	r.space.Store(&measured)
	r.released.Store(true)
	r.punched.Store(0)
	return f.RemoveOthers(next)
}
