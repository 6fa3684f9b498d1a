package duckdb

import (
	"context"
	"errors"
	"fmt"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/failure"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/folder"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/head"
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
	if !r.sealed.receiving.CompareAndSwap(false, true) {
		return nil, fault.Newf(fault.Conflict, "snapshot_receiving",
			"a snapshot of shard %d is being received already", id)
	}
	w := &receiver{store: s, replica: r, manifest: m}
	if err := w.begin(); err != nil {
		r.sealed.receiving.Store(false)
		return nil, fmt.Errorf("receive snapshot of shard %d: %w", id, failure.OfDisk(err))
	}
	return w, nil
}

// ReceivedSnapshot implements outbound.Snapshots.
func (s *Store) ReceivedSnapshot(_ context.Context, id shard.ID) (outbound.ShardSnapshot, bool, error) {
	r, err := s.replica(id)
	if err != nil {
		return outbound.ShardSnapshot{}, false, err
	}
	w, err := r.head.Lock()
	if err != nil {
		return outbound.ShardSnapshot{}, false, err
	}
	defer w.Unlock()
	received, ok, err := s.folder(id).Received()
	if err != nil || !ok || received.Generation == w.Generation() {
		return outbound.ShardSnapshot{}, false, err
	}
	return received.Manifest.Describe(), true, nil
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
	running, stopSharing := old.head.ShareProgress(running)
	defer stopSharing()
	w, err := old.head.Lock()
	if err != nil {
		return outbound.AppliedState{}, err
	}
	defer w.Unlock()
	state, err := s.install(running, old, w, manifest)
	if err != nil {
		return outbound.AppliedState{}, fmt.Errorf("install snapshot of shard %d: %w", id, err)
	}
	if r, err := s.replica(id); err == nil {
		_ = r.sealed.tidyIfNeeded(running) // as after a flush
	}
	return state, nil
}

// install replaces old by the received snapshot. w is the Writer of old.
func (s *Store) install(
	ctx context.Context,
	old *replica,
	w head.Writer,
	manifest []byte,
) (outbound.AppliedState, error) {
	none := outbound.AppliedState{}
	m, err := snapshot.DecodeFor(manifest, snapshot.FormatDuckDB, old.id)
	if err != nil {
		return none, err
	}
	f := s.folder(old.id)
	received, ok, err := f.Received()
	if err != nil {
		return none, err
	}
	if !ok || received.Manifest != m || received.Generation == w.Generation() {
		return none, fault.Newf(fault.NotFound, "snapshot_gone", "no such snapshot of shard %d was received", old.id)
	}
	r, state, err := s.prepare(ctx, old.id, received)
	if err != nil {
		return none, err
	}
	// FinishInstall would also remove the files of a flush or a rewrite of the new replica, so those wait.
	next, err := r.head.Lock()
	if err != nil {
		return none, errors.Join(err, s.detachFile(r))
	}
	defer next.Unlock()
	if err := w.Supersede(received.Generation); err != nil {
		return none, errors.Join(err, s.detachFile(r))
	}
	s.mu.Lock()
	s.mu.shards[old.id] = r
	s.mu.Unlock()

	s.retire(old, w)
	s.snapshots.ReleaseAll(old.id)
	_ = s.detachFile(old) // A failure does not affect the new content.
	f.FinishInstall(received.Generation)
	if f.HasLeftovers() || f.HasManifestCopy() {
		r.sealed.markUntidy()
	}
	return state, nil
}

// prepare attaches the file of a received snapshot in addition to the shard's own.
func (s *Store) prepare(
	ctx context.Context, id shard.ID, received folder.Received,
) (r *replica, state outbound.AppliedState, err error) {
	for attempt := 1; ; attempt++ {
		r = s.newReplica(id)
		err = r.head.OpenReceived(ctx, received, s.loader(r, &state))
		if !errors.Is(err, failure.ErrReplaced) || attempt == failure.AttemptsMax {
			return r, state, err
		}
	}
}
