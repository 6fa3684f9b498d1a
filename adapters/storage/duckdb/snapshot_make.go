package duckdb

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"os"
	"strconv"

	"github.com/raftmetrics/raftmetrics/adapters/datadir/lockedfs"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/engine"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/folder"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/shardfile"
	"github.com/raftmetrics/raftmetrics/adapters/storage/snapshot"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// errNothingDurable is returned for a shard that has never been flushed.
var errNothingDurable = fault.New(fault.Conflict, "snapshot_none", "nothing of the shard is durable yet")

// copyBytes is how much is copied or hashed between two checks of the context.
const copyBytes = 8 << 20

// MakeSnapshot implements outbound.Snapshots. It copies the file as of its last checkpoint while blocking the shard's
// flush, and then verifies the whole copy so that corruption does not propagate.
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
	if d := r.damage.Load(); d != nil {
		return outbound.ShardSnapshot{}, d.fault(id)
	}
	made, err := s.makeSnapshot(running, r)
	if isCorruption(err) {
		err = s.locateDamage(running, forQueries, err, r)
	}
	if err != nil {
		s.checkCorrupt(r, err)
		return outbound.ShardSnapshot{}, fmt.Errorf("make snapshot of shard %d: %w", id, err)
	}
	return made, nil
}

func (s *Store) makeSnapshot(ctx context.Context, r *replica) (outbound.ShardSnapshot, error) {
	path := s.folder(r.id).Snapshot(s.serial.Add(1))
	bytes, made, err := s.copyFile(ctx, r, path)
	if err != nil || made.Manifest != nil {
		return made, err
	}
	state, samples, err := s.inspect(ctx, r, path)
	m := snapshot.Manifest{
		Format: snapshot.FormatDuckDB, Shard: r.id, Index: state.Index, Term: state.Term, Bytes: bytes,
	}
	if err == nil {
		m.SHA256, err = sumFile(ctx, path)
	}
	if err != nil {
		return outbound.ShardSnapshot{}, errors.Join(err, lockedfs.Remove(path))
	}
	return s.snapshots.Add(m, state, samples, snapshot.Source{
		Open:   func() (io.ReadCloser, error) { return os.Open(path) },
		Remove: func() { _ = lockedfs.Remove(path) }, // If it fails, the next opening of the shard removes the copy.
	}), nil
}

// copyFile copies the file of r to path. If a snapshot of the same state already exists, it returns that instead.
func (s *Store) copyFile(
	ctx context.Context, r *replica, path string,
) (bytes int64, kept outbound.ShardSnapshot, err error) {
	r.flush.Lock()
	defer r.flush.Unlock()
	if r.retired {
		return 0, kept, errClosedShard(r.id)
	}
	_, _, durable := r.takeCut()
	if durable == 0 {
		return 0, kept, errNothingDurable
	}
	if kept, ok := s.snapshots.At(r.id, durable); ok {
		return 0, kept, nil
	}
	if err := s.snapshots.EnsureCapacity(r.id); err != nil {
		return 0, kept, err
	}
	if err := s.reopen(ctx, r); err != nil { // A failed write may have torn blocks.
		return 0, kept, err
	}
	// The file must not be detached or replaced meanwhile.
	r.file.RLock()
	defer r.file.RUnlock()
	from, err := os.Open(s.folder(r.id).File(r.generation))
	if err != nil {
		return 0, kept, err
	}
	defer func() { _ = from.Close() }() // Read-only file.
	info, err := from.Stat()
	if err != nil {
		return 0, kept, err
	}
	if err := s.checkDiskSpace(info.Size()); err != nil {
		return 0, kept, err
	}
	to, err := lockedfs.OpenFile(path, os.O_CREATE|os.O_EXCL|os.O_WRONLY, folder.FileMode)
	if err != nil {
		return 0, kept, err
	}
	bytes, err = copyAll(ctx, to, from)
	if err = errors.Join(err, to.Close()); err != nil {
		return 0, kept, errors.Join(diskError(err), lockedfs.Remove(path))
	}
	return bytes, kept, nil
}

// copyAll copies everything from from to to. Between two files, the kernel does the copying.
func copyAll(ctx context.Context, to io.Writer, from io.Reader) (bytes int64, err error) {
	for {
		if ctx.Err() != nil {
			return bytes, context.Cause(ctx)
		}
		n, err := io.CopyN(to, from, copyBytes)
		bytes += n
		if errors.Is(err, io.EOF) {
			return bytes, nil
		}
		if err != nil {
			return bytes, err
		}
	}
}

func sumFile(ctx context.Context, path string) (sum [sha256.Size]byte, err error) {
	file, err := os.Open(path)
	if err != nil {
		return sum, err
	}
	defer func() { _ = file.Close() }() // Read-only file.
	hash := sha256.New()
	if _, err := copyAll(ctx, hash, file); err != nil {
		return sum, err
	}
	return [sha256.Size]byte(hash.Sum(nil)), nil
}

// checkDiskSpace returns an error if writing the given number of bytes would leave less than DiskFreeBytesMin free.
func (s *Store) checkDiskSpace(bytes int64) error {
	free, err := s.options.Disk.FreeBytes()
	if err != nil {
		return err
	}
	if free-bytes < s.options.DiskFreeBytesMin {
		return errDiskFull
	}
	return nil
}

// inspect reads the whole file at path, a copy of a file of shard r.id, and returns its state and the number of its
// samples. It returns Corrupt if any data in it is corrupt.
func (s *Store) inspect(ctx context.Context, r *replica, path string) (outbound.AppliedState, int64, error) {
	probe := &replica{id: r.id, catalog: "look" + strconv.FormatUint(s.serial.Add(1), 10)}
	var state shardfile.State
	var runs []shardfile.Run
	err := s.with(ctx, forFlushes, func(ctx context.Context, c *engine.Conn) error {
		err := shardfile.Attach(ctx, c, path, probe.catalog, "READ_ONLY")
		var format shardfile.Format
		if err == nil {
			format, err = shardfile.CheckIdentity(ctx, c, probe.catalog, s.options.Cluster, probe.id)
		}
		if err == nil {
			state, err = shardfile.Verify(ctx, c, probe.catalog, format)
		}
		if err == nil {
			runs, err = shardfile.LoadRuns(ctx, c, probe.catalog)
		}
		err = asCorrupt(ctx, r.id, err)
		return errors.Join(err, shardfile.Detach(ctx, c, probe.catalog))
	}, probe)
	return state.AppliedState, shardfile.RowsOf(runs), err
}

// OpenSnapshot implements outbound.Snapshots.
func (s *Store) OpenSnapshot(_ context.Context, id shard.ID, manifest []byte) (outbound.SnapshotData, error) {
	data, err := s.snapshots.Open(id, manifest)
	if err != nil {
		return outbound.SnapshotData{}, fmt.Errorf("open snapshot of shard %d: %w", id, err)
	}
	return data, nil
}

// ReleaseSnapshot implements outbound.Snapshots.
func (s *Store) ReleaseSnapshot(id shard.ID, manifest []byte) { s.snapshots.Release(id, manifest) }
