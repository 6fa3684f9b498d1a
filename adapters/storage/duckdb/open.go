package duckdb

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/engine"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/failure"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/folder"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/head"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/session"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/shardfile"
	"github.com/raftmetrics/raftmetrics/adapters/storage/memtable"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// Open implements outbound.ShardKeeper. It returns Conflict for a shard that is open already and for a file of another
// cluster, shard or format. After Corrupt, quarantine the shard before opening it again.
func (s *Store) Open(ctx context.Context, id shard.ID) (outbound.AppliedState, error) {
	running, end, err := s.begin(ctx)
	if err != nil {
		return outbound.AppliedState{}, err
	}
	defer end()
	if err := s.reserve(id); err != nil {
		return outbound.AppliedState{}, err
	}
	r, state, err := s.openReserved(running, id)
	s.mu.Lock()
	defer s.mu.Unlock()
	if err != nil {
		delete(s.mu.shards, id)
		return outbound.AppliedState{}, fmt.Errorf("open shard %d in %s: %w", id, s.folder(id).Path, err)
	}
	s.mu.shards[id] = r
	return state, nil
}

func (s *Store) reserve(id shard.ID) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if _, taken := s.mu.shards[id]; taken {
		return fault.Newf(fault.Conflict, "shard_open", "shard %d is open already", id)
	}
	s.mu.shards[id] = nil
	return nil
}

// openReserved opens the current file of a reserved shard, creating it if there is none.
func (s *Store) openReserved(ctx context.Context, id shard.ID) (r *replica, state outbound.AppliedState, err error) {
	for attempt := 1; ; attempt++ {
		r = s.newReplica(id)
		err = r.head.Open(ctx, s.loader(r, &state))
		if err == nil && (r.head.Format() >= shardfile.FormatSealed || r.head.Dir().HasLeftovers()) {
			r.sealed.markUntidy()
		}
		if (!errors.Is(err, failure.ErrReplaced) && !failure.IsIO(err)) || attempt == failure.AttemptsMax {
			return r, state, err
		}
	}
}

// folder returns the directory of a shard.
func (s *Store) folder(id shard.ID) folder.Dir {
	return folder.Dir{Path: filepath.Join(s.options.Directory, folder.Shards, id.String())}
}

// loader returns the function that fills r and applied from the head.
func (s *Store) loader(r *replica, applied *outbound.AppliedState) head.Loader {
	return func(ctx context.Context, l session.Lease, state shardfile.State) (err error) {
		if state.Pages, err = loadPages(ctx, l.Conn, r); err != nil {
			return err
		}
		r.table = memtable.New(state.Generation, s.options.SeriesMax)
		r.table.UseIndex(endedIndex{store: s, replica: r})
		if err := r.loadCatalog(ctx, l.Conn, state); err != nil {
			return err
		}
		if !s.adoptKept(r, state) {
			s.loadRecent(ctx, l, r, state.Generation, s.recentLimits(r, shardsExpected))
		}
		*applied = state.AppliedState
		return nil
	}
}

// loadCatalog restores the series, their newest samples and the cut-offs.
func (r *replica) loadCatalog(ctx context.Context, c *engine.Conn, state shardfile.State) error {
	retention, err := memtable.DecodeRetention(state.Retention)
	if err != nil {
		return failure.Corrupt(r.id, err)
	}
	if err := shardfile.LoadSeries(ctx, c, r.head.Catalog(), state, r.table); err != nil {
		return err
	}
	if r.head.Format() >= shardfile.FormatEnded {
		if err := shardfile.LoadEvicted(ctx, c, r.head.Catalog(), r.table); err != nil {
			return err
		}
	}
	r.table.RestoreRetention(retention)
	r.recordCutoffs(r.table.Series(), retention)
	return shardfile.LoadNewest(ctx, c, r.head.Catalog(), r.table)
}
