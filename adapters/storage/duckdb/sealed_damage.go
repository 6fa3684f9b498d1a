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
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/failure"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/folder"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/head"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/shardfile"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/shard"
)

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

// badRuns returns the runs that are in damaged sealed files.
func (s *sealedSet) badRuns() (runs []shardfile.Run) {
	if s.bad.isEmpty() {
		return nil
	}
	for _, run := range s.head.Runs() {
		if run.File == nil {
			continue
		}
		if _, isBad := s.bad.get(run.File); isBad {
			runs = append(runs, run)
		}
	}
	return runs
}

// allDamage returns the damage of the head and of the sealed files together, or nil if there is none.
func (s *sealedSet) allDamage() *head.Damage {
	runs := s.badRuns()
	if len(runs) == 0 {
		return s.head.Damage()
	}
	return s.head.Damage().WithRuns(runs, failure.ErrBadSealed)
}

// explain returns the error for a failed read of a sealed file, and reports the file if it is damaged.
func (s *sealedSet) explain(file *shardfile.Sealed, err error) error {
	e, fromDuckDB := errors.AsType[*engine.Error](err)
	switch {
	case errors.Is(err, engine.ErrRejected), !fromDuckDB && !failure.IsCorruption(err):
		return err // not about this file
	case len(shardfile.RunsOf(s.head.Runs(), file)) == 0 || s.head.Ended().Err() != nil:
		return failure.ErrReplaced
	}
	isFatal := fromDuckDB && e.IsFatal() && !e.IsIO()
	info, errStat := os.Stat(s.head.Dir().Sealed(file.SealedFile))
	isGone := errors.Is(errStat, fs.ErrNotExist) || (errStat == nil && info.Size() != file.Bytes)
	switch {
	case isGone, isFatal, failure.IsCorruption(err), failure.IsMissingTable(err):
		return s.reportBadFile(file, err, isFatal)
	case e.IsOutOfMemory():
		return err
	}
	// Other errors may be caused by decay in DuckDB's headers, which have no message of their own.
	if errCheck := s.check(s.closing, file); errors.Is(errCheck, failure.ErrBadSealed) {
		return errCheck
	}
	return failure.Unreadable(s.head.ID(), errors.New(err.Error()))
}

// reportBadFile records that a sealed file is damaged, and returns the error that names its days.
func (s *sealedSet) reportBadFile(file *shardfile.Sealed, cause error, isFatal bool) error {
	cause = fmt.Errorf("%w: %s: %s", failure.ErrBadSealed, file.Name(), cause.Error())
	err := new(head.Damage).WithRuns(shardfile.RunsOf(s.head.Runs(), file), cause).Fault(s.head.ID())
	s.bad.add(file, badFile{err: err, isFatal: isFatal})
	s.head.Report(err)
	return err
}

// check compares a sealed file with its checksum, and reports it if they differ.
func (s *sealedSet) check(ctx context.Context, file *shardfile.Sealed) error {
	data := s.open(file)
	_, err := copyAll(ctx, io.Discard, data)
	return errors.Join(err, data.Close())
}

// open returns the content of a sealed file. If that is missing or differs from its checksum, the reader
// reports the file, and returns an error in place of io.EOF.
func (s *sealedSet) open(file *shardfile.Sealed) io.ReadCloser {
	return &sealedReader{Reader: folder.ReadSealed(s.head.Dir(), file.SealedFile), set: s, file: file}
}

type sealedReader struct {
	*folder.Reader
	set  *sealedSet
	file *shardfile.Sealed
}

// Read implements io.Reader.
func (w *sealedReader) Read(b []byte) (int, error) {
	n, err := w.Reader.Read(b)
	s := w.set
	if errors.Is(err, folder.ErrDamaged) && s.head.Ended().Err() == nil &&
		len(shardfile.RunsOf(s.head.Runs(), w.file)) > 0 {
		err = s.reportBadFile(w.file, err, false)
	}
	return n, err
}

// checkIntact returns an error if the shard is known to be damaged, or lacks a sealed file.
// Stored sums would hide that.
func (s *sealedSet) checkIntact() error {
	for _, f := range shardfile.BySealedFile(s.head.Runs()) {
		if !s.head.Dir().HasSealed(f.File.SealedFile) {
			if err := s.check(s.closing, f.File); errors.Is(err, folder.ErrDamaged) {
				return failure.ErrReplaced // A rewrite has just removed it.
			} else if err != nil {
				return err
			}
		}
	}
	if d := s.allDamage(); d != nil {
		return d.Fault(s.head.ID())
	}
	return nil
}

// BadBlocks describes, without blocking, the bad blocks of each shard that is known to have some.
func (s *Store) BadBlocks() (messages []string) {
	for _, r := range s.open() {
		if d := r.sealed.allDamage(); d != nil {
			messages = append(messages, d.Fault(r.id).Message())
		}
	}
	slices.Sort(messages)
	return messages
}
