package memory

import (
	"bytes"
	"context"
	"crypto/sha256"
	"fmt"
	"io"

	"github.com/raftmetrics/raftmetrics/adapters/storage/snapshot"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// errNothingDurable is for a shard that was never flushed.
var errNothingDurable = fault.New(fault.Conflict, "snapshot_none", "nothing of the shard is durable yet")

// MakeSnapshot implements outbound.Snapshots. The snapshot shares the immutable image.
func (s *Store) MakeSnapshot(ctx context.Context, id shard.ID) (outbound.ShardSnapshot, error) {
	r, err := s.replica(id)
	if err != nil {
		return outbound.ShardSnapshot{}, err
	}
	r.snapshots.Lock()
	defer r.snapshots.Unlock()
	if ctx.Err() != nil {
		return outbound.ShardSnapshot{}, fmt.Errorf("make snapshot of shard %d: %w", id, context.Cause(ctx))
	}
	i := s.options.Disk.load(id)
	if i.state.Index == 0 {
		return outbound.ShardSnapshot{}, errNothingDurable
	}
	if made, ok := s.snapshots.At(id, i.state.Index); ok {
		return made, nil
	}
	if err := s.snapshots.EnsureCapacity(id); err != nil {
		return outbound.ShardSnapshot{}, err
	}
	m := snapshot.Manifest{Format: snapshot.FormatMemory, Shard: id, Index: i.state.Index, Term: i.state.Term}
	sum := sha256.New()
	for part := range i.parts() {
		m.Bytes += int64(len(part))
		sum.Write(part)
	}
	m.SHA256 = [sha256.Size]byte(sum.Sum(nil))
	state := withoutData(i.state)
	return s.snapshots.Add(m, state, i.samples(), snapshot.Source{
		Open:   func([]shard.SealedFile) (io.ReadCloser, error) { return newImageReader(i), nil },
		Remove: func() {},
	}), nil
}

// OpenSnapshot implements outbound.Snapshots.
func (s *Store) OpenSnapshot(_ context.Context, id shard.ID, manifest []byte) (outbound.SnapshotData, error) {
	return s.snapshots.Open(id, manifest)
}

// OmitSealed implements outbound.Snapshots.
func (s *Store) OmitSealed(manifest []byte, omit shard.SealedSet) ([]byte, error) {
	return snapshot.OmitSealed(manifest, omit)
}

// ReleaseSnapshot implements outbound.Snapshots.
func (s *Store) ReleaseSnapshot(id shard.ID, manifest []byte) { s.snapshots.Release(id, manifest) }

// ReceiveSnapshot implements outbound.Snapshots.
func (s *Store) ReceiveSnapshot(_ context.Context, id shard.ID, manifest []byte) (outbound.SnapshotWriter, error) {
	r, err := s.replica(id)
	if err != nil {
		return nil, err
	}
	m, err := snapshot.DecodeFor(manifest, snapshot.FormatMemory, id)
	if err != nil {
		return nil, err
	}
	if m.Bytes > s.options.BytesMax {
		return nil, fault.Newf(fault.DiskFull, "disk_full", "the snapshot has %d bytes, but the memory limit is %d",
			m.Bytes, s.options.BytesMax)
	}
	if !r.receiving.CompareAndSwap(false, true) {
		return nil, fault.Newf(fault.Conflict, "snapshot_receiving",
			"a snapshot of shard %d is being received already", id)
	}
	w := &receiver{store: s, replica: r, manifest: m}
	w.checker = snapshot.NewChecker(&w.data, m)
	return w, nil
}

// receiver collects a snapshot's data in memory.
type receiver struct {
	store    *Store
	replica  *replica
	manifest snapshot.Manifest
	data     bytes.Buffer
	checker  *snapshot.Checker
}

// Request implements outbound.SnapshotWriter. There are no sealed files to omit.
func (w *receiver) Request() []byte { return w.manifest.Describe().Manifest }

// Write implements outbound.SnapshotWriter.
func (w *receiver) Write(b []byte) (int, error) { return w.checker.Write(b) }

// Commit implements outbound.SnapshotWriter.
func (w *receiver) Commit(context.Context) error {
	defer w.replica.receiving.Store(false)
	if err := w.checker.Check(); err != nil {
		return err
	}
	i, err := decodeImage(w.data.Bytes(), w.store.options.SeriesMax)
	if err != nil {
		return err
	}
	if i.state.Index != w.manifest.Index || i.state.Term != w.manifest.Term {
		return errImage
	}
	id := w.manifest.Shard
	if r, err := w.store.replica(id); err != nil || r != w.replica {
		return fault.Newf(fault.Unavailable, "shard_closed", "shard %d was closed or replaced meanwhile", id)
	}
	w.store.options.Disk.receive(id, received{manifest: w.manifest, image: i})
	return nil
}

// Abort implements outbound.SnapshotWriter.
func (w *receiver) Abort() error {
	w.replica.receiving.Store(false)
	return nil
}

// ReceivedSnapshot implements outbound.Snapshots.
func (s *Store) ReceivedSnapshot(_ context.Context, id shard.ID) (outbound.ShardSnapshot, bool, error) {
	if _, err := s.replica(id); err != nil {
		return outbound.ShardSnapshot{}, false, err
	}
	got, ok := s.options.Disk.received(id)
	if !ok {
		return outbound.ShardSnapshot{}, false, nil
	}
	return got.manifest.Describe(), true, nil
}

// InstallSnapshot implements outbound.Snapshots.
func (s *Store) InstallSnapshot(ctx context.Context, id shard.ID, manifest []byte) (outbound.AppliedState, error) {
	old, err := s.replica(id)
	if err != nil {
		return outbound.AppliedState{}, err
	}
	m, err := snapshot.DecodeFor(manifest, snapshot.FormatMemory, id)
	if err != nil {
		return outbound.AppliedState{}, err
	}
	old.flush.Lock()
	defer old.flush.Unlock()
	if err := ctx.Err(); err != nil {
		return outbound.AppliedState{}, fmt.Errorf("install snapshot of shard %d: %w", id, context.Cause(ctx))
	}
	got, ok := s.options.Disk.received(id)
	if !ok || got.manifest != m {
		return outbound.AppliedState{}, fault.Newf(fault.NotFound, "snapshot_gone",
			"no such snapshot of shard %d was received", id)
	}
	r, err := newReplica(got.image, s.options.SeriesMax)
	if err != nil {
		return outbound.AppliedState{}, fmt.Errorf("install snapshot of shard %d: %w", id, err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.mu.shards[id] != old {
		return outbound.AppliedState{}, errClosedShard(id)
	}
	s.options.Disk.install(id)
	old.retired = true
	s.mu.shards[id] = r
	s.snapshots.ReleaseAll(id)
	return withoutData(got.image.state), nil
}

// Quarantine implements outbound.ShardKeeper. It keeps nothing of the corrupt content.
func (s *Store) Quarantine(ctx context.Context, id shard.ID) error { return s.Destroy(ctx, id) }

// Destroy implements outbound.ShardKeeper.
func (s *Store) Destroy(_ context.Context, id shard.ID) error {
	if r, err := s.replica(id); err == nil {
		r.flush.Lock()
		defer r.flush.Unlock()
		r.retired = true
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.mu.shards, id)
	s.options.Disk.destroy(id)
	s.snapshots.ReleaseAll(id)
	return nil
}
