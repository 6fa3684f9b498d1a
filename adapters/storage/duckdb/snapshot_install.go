package duckdb

import (
	"context"
	"errors"
	"fmt"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/engine"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/folder"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/shardfile"
	"github.com/raftmetrics/raftmetrics/adapters/storage/snapshot"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// ReceiveSnapshot implements outbound.Snapshots.
func (s *Store) ReceiveSnapshot(_ context.Context, id shard.ID, manifest []byte) (outbound.SnapshotWriter, error) {
	r, err := s.replica(id)
	if err != nil {
		return nil, err
	}
	m, err := snapshot.DecodeFor(manifest, snapshot.FormatDuckDB, id)
	if err != nil {
		return nil, fmt.Errorf("receive snapshot of shard %d: %w", id, err)
	}
	if !r.receiving.CompareAndSwap(false, true) {
		return nil, fault.Newf(fault.Conflict, "snapshot_receiving",
			"a snapshot of shard %d is being received already", id)
	}
	w := &receiver{store: s, replica: r, manifest: m}
	if err := w.begin(); err != nil {
		r.receiving.Store(false)
		return nil, fmt.Errorf("receive snapshot of shard %d: %w", id, diskError(err))
	}
	return w, nil
}

// ReceivedSnapshot implements outbound.Snapshots.
func (s *Store) ReceivedSnapshot(_ context.Context, id shard.ID) (outbound.ShardSnapshot, bool, error) {
	r, err := s.replica(id)
	if err != nil {
		return outbound.ShardSnapshot{}, false, err
	}
	r.flush.Lock()
	defer r.flush.Unlock()
	w, ok, err := s.folder(id).Received()
	if err != nil || !ok || w.Generation == r.generation {
		return outbound.ShardSnapshot{}, false, err
	}
	return w.Manifest.Describe(), true, nil
}

// InstallSnapshot implements outbound.Snapshots. The received file has its final name already; installing it
// replaces the pointer.
func (s *Store) InstallSnapshot(ctx context.Context, id shard.ID, manifest []byte) (outbound.AppliedState, error) {
	running, end, err := s.begin(ctx)
	if err != nil {
		return outbound.AppliedState{}, fmt.Errorf("install snapshot of shard %d: %w", id, err)
	}
	defer end()
	old, err := s.replica(id)
	if err != nil {
		return outbound.AppliedState{}, err
	}
	old.flush.Lock()
	defer old.flush.Unlock()
	if old.retired {
		return outbound.AppliedState{}, errClosedShard(id)
	}
	state, err := s.install(running, old, manifest)
	if err != nil {
		return outbound.AppliedState{}, fmt.Errorf("install snapshot of shard %d: %w", id, err)
	}
	if r, err := s.replica(id); err == nil {
		_ = s.tidyIfNeeded(running, r) // as after a flush
	}
	return state, nil
}

// install replaces old by the received snapshot. The caller holds the flush lock of old.
func (s *Store) install(ctx context.Context, old *replica, manifest []byte) (outbound.AppliedState, error) {
	none := outbound.AppliedState{}
	m, err := snapshot.DecodeFor(manifest, snapshot.FormatDuckDB, old.id)
	if err != nil {
		return none, err
	}
	f := s.folder(old.id)
	w, ok, err := f.Received()
	if err != nil {
		return none, err
	}
	if !ok || w.Manifest != m || w.Generation == old.generation {
		return none, fault.Newf(fault.NotFound, "snapshot_gone", "no such snapshot of shard %d was received", old.id)
	}
	r, state, err := s.prepare(ctx, old.id, w)
	if err != nil {
		return none, err
	}
	if err := f.Activate(w.Generation); err != nil {
		old.unsynced.Store(true) // Either file may be valid after a crash, until the pointer is written again.
		return none, errors.Join(err, s.detachFile(r))
	}
	s.mu.Lock()
	s.mu.shards[old.id] = r
	s.mu.Unlock()

	s.retire(old)
	s.snapshots.ReleaseAll(old.id)
	_ = s.detachFile(old) // A failure does not affect the new content.
	f.FinishInstall(w.Generation)
	r.untidy.Store(f.HasLeftovers() || f.HasManifestCopy())
	return state, nil
}

// prepare attaches the file of a received snapshot in addition to the shard's own.
func (s *Store) prepare(
	ctx context.Context, id shard.ID, w folder.Received,
) (r *replica, state outbound.AppliedState, err error) {
	for attempt := 1; ; attempt++ {
		r = s.newReplica(id)
		r.setGeneration(w.Generation)
		err = s.with(ctx, forFlushes, func(ctx context.Context, c *engine.Conn) error {
			state, err = s.attach(ctx, c, r, s.folder(id))
			if err == nil && (state.Index != w.Manifest.Index || state.Term != w.Manifest.Term) {
				err = corrupt(id, shardfile.ErrContent)
			}
			if err != nil {
				return errors.Join(err, shardfile.Detach(ctx, c, r.catalog))
			}
			return nil
		}, r)
		if !errors.Is(err, errReplaced) || attempt == attemptsMax {
			return r, state, err
		}
	}
}
