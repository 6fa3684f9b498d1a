package duckdb

import (
	"context"
	"fmt"
	"strings"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/folder"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/head"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/shardfile"
	"github.com/raftmetrics/raftmetrics/adapters/storage/memtable"
	"github.com/raftmetrics/raftmetrics/domain/shard"
)

// retire cancels the statements of a replica that was closed or replaced, and releases its memory.
func (s *Store) retire(r *replica, w head.Writer) {
	w.Close()
	r.accounted.Lock()
	r.accounted.over = true
	s.setUsage(r, memtable.Usage{})
	r.accounted.Unlock()
	s.wake()
}

// detachFile detaches the head of a replica that is not in use, even if the request for that is canceled meanwhile.
func (s *Store) detachFile(r *replica) error { return r.head.Detach(s.closing) }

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
	var w head.Writer
	if err == nil {
		if w, err = r.head.Lock(); err != nil {
			return err
		}
		defer w.Unlock()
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
	s.spill.RemoveOthers(id)
	if r != nil {
		s.retire(r, w)
		if err := s.detachFile(r); err != nil {
			return fmt.Errorf("detach: %w", err)
		}
	}
	prefix := shardfile.SealedCatalogPrefix(id)
	s.sessions.ForgetSealed(ctx, func(catalog string) bool { return strings.HasPrefix(catalog, prefix) })
	return dispose(s.folder(id))
}
