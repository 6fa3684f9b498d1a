package duckdb

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"slices"
	"sync"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/engine"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/folder"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/shardfile"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/shard"
)

// errBadSealed is the cause of the faults of a damaged sealed file. They do not wrap DuckDB's error, so that nothing
// takes them for damage of the head.
var errBadSealed = errors.New("a sealed file is damaged")

// badFile is a sealed file that is known to be damaged. Its intact blocks are still read.
type badFile struct {
	err     *fault.Error
	isFatal bool // reading it has stopped DuckDB, so it is not attached again
}

// badFiles are the damaged sealed files of a replica.
type badFiles struct {
	mu    sync.Mutex
	files map[shard.SealedFile]badFile
}

func (b *badFiles) get(file *shardfile.Sealed) (badFile, bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	bad, known := b.files[file.SealedFile]
	return bad, known
}

func (b *badFiles) add(file *shardfile.Sealed, bad badFile) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.files == nil {
		b.files = map[shard.SealedFile]badFile{}
	}
	bad.isFatal = bad.isFatal || b.files[file.SealedFile].isFatal
	b.files[file.SealedFile] = bad
}

func (b *badFiles) isEmpty() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return len(b.files) == 0
}

// badRuns returns the runs of r that are in damaged sealed files.
func (r *replica) badRuns() (runs []shardfile.Run) {
	if r.badFiles.isEmpty() {
		return nil
	}
	for _, run := range r.runList() {
		if run.File == nil {
			continue
		}
		if _, isBad := r.badFiles.get(run.File); isBad {
			runs = append(runs, run)
		}
	}
	return runs
}

// allDamage returns the damage of the head and of the sealed files together, or nil if there is none.
func (r *replica) allDamage() *damage {
	head, runs := r.damage.Load(), r.badRuns()
	if len(runs) == 0 {
		return head
	}
	all := &damage{windows: shardfile.NewExtent(runs).Overlapping(shardfile.Always), cause: errBadSealed}
	if head != nil {
		all.windows = slices.Concat(all.windows, head.windows)
	}
	return all
}

// explainSealed returns the error for a failed read of a sealed file of r, and reports the file if it is damaged.
func (s *Store) explainSealed(r *replica, file *shardfile.Sealed, err error) error {
	e, fromDuckDB := errors.AsType[*engine.Error](err)
	switch {
	case errors.Is(err, engine.ErrRejected), !fromDuckDB && !isCorruption(err):
		return err // not about this file
	case len(shardfile.RunsOf(r.runList(), file)) == 0 || r.ended.Err() != nil:
		return errReplaced
	}
	isFatal := fromDuckDB && e.IsFatal() && !e.IsIO()
	info, errStat := os.Stat(s.folder(r.id).Sealed(file.SealedFile))
	isGone := errors.Is(errStat, fs.ErrNotExist) || (errStat == nil && info.Size() != file.Bytes)
	switch {
	case isGone, isFatal, isCorruption(err), isMissingTable(err):
		return s.reportBadFile(r, file, err, isFatal)
	case e.IsOutOfMemory():
		return err
	}
	// Other errors may be caused by decay in DuckDB's headers, which have no message of their own.
	if errCheck := s.checkSealed(s.closing, r, file); errors.Is(errCheck, errBadSealed) {
		return errCheck
	}
	return unreadable(r.id, errors.New(err.Error()))
}

// reportBadFile records that a sealed file is damaged, and returns the error that names its days.
func (s *Store) reportBadFile(r *replica, file *shardfile.Sealed, cause error, isFatal bool) error {
	d := &damage{
		windows: shardfile.NewExtent(shardfile.RunsOf(r.runList(), file)).Overlapping(shardfile.Always),
		cause:   fmt.Errorf("%w: %s: %s", errBadSealed, file.Name(), cause.Error()),
	}
	err := d.fault(r.id)
	r.badFiles.add(file, badFile{err: err, isFatal: isFatal})
	s.report(r, err)
	return err
}

// checkSealed compares a sealed file of r with its checksum, and reports it if they differ.
func (s *Store) checkSealed(ctx context.Context, r *replica, file *shardfile.Sealed) error {
	data := s.openSealed(r, file)
	_, err := copyAll(ctx, io.Discard, data)
	return errors.Join(err, data.Close())
}

// openSealed returns the content of a sealed file of r. If that is missing or differs from its checksum, the reader
// reports the file, and returns an error in place of io.EOF.
func (s *Store) openSealed(r *replica, file *shardfile.Sealed) io.ReadCloser {
	return &sealedReader{Reader: folder.ReadSealed(s.folder(r.id), file.SealedFile), store: s, replica: r, file: file}
}

type sealedReader struct {
	*folder.Reader
	store   *Store
	replica *replica
	file    *shardfile.Sealed
}

// Read implements io.Reader.
func (w *sealedReader) Read(b []byte) (int, error) {
	n, err := w.Reader.Read(b)
	r := w.replica
	if errors.Is(err, folder.ErrDamaged) && r.ended.Err() == nil && len(shardfile.RunsOf(r.runList(), w.file)) > 0 {
		err = w.store.reportBadFile(r, w.file, err, false)
	}
	return n, err
}
