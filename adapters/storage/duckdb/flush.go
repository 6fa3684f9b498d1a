package duckdb

import (
	"context"
	"fmt"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/engine"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/shardfile"
	"github.com/raftmetrics/raftmetrics/adapters/storage/memtable"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// Flush implements outbound.ShardKeeper: one transaction writes samples, new series, newest samples and the state; a
// checkpoint then makes them part of the file itself.
func (s *Store) Flush(ctx context.Context, id shard.ID) (uint64, error) {
	running, end, err := s.begin(ctx)
	if err != nil {
		return 0, fmt.Errorf("flush shard %d: %w", id, err)
	}
	defer end()
	r, err := s.usable(id)
	if err != nil {
		return 0, err
	}
	r.flush.Lock()
	defer r.flush.Unlock()
	if r.retired {
		return 0, errClosedShard(id)
	}
	cut, frozen, durable := r.takeCut()
	if cut == nil {
		return durable, nil
	}
	write := func(ctx context.Context, c *engine.Conn) error {
		err := s.withUndo(ctx, c, r, func() error { return r.write(ctx, c, *cut, frozen, s.lookUpSealed(r)) })
		if err == nil && len(frozen) > 0 {
			s.loadRecent(ctx, c, r, frozen[len(frozen)-1].Last(), s.recentBudget(r, 1))
		}
		return err
	}
	err = s.writeFile(running, r, fileWrite{connections: forFlushes, format: formatFor(frozen), run: write})
	if err != nil {
		return durable, fmt.Errorf("flush shard %d: %w", id, err)
	}
	if len(frozen) > 0 {
		r.table.Drop(frozen[len(frozen)-1].Last())
	}
	r.markDurable(cut)
	s.release(r)
	_ = s.tidy(running, r) // After a failure, the next step of compaction tries again and reports it.
	s.releaseDescriptors(running, r)
	s.shrink(running)
	return cut.Index, nil
}

// takeCut returns the newest cut, the generations that belong to it, and the index that is durable.
func (r *replica) takeCut() (*outbound.AppliedState, []*memtable.Generation, uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.mu.cut, r.table.Frozen(), r.mu.durable
}

// markDurable records that state is durable. A cut made in the meantime stays pending.
func (r *replica) markDurable(state *outbound.AppliedState) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.mu.durable = state.Index
	if r.mu.cut == state {
		r.mu.cut = nil
	}
}

// write makes cut and frozen durable. An earlier flush may have failed after its commit: what the file already has
// is not written again.
func (r *replica) write(
	ctx context.Context, c *engine.Conn, cut outbound.AppliedState, frozen []*memtable.Generation,
	sealed shardfile.SealedStream,
) error {
	var done shardfile.Flushed
	err := c.TransactAround(ctx, func() (err error) {
		if done, err = shardfile.WriteFlush(ctx, c, r.catalog, cut, frozen, sealed); err != nil {
			return err
		}
		return shardfile.LoadMetrics(ctx, c, r.catalog, done.Runs, r.runList())
	}, func(commit func() error) error {
		// Compaction may already have removed deleted samples from the file, but not from the cache.
		if !done.Erased && len(memtable.Erasures(frozen)) == 0 {
			if len(memtable.Reopened(frozen)) > 0 { // Their rows leave the index, in which a query may expect them.
				return r.guard.reindex(ctx, commit)
			}
			return commit()
		}
		r.released.Store(false)
		if done.Masked {
			r.untidy.Store(true)
		}
		return r.guard.remove(ctx, func() error { return r.publish(commit(), done.Runs) })
	})
	if err != nil {
		return fmt.Errorf("write: %w", err)
	}
	if memtable.CutoffsLowered(frozen) {
		r.expired.Store(nil) // Days that were dropped may hold samples again.
	}
	// The checkpoint is not interrupted either: one that fails detaches the file.
	if err := shardfile.Checkpoint(context.WithoutCancel(ctx), c, r.catalog); err != nil {
		return fmt.Errorf("checkpoint: %w", err)
	}
	r.recordRetention(done.State)
	if len(frozen) > 0 {
		series := frozen[len(frozen)-1].Series()
		r.series.Store(&series)
	}
	r.recordPages(cut.Pages)
	_ = r.publish(nil, done.Runs) // Must precede any view that needs these runs.
	return r.measure(context.WithoutCancel(ctx), c)
}

// recordRetention records the cut-offs stored in the file.
func (r *replica) recordRetention(record shardfile.State) {
	retention := string(record.Retention)
	r.retention.Store(&retention)
}

// publish replaces the list of runs unless the commit failed, and returns failed.
func (r *replica) publish(failed error, runs []shardfile.Run) error {
	if failed == nil {
		r.runs.Store(&runs)
	}
	return failed
}
