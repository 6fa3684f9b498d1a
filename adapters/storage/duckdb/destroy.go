package duckdb

import (
	"context"
	"errors"
	"fmt"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/folder"
	"github.com/raftmetrics/raftmetrics/adapters/storage/memtable"
	"github.com/raftmetrics/raftmetrics/domain/shard"
)

// retire cancels the statements of a replica that was closed or replaced, and releases its memory. The caller holds
// its flush lock.
func (s *Store) retire(r *replica) {
	r.retired = true
	r.end(errReplaced)
	r.file.Lock()
	r.detached = true
	r.file.Unlock()
	r.accounted.Lock()
	r.accounted.over = true
	s.setUsage(r, memtable.Usage{})
	r.accounted.Unlock()
	s.wake()
}

// detachFile detaches the file. Prepared statements do not keep it open.
func (s *Store) detachFile(r *replica) error {
	err := s.with(s.closing, forFlushes, r.detach)
	if errors.Is(err, errReplaced) {
		return nil // DuckDB was restarted without that file.
	}
	return err
}

// Destroy implements outbound.ShardKeeper.
func (s *Store) Destroy(ctx context.Context, id shard.ID) error {
	if err := s.remove(ctx, id, folder.Dir.Destroy); err != nil {
		return fmt.Errorf("destroy shard %d: %w", id, err)
	}
	return nil
}

// Quarantine implements outbound.ShardKeeper.
func (s *Store) Quarantine(ctx context.Context, id shard.ID) error {
	if err := s.remove(ctx, id, folder.Dir.Quarantine); err != nil {
		return fmt.Errorf("quarantine shard %d: %w", id, err)
	}
	return nil
}

// remove closes the shard if it is open, and then calls dispose with its directory.
func (s *Store) remove(ctx context.Context, id shard.ID, dispose func(folder.Dir) error) error {
	_, end, err := s.begin(ctx)
	if err != nil {
		return err
	}
	defer end()
	r, err := s.replica(id)
	if err == nil {
		r.flush.Lock()
		defer r.flush.Unlock()
		if r.retired {
			return errClosedShard(id)
		}
		s.mu.Lock()
		s.mu.shards[id] = nil
		s.mu.Unlock()
	} else if err := s.reserve(id); err != nil {
		return err
	}
	defer func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		delete(s.mu.shards, id)
	}()
	s.snapshots.ReleaseAll(id)
	if r != nil {
		s.retire(r)
		if err := s.detachFile(r); err != nil {
			return fmt.Errorf("detach: %w", err)
		}
	}
	s.forgetSealedOf(ctx, id)
	return dispose(s.folder(id))
}
