package raftlog

import (
	"bufio"
	"errors"

	"github.com/cockroachdb/pebble/v2/vfs"
)

const (
	// tableSuffix ends the names of Pebble's tables.
	tableSuffix = ".sst"
	// blobSuffix ends the names of the files with values that tables refer to.
	blobSuffix = ".blob"
	// tableWriteBytes is how much of a table is written at once. Pebble would make a system call for each block.
	tableWriteBytes = 128 << 10
)

// tableFile buffers the writes to a table or blob file. It must wrap vfs.OnDiskFull, which retries writes but not
// syncs.
type tableFile struct {
	vfs.File
	buffer *bufio.Writer
}

func newTableFile(f vfs.File) tableFile { return tableFile{f, bufio.NewWriterSize(f, tableWriteBytes)} }

// Write implements vfs.File.
func (f tableFile) Write(p []byte) (int, error) { return f.buffer.Write(p) }

// Sync implements vfs.File.
func (f tableFile) Sync() error {
	if err := f.buffer.Flush(); err != nil {
		return err
	}
	return f.File.Sync()
}

// SyncData implements vfs.File.
func (f tableFile) SyncData() error {
	if err := f.buffer.Flush(); err != nil {
		return err
	}
	return f.File.SyncData()
}

// SyncTo implements vfs.File.
func (f tableFile) SyncTo(length int64) (fullSync bool, err error) {
	if err := f.buffer.Flush(); err != nil {
		return false, err
	}
	return f.File.SyncTo(length)
}

// Close implements vfs.File.
func (f tableFile) Close() error { return errors.Join(f.buffer.Flush(), f.File.Close()) }
