// Package offline reads, verifies and moves the shard files of data directories that are not in use. Backup restore and
// disaster recovery build on it.
package offline

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"

	"github.com/raftmetrics/raftmetrics/adapters/datadir/lockedfs"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/engine"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/folder"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/shardfile"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/shard"
)

// Options configure Files.
type Options struct {
	// Scratch is a directory for temporary files, which must exist.
	Scratch        string
	MemoryBytesMax int64
	Threads        int
}

// Files works on shard files with a DuckDB instance of its own. It is not safe for concurrent use.
type Files struct {
	options   Options
	instance  *engine.Instance
	conn      *engine.Conn
	attached  int               // files so far, for unique names
	originals map[string]string // the paths of damaged heads, by those of their salvaged copies
}

const tempBytesMax = 4 << 30

// Open starts DuckDB. Close the result.
func Open(o Options) (*Files, error) {
	f := &Files{options: o, originals: map[string]string{}}
	if err := f.start(); err != nil {
		return nil, err
	}
	return f, nil
}

func (f *Files) start() error {
	instance, err := engine.Open(engine.Options{
		Directory: "/", TempDirectory: f.options.Scratch, TempBytesMax: tempBytesMax,
		MemoryBytesMax: f.options.MemoryBytesMax, Threads: f.options.Threads,
	})
	if err != nil {
		return fmt.Errorf("start duckdb: %w", err)
	}
	conn, err := instance.Connect()
	if err != nil {
		instance.Close()
		return fmt.Errorf("start duckdb: %w", err)
	}
	f.instance, f.conn = instance, conn
	return nil
}

// restart replaces DuckDB if a damaged file has stopped it.
func (f *Files) restart() error {
	if f.instance.Fatal() == nil {
		return nil
	}
	failed := *f
	if err := f.start(); err != nil {
		return err
	}
	failed.Close()
	return nil
}

// Close stops DuckDB.
func (f *Files) Close() {
	f.conn.Close()
	f.instance.Close()
}

// File describes the file of a shard.
type File struct {
	Path    string
	Index   uint64 // of the newest entry of the shard's log that it contains
	Term    uint64 // of that entry
	Samples int64  // expired ones included
	Newest  metric.Timestamp
}

// Paths returns the files in a data directory that may hold the shard, the valid one first. It changes nothing.
func Paths(directory string, id shard.ID) ([]string, error) {
	paths, err := shardFolder(directory, id).Files()
	if errors.Is(err, fs.ErrNotExist) {
		err = nil
	}
	quarantined, errQuarantined := shardFolder(directory, id).QuarantinedFiles()
	return append(paths, quarantined...), errors.Join(err, errQuarantined)
}

func shardFolder(directory string, id shard.ID) folder.Dir {
	return folder.Dir{Path: filepath.Join(directory, folder.Shards, id.String())}
}

// Read describes a head, after it has read all of it and of its sealed files. It does not change the file. An error of
// kind Corrupt means that the file cannot be used.
func (f *Files) Read(ctx context.Context, path, cluster string, id shard.ID) (file File, err error) {
	file.Path = path
	readable, done, err := f.withoutLog(path)
	if err != nil {
		return file, err
	}
	defer func() { err = errors.Join(err, done()) }()
	err = f.with(ctx, readable, "READ_ONLY", func(catalog string) error {
		format, err := shardfile.CheckIdentity(ctx, f.conn, catalog, cluster, id)
		if err != nil {
			return err
		}
		state, err := shardfile.Verify(ctx, f.conn, catalog, format)
		if err != nil {
			return err
		}
		runs, err := shardfile.LoadRuns(ctx, f.conn, catalog)
		file.Index, file.Term, file.Samples = state.Index, state.Term, shardfile.RowsOf(runs)
		for _, r := range runs {
			file.Newest = max(file.Newest, metric.Timestamp(r.To))
		}
		for _, sealed := range shardfile.SealedFiles(runs) {
			if err == nil {
				err = f.sealedBeside(path, id).check(ctx, sealed)
			}
		}
		return err
	})
	return file, err
}

