package raftlog

import (
	"errors"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// failStopFS fails the store at the first change of a file that fails, and discards all later changes. The files then
// stay as after a crash at that moment, while the node shuts down.
//
// Pebble must not see the error. It would panic, retry for ever, or call Logger.Fatalf; if that returns, it goes on to
// delete write-ahead logs whose entries no durable manifest has.
type failStopFS struct {
	vfs.FS
	store *Store
}

// change runs a change of the files, unless the store has failed.
func (s *Store) change(run func() error) {
	if s.failure() != nil {
		return
	}
	if err := run(); err != nil {
		s.fail(errors.New("raft log: " + err.Error())) // not wrapped, so that it never counts as corruption
	}
}

// Create implements vfs.FS.
func (f failStopFS) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	return f.create(func() (vfs.File, error) { return f.FS.Create(name, category) })
}

// ReuseForWrite implements vfs.FS.
func (f failStopFS) ReuseForWrite(from, name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	return f.create(func() (vfs.File, error) { return f.FS.ReuseForWrite(from, name, category) })
}

func (f failStopFS) create(open func() (vfs.File, error)) (vfs.File, error) {
	file := vfs.NewMemFile(nil)
	f.store.change(func() error {
		opened, err := open()
		if err == nil {
			file = opened
		}
		return err
	})
	return failStopFile{file, f.store}, nil
}

// Open implements vfs.FS. After a failure, a file whose writes were discarded would look corrupt.
func (f failStopFS) Open(name string, opts ...vfs.OpenOption) (vfs.File, error) {
	if err := f.store.failure(); err != nil {
		return nil, err
	}
	return f.FS.Open(name, opts...)
}

// OpenDir implements vfs.FS.
func (f failStopFS) OpenDir(name string) (vfs.File, error) {
	dir, err := f.FS.OpenDir(name)
	if err != nil {
		return nil, err
	}
	return failStopFile{dir, f.store}, nil
}

// Rename implements vfs.FS.
func (f failStopFS) Rename(from, to string) error {
	f.store.change(func() error { return f.FS.Rename(from, to) })
	return nil
}

// Remove implements vfs.FS. Its own errors are harmless, since they only leave an obsolete file.
func (f failStopFS) Remove(name string) error {
	if f.store.failed.Load() != nil {
		return nil
	}
	return f.FS.Remove(name)
}

// Unwrap implements vfs.FS.
func (f failStopFS) Unwrap() vfs.FS { return f.FS }

// failStopFile is a file or directory of a failStopFS.
type failStopFile struct {
	vfs.File
	store *Store
}

// Write implements vfs.File.
func (f failStopFile) Write(p []byte) (int, error) {
	f.store.change(func() error {
		_, err := f.File.Write(p)
		return err
	})
	return len(p), nil
}

// Sync implements vfs.File.
func (f failStopFile) Sync() error {
	f.store.change(f.File.Sync)
	return nil
}

// SyncData implements vfs.File.
func (f failStopFile) SyncData() error {
	f.store.change(f.File.SyncData)
	return nil
}

// SyncTo implements vfs.File.
func (f failStopFile) SyncTo(length int64) (fullSync bool, _ error) {
	f.store.change(func() (err error) {
		fullSync, err = f.File.SyncTo(length)
		return err
	})
	return fullSync, nil
}

// Close implements vfs.File.
func (f failStopFile) Close() error {
	err := f.File.Close()
	f.store.change(func() error { return err })
	return nil
}
