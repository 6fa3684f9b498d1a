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
		err := s.writeCut(ctx, c, r, *cut, frozen)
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

// writeCut makes cut and frozen durable. An earlier flush may have failed after its commit: what the file already has
// is not written again.
func (s *Store) writeCut(
	ctx context.Context, c *engine.Conn, r *replica, cut outbound.AppliedState, frozen []*memtable.Generation,
) error {
	if memtable.CutoffsLowered(frozen) {
		r.expired.Store(nil) // Days that were dropped may hold samples again.
	}
	var done shardfile.Flushed
	err := s.commit(ctx, c, r, func() (_ change, err error) {
		done, err = shardfile.WriteFlush(ctx, c, r.catalog, cut, frozen, s.lookUpSealed(r))
		if done.Masked {
			r.untidy.Store(true)
		}
		return change{runs: done.Runs, effect: effectOfFlush(done, frozen)}, err
	})
	if err != nil {
		return err
	}
	r.recordRetention(done.State)
	if len(frozen) > 0 {
		series := frozen[len(frozen)-1].Series()
		r.series.Store(&series)
	}
	r.recordPages(cut.Pages)
	return nil
}

func effectOfFlush(done shardfile.Flushed, frozen []*memtable.Generation) effect {
	switch {
	// Compaction may already have removed deleted samples from the file, but not from the cache.
	case done.Erased || len(memtable.Erasures(frozen)) > 0:
		return removes
	case len(memtable.Reopened(frozen)) > 0:
		return reindexes
	}
	return adds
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
