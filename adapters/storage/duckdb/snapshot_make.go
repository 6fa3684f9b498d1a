package duckdb

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/raftmetrics/raftmetrics/adapters/datadir/lockedfs"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/failure"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/folder"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/head"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/session"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/shardfile"
	"github.com/raftmetrics/raftmetrics/adapters/storage/snapshot"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/ports/progress"
)

// errNothingDurable is returned for a shard that has never been flushed.
var errNothingDurable = fault.New(fault.Conflict, "snapshot_none", "nothing of the shard is durable yet")

// copyBytes is how much is copied or hashed between two checks of the context.
const copyBytes = 8 << 20

// MakeSnapshot implements outbound.Snapshots. It copies the head as of its last checkpoint while blocking the shard's
// flush, and then verifies the whole copy so that corruption does not propagate. Sealed files are only pinned, and are
// verified as they are read.
func (s *Store) MakeSnapshot(ctx context.Context, id shard.ID) (outbound.ShardSnapshot, error) {
	running, end, err := s.begin(ctx)
	if err != nil {
		return outbound.ShardSnapshot{}, fmt.Errorf("make snapshot of shard %d: %w", id, err)
	}
	defer end()
	r, err := s.usable(id)
	if err != nil {
		return outbound.ShardSnapshot{}, err
	}
	r.snapshots.Lock()
	defer r.snapshots.Unlock()
	if d := r.sealed.allDamage(); d != nil {
		return outbound.ShardSnapshot{}, d.Fault(id)
	}
	made, err := s.makeSnapshot(running, r)
	if failure.IsCorruption(err) {
		err = r.head.LocateDamage(running, session.Queries, err)
	}
	if err != nil {
		r.head.CheckCorrupt(err)
		return outbound.ShardSnapshot{}, fmt.Errorf("make snapshot of shard %d: %w", id, err)
	}
	return made, nil
}

func (s *Store) makeSnapshot(ctx context.Context, r *replica) (outbound.ShardSnapshot, error) {
	path := s.folder(r.id).Snapshot(s.serial.Add(1))
	unpin, made, err := s.copyAndPin(ctx, r, path)
	if err != nil || made.Manifest != nil {
		return made, err
	}
	if err := r.head.PunchCopy(ctx, path); err != nil {
		unpin()
		return outbound.ShardSnapshot{}, errors.Join(err, lockedfs.Remove(path))
	}
	state, runs, err := r.head.InspectCopy(ctx, path)
	m := snapshot.Manifest{Format: snapshot.FormatDuckDB, Shard: r.id, Index: state.Index, Term: state.Term}
	if err == nil {
		m.SHA256, m.Bytes, err = sumFile(ctx, path)
	}
	if err != nil {
		unpin()
		return outbound.ShardSnapshot{}, errors.Join(err, lockedfs.Remove(path))
	}
	m = m.WithSealed(shardfile.SealedFiles(runs))
	return s.snapshots.Add(m, state.AppliedState, shardfile.RowsOf(runs), snapshot.Source{
		Open: func(sealed []shard.SealedFile) (io.ReadCloser, error) { return r.openSnapshot(path, sealed) },
		Remove: func() {
			_ = lockedfs.Remove(path) // If it fails, the next opening of the shard removes the copy.
			unpin()
		},
	}), nil
}

// openSnapshot returns sealed files of r, followed by the copy of its head at path.
func (r *replica) openSnapshot(path string, sealed []shard.SealedFile) (io.ReadCloser, error) {
	copied, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	var files []io.ReadCloser
	for _, file := range sealed {
		files = append(files, r.sealed.open(&shardfile.Sealed{SealedFile: file}))
	}
	return folder.Concat(append(files, copied)...), nil
}

