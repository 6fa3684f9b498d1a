package raftlog

import (
	"errors"

	"github.com/cockroachdb/pebble/v2/vfs"
)

const (
	// tableSuffix ends the names of Pebble's tables.
	tableSuffix = ".sst"
	// tableWriteBytes is how much of a table is written at once. Pebble would make a system call for each block.
	tableWriteBytes = 128 << 10
)

// tableFile is a table that is being written. Unlike with a bufio.Writer a write that failed may be repeated, as it is once a full disk
// has room again.
type tableFile struct {
	vfs.File
	waiting []byte
}

// Write implements vfs.File.
func (f *tableFile) Write(p []byte) (int, error) {
	if len(f.waiting)+len(p) > tableWriteBytes {
		if err := f.flush(); err != nil {
			return 0, err
		}
	}
	if len(p) > tableWriteBytes {
		return f.File.Write(p)
	}
	if f.waiting == nil {
		f.waiting = make([]byte, 0, tableWriteBytes)
	}
	f.waiting = append(f.waiting, p...)
	return len(p), nil
}

func (f *tableFile) flush() error {
	if len(f.waiting) == 0 {
		return nil
	}
	n, err := f.File.Write(f.waiting)
	f.waiting = f.waiting[:copy(f.waiting, f.waiting[n:])]
	return err
}

// Sync implements vfs.File.
func (f *tableFile) Sync() error {
	if err := f.flush(); err != nil {
		return err
	}
	return f.File.Sync()
}

// SyncData implements vfs.File.
func (f *tableFile) SyncData() error {
	if err := f.flush(); err != nil {
		return err
	}
	return f.File.SyncData()
}

// SyncTo implements vfs.File.
func (f *tableFile) SyncTo(length int64) (fullSync bool, err error) {
	if err := f.flush(); err != nil {
		return false, err
	}
	return f.File.SyncTo(length)
}

// Close implements vfs.File.
func (f *tableFile) Close() error { return errors.Join(f.flush(), f.File.Close()) }
