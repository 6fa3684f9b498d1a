package duckdb

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/engine"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/folder"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/shardfile"
)

// reattach attaches a file again that DuckDB has invalidated after a failed checkpoint, as of its last complete
// checkpoint. It does nothing if the file is readable. It ignores cancellation, so that the file does not stay
// detached.
func (s *Store) reattach(ctx context.Context, c *engine.Conn, r *replica) error {
	r.file.Lock()
	defer r.file.Unlock()
	ctx = context.WithoutCancel(ctx)
	if r.detached {
		return errReplaced
	}
	if _, err := shardfile.ReadState(ctx, c, r.catalog); !isDetached(err) {
		return nil
	}
	if err := shardfile.Detach(ctx, c, r.catalog); err != nil {
		return fmt.Errorf("detach shard %d: %w", r.id, err)
	}
	return s.attachAgain(ctx, c, r)
}

// transact is Conn.TransactAround for a write to the file of r. DuckDB writes full row groups before the commit and
// leaks their blocks if the commit fails; see reclaimBlocks.
func (r *replica) transact(
	ctx context.Context, c *engine.Conn, body func() error, around func(commit func() error) error,
) error {
	err := c.TransactAround(ctx, body, around)
	r.hasLeakedBlocks = err != nil
	return err
}

// reclaimBlocks frees the disk space that a failed write leaked in the file of r, by reattaching the file as of its
// last checkpoint, which excludes those blocks. It does nothing if statements on the file do not finish in time. The
// caller holds the flush lock, and calls it after a failure and before the next write.
func (s *Store) reclaimBlocks(ctx context.Context, c *engine.Conn, r *replica) error {
	if !r.hasLeakedBlocks {
		return nil
	}
	wait, cancel := context.WithTimeout(ctx, swapWait)
	defer cancel()
	if !tryUntil(wait, func() bool { return r.guard.tryBegin(r.file.TryLock) }) {
		return nil
	}
	defer r.file.Unlock()
	defer r.guard.end()
	err := shardfile.Detach(ctx, c, r.catalog)
	if err == nil {
		err = s.attachCopy(ctx, c, r)
	}
	if err != nil {
		return fmt.Errorf("reclaim leaked blocks: %w", err)
	}
	r.hasLeakedBlocks = false
	return nil
}

// attachAgain attaches the file of an open shard as of its last complete checkpoint. It invalidates the cache, which
// may hold data from a later commit. The caller excludes readers.
func (s *Store) attachAgain(ctx context.Context, c *engine.Conn, r *replica) error {
	r.guard.changes.Add(1)
	return s.attachCopy(ctx, c, r)
}

// attachCopy is attachAgain for a file whose samples are unchanged. It frees the space beyond the file's last block.
func (s *Store) attachCopy(ctx context.Context, c *engine.Conn, r *replica) error {
	ctx = context.WithoutCancel(ctx)
	f := s.folder(r.id)
	if err := folder.ApplyUndo(f.File(r.generation), f.File(r.generation)); err != nil {
		return fmt.Errorf("undo an incomplete checkpoint of shard %d: %w", r.id, err)
	}
	if err := f.RemoveLog(r.generation); err != nil {
		return fmt.Errorf("remove the log of shard %d: %w", r.id, err)
	}
	if _, err := os.Stat(f.File(r.generation)); errors.Is(err, fs.ErrNotExist) {
		return corrupt(r.id, err) // DuckDB would create an empty file.
	}
	if err := shardfile.Attach(ctx, c, f.File(r.generation), r.catalog, ""); err != nil {
		return fmt.Errorf("attach shard %d again: %w", r.id, err)
	}
	format, err := shardfile.CheckIdentity(ctx, c, r.catalog, s.options.Cluster, r.id)
	if err != nil {
		return fmt.Errorf("read shard %d again: %w", r.id, err)
	}
	r.format.Store(int64(format))
	state, err := shardfile.ReadState(ctx, c, r.catalog)
	if err != nil {
		return fmt.Errorf("read shard %d again: %w", r.id, err)
	}
	runs, err := shardfile.LoadRuns(ctx, c, r.catalog)
	if err == nil {
		err = shardfile.LoadMetrics(ctx, c, r.catalog, runs, r.runList())
	}
	if err == nil {
		err = r.measure(ctx, c)
	}
	if err == nil {
		err = f.ReleaseEnd(r.generation, r.space.Load().bytes)
	}
	if err != nil {
		return err
	}
	_ = r.publish(nil, runs)
	r.guard.bump()
	r.mu.Lock()
	defer r.mu.Unlock()
	if state.Index < r.mu.durable {
		return corrupt(r.id,
			fmt.Errorf("the file is at %d, and %d was durable: %w", state.Index, r.mu.durable, shardfile.ErrContent))
	}
	return nil
}