// copyAndPin copies the head of r to path, and pins its sealed files. If a snapshot of the same state already exists,
// it returns that instead.
func (s *Store) copyAndPin(
	ctx context.Context, r *replica, path string,
) (unpin func(), kept outbound.ShardSnapshot, err error) {
	ctx, stopSharing := r.head.ShareProgress(ctx)
	defer stopSharing()
	w, err := r.head.Lock()
	if err != nil {
		return nil, kept, err
	}
	defer w.Unlock()
	durable := w.Durable()
	if durable == 0 {
		return nil, kept, errNothingDurable
	}
	if kept, ok := s.snapshots.At(r.id, durable); ok {
		return nil, kept, nil
	}
	if err := s.snapshots.EnsureCapacity(r.id); err != nil {
		return nil, kept, err
	}
	if err := w.Reopen(ctx); err != nil { // A failed write may have torn blocks.
		return nil, kept, err
	}
	if err := s.copyFile(ctx, w, path); err != nil {
		return nil, kept, err
	}
	if s.stateOfFiles(r).AwaitsErasure() {
		r.hasUnerasedSnapshot.Store(true)
	}
	return s.pin(r.id, shardfile.SealedFiles(r.head.Runs())), kept, nil
}

// copyFile copies the head to path.
func (s *Store) copyFile(ctx context.Context, w head.Writer, path string) error {
	from, err := os.Open(w.Path())
	if err != nil {
		return err
	}
	defer func() { _ = from.Close() }() // Read-only file.
	info, err := from.Stat()
	if err != nil {
		return err
	}
	if err := s.checkDiskSpace(info.Size()); err != nil {
		return err
	}
	to, err := lockedfs.OpenFile(path, os.O_CREATE|os.O_EXCL|os.O_WRONLY, folder.FileMode)
	if err != nil {
		return err
	}
	_, err = copyAll(ctx, to, from)
	if err = errors.Join(err, to.Close()); err != nil {
		return errors.Join(failure.OfDisk(err), lockedfs.Remove(path))
	}
	return nil
}

// copyAll copies everything from from to to. Between two files, the kernel does the copying.
func copyAll(ctx context.Context, to io.Writer, from io.Reader) (bytes int64, err error) {
	for {
		if ctx.Err() != nil {
			return bytes, context.Cause(ctx)
		}
		n, err := io.CopyN(to, from, copyBytes)
		bytes += n
		progress.Advance(ctx)
		if errors.Is(err, io.EOF) {
			return bytes, nil
		}
		if err != nil {
			return bytes, err
		}
	}
}

// sumFile returns the checksum and the size of a file.
func sumFile(ctx context.Context, path string) (sum [sha256.Size]byte, bytes int64, err error) {
	file, err := os.Open(path)
	if err != nil {
		return sum, 0, err
	}
	defer func() { _ = file.Close() }() // Read-only file.
	hash := sha256.New()
	bytes, err = copyAll(ctx, hash, file)
	return [sha256.Size]byte(hash.Sum(nil)), bytes, err
}

// checkDiskSpace returns an error if writing the given number of bytes would leave less than DiskFreeBytesMin free.
func (s *Store) checkDiskSpace(bytes int64) error {
	free, err := s.spill.FreeBytesFor(bytes)
	if err != nil {
		return err
	}
	if free-bytes < s.options.DiskFreeBytesMin {
		return failure.ErrDiskFull
	}
	return nil
}

// OpenSnapshot implements outbound.Snapshots.
func (s *Store) OpenSnapshot(_ context.Context, id shard.ID, manifest []byte) (outbound.SnapshotData, error) {
	data, err := s.snapshots.Open(id, manifest)
	if err != nil {
		return outbound.SnapshotData{}, fmt.Errorf("open snapshot of shard %d: %w", id, err)
	}
	return data, nil
}

// OmitSealed implements outbound.Snapshots.
func (s *Store) OmitSealed(manifest []byte, omit shard.SealedSet) ([]byte, error) {
	return snapshot.OmitSealed(manifest, omit)
}

// ReleaseSnapshot implements outbound.Snapshots.
func (s *Store) ReleaseSnapshot(id shard.ID, manifest []byte) { s.snapshots.Release(id, manifest) }