// OpenFile opens the content that Read describes: the sealed files, and then the head.
func (f *Files) OpenFile(ctx context.Context, path string) (sealed []shard.SealedFile, _ io.ReadCloser, err error) {
	readable, done, err := f.withoutLog(path)
	if err != nil {
		return nil, nil, err
	}
	defer func() { _ = done() }() // An open file stays readable.
	err = f.with(ctx, readable, "READ_ONLY", func(catalog string) error {
		runs, err := shardfile.LoadRuns(ctx, f.conn, catalog)
		sealed = shardfile.SealedFiles(runs)
		return err
	})
	if err != nil {
		return nil, nil, err
	}
	head, err := os.Open(readable)
	if err != nil {
		return nil, nil, err
	}
	var files []io.ReadCloser
	for _, file := range sealed {
		files = append(files, folder.ReadSealed(f.folderOf(path), file))
	}
	return sealed, folder.Concat(append(files, head)...), nil
}

// withoutLog returns a path at which DuckDB reads the file as of its last checkpoint. A killed process may leave a
// write-ahead log next to the file, which must not be read: see folder.Dir.Clean. It may also leave torn blocks. Then
// it is a copy, which done removes.
func (f *Files) withoutLog(path string) (readable string, done func() error, err error) {
	_, errLog := os.Stat(path + ".wal")
	if _, errUndo := os.Stat(path + folder.UndoSuffix); errLog != nil && errUndo != nil {
		return path, func() error { return nil }, nil
	}
	from, err := os.Open(path)
	if errors.Is(err, fs.ErrNotExist) { // Attaching it reports that.
		return path, func() error { return nil }, nil
	} else if err != nil {
		return "", nil, err
	}
	defer func() { _ = from.Close() }() // Read-only file.
	readable = filepath.Join(f.options.Scratch, "copy"+strconv.Itoa(f.attached))
	if err = write(readable, from); err == nil {
		err = folder.ApplyUndo(path, readable)
	}
	return readable, func() error { return lockedfs.Remove(readable) }, err
}

// ClusterChange describes the move of shards to a new cluster.
type ClusterChange = shardfile.ClusterChange

// ChangeCluster reassigns a shard in a data directory to a new cluster.
func (f *Files) ChangeCluster(ctx context.Context, directory string, id shard.ID, change ClusterChange) error {
	paths, err := Paths(directory, id)
	if err != nil {
		return err
	}
	for _, path := range paths {
		err = f.with(ctx, path, "", func(catalog string) error {
			// A merge of row groups could drop the bits of NaNs that an earlier release has stored.
			return f.conn.WithMergesMax(ctx, 0, func() error {
				return shardfile.ChangeCluster(ctx, f.conn, catalog, id, change)
			})
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// with calls use while the file is attached as catalog.
func (f *Files) with(ctx context.Context, path, options string, use func(catalog string) error) error {
	f.attached++
	catalog := "file" + strconv.Itoa(f.attached)
	err := shardfile.Attach(ctx, f.conn, path, catalog, options)
	if err == nil {
		err = use(catalog)
		err = errors.Join(err, shardfile.Detach(ctx, f.conn, catalog))
	}
	var known *fault.Error
	switch {
	case err == nil, errors.As(err, &known):
		return err
	case ctx.Err() != nil:
		return context.Cause(ctx)
	}
	return fault.Wrap(err, fault.Corrupt, "shard_corrupt", "the shard's file cannot be read").WithDetail("file", path)
}

// firstGeneration is the generation of a shard's first file.
const firstGeneration = 1

// Place stores data as the files of a shard in a data directory that has none: the sealed files, and then the head. It
// is durable on return.
func Place(directory string, id shard.ID, sealed []shard.SealedFile, data io.Reader) error {
	d := shardFolder(directory, id)
	for _, path := range []string{filepath.Dir(d.Path), d.Path} {
		if err := folder.Make(path); err != nil {
			return err
		}
	}
	for _, file := range sealed {
		if err := write(d.Sealed(file), io.LimitReader(data, file.Bytes)); err != nil {
			return fmt.Errorf("store shard %v: %w", id, err)
		}
	}
	if err := write(d.File(firstGeneration), data); err != nil {
		return fmt.Errorf("store shard %v: %w", id, err)
	}
	return d.Activate(firstGeneration)
}

// write creates a file, durable once its folder is synced. If it fails there is no file.
func write(path string, data io.Reader) error {
	file, err := lockedfs.OpenFile(path, os.O_CREATE|os.O_EXCL|os.O_WRONLY, folder.FileMode)
	if err != nil {
		return err
	}
	_, err = io.Copy(file, data)
	if err = errors.Join(err, file.Sync(), file.Close()); err != nil {
		return errors.Join(err, lockedfs.Remove(path))
	}
	return nil
}
