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
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/plan"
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
	if d := r.allDamage(); d != nil {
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
	unpin, made, err := s.copyAndPin(ctx, r, path)
	if err != nil || made.Manifest != nil {
		return made, err
	}
	if err := s.clearFreeBlocks(ctx, r, path); err != nil {
		unpin()
		return outbound.ShardSnapshot{}, errors.Join(err, lockedfs.Remove(path))
	}
	state, runs, err := s.inspect(ctx, r, path)
	m := snapshot.Manifest{Format: snapshot.FormatDuckDB, Shard: r.id, Index: state.Index, Term: state.Term}
	if err == nil {
		m.SHA256, m.Bytes, err = sumFile(ctx, path)
	}
	if err != nil {
		unpin()
		return outbound.ShardSnapshot{}, errors.Join(err, lockedfs.Remove(path))
	}
	return s.snapshots.Add(m.WithSealed(shardfile.SealedFiles(runs)), state, shardfile.RowsOf(runs), snapshot.Source{
		Open: func(sealed []shard.SealedFile) (io.ReadCloser, error) { return s.openSnapshot(r, path, sealed) },
		Remove: func() {
			_ = lockedfs.Remove(path) // If it fails, the next opening of the shard removes the copy.
			unpin()
		},
	}), nil
}

// openSnapshot returns sealed files of r, followed by the copy of its head at path.
func (s *Store) openSnapshot(r *replica, path string, sealed []shard.SealedFile) (io.ReadCloser, error) {
	head, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	var files []io.ReadCloser
	for _, file := range sealed {
		files = append(files, s.openSealed(r, &shardfile.Sealed{SealedFile: file}))
	}
	return folder.Concat(append(files, head)...), nil
}

// copyAndPin copies the head of r to path, and pins its sealed files. If a snapshot of the same state already exists,
// it returns that instead.
func (s *Store) copyAndPin(
	ctx context.Context, r *replica, path string,
) (unpin func(), kept outbound.ShardSnapshot, err error) {
	r.flush.Lock()
	defer r.flush.Unlock()
	if r.retired {
		return nil, kept, errClosedShard(r.id)
	}
	_, _, durable := r.takeCut()
	if durable == 0 {
		return nil, kept, errNothingDurable
	}
	if kept, ok := s.snapshots.At(r.id, durable); ok {
		return nil, kept, nil
	}
	if err := s.snapshots.EnsureCapacity(r.id); err != nil {
		return nil, kept, err
	}
	if err := s.reopen(ctx, r); err != nil { // A failed write may have torn blocks.
		return nil, kept, err
	}
	if err := s.copyFile(ctx, r, path); err != nil {
		return nil, kept, err
	}
	return s.pin(r.id, shardfile.SealedFiles(r.runList())), kept, nil
}

// copyFile copies the head of r to path. The caller holds the flush lock.
func (s *Store) copyFile(ctx context.Context, r *replica, path string) error {
	// The file must not be detached or replaced meanwhile.
	r.file.RLock()
	defer r.file.RUnlock()
	from, err := os.Open(s.folder(r.id).File(r.generation))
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
		return errors.Join(diskError(err), lockedfs.Remove(path))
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
	free, err := s.options.Disk.FreeBytes()
	if err != nil {
		return err
	}
	if free-bytes < s.options.DiskFreeBytesMin {
		return errDiskFull
	}
	return nil
}

// inspect reads the whole file at path, a copy of a head of shard r.id, and returns its state and its runs.
// It returns Corrupt if any data in it is corrupt.
func (s *Store) inspect(ctx context.Context, r *replica, path string) (outbound.AppliedState, []shardfile.Run, error) {
	var state shardfile.State
	var runs []shardfile.Run
	err := s.withCopy(ctx, r, path,
		func(ctx context.Context, c *engine.Conn, probe *replica, format shardfile.Format) (err error) {
			state, err = shardfile.Verify(ctx, c, probe.catalog, format)
			if err == nil {
				runs, err = shardfile.LoadRuns(ctx, c, probe.catalog)
			}
			return err
		})
	return state.AppliedState, runs, err
}

// clearBytesMin is the free space of a head from which listing its blocks pays.
const clearBytesMin = 4 << 20

// clearFreeBlocks turns the free blocks in a copy of the head of r into holes. They hold what compactions and seals
// have left behind, which an incremental backup would upload. The evidence is that of punchFreeBlocks.
func (s *Store) clearFreeBlocks(ctx context.Context, r *replica, path string) error {
	if r.space.Load().Free < clearBytesMin {
		return nil
	}
	var used map[int64]bool
	var file *plan.Space
	err := s.withCopy(ctx, r, path,
		func(ctx context.Context, c *engine.Conn, probe *replica, format shardfile.Format) (err error) {
			used, err = shardfile.UsedBlocks(ctx, c, probe.catalog, format)
			if err == nil {
				err = probe.measure(ctx, c)
			}
			file = probe.space.Load()
			return err
		})
	if err != nil || int64(len(used))*folder.BlockBytes != file.Used() {
		return err
	}
	return folder.ReleaseBlocks(path, file.Bytes/folder.BlockBytes, used)
}

// withCopy calls use while the file at path, a copy of a head of shard r.id, is attached as probe.
func (s *Store) withCopy(
	ctx context.Context, r *replica, path string,
	use func(ctx context.Context, c *engine.Conn, probe *replica, format shardfile.Format) error,
) error {
	probe := &replica{id: r.id, catalog: "look" + strconv.FormatUint(s.serial.Add(1), 10), measuring: &s.measuring}
	return s.with(ctx, forFlushes, func(ctx context.Context, c *engine.Conn) error {
		err := shardfile.Attach(ctx, c, path, probe.catalog, "READ_ONLY")
		var format shardfile.Format
		if err == nil {
			format, err = shardfile.CheckIdentity(ctx, c, probe.catalog, s.options.Cluster, probe.id)
		}
		if err == nil {
			err = use(ctx, c, probe, format)
		}
		err = asCorrupt(ctx, r.id, err)
		return errors.Join(err, probe.detach(ctx, c))
	}, probe)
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
