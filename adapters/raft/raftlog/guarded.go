package raftlog

import (
	"io"
	"io/fs"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/raftmetrics/raftmetrics/adapters/datadir/lockedfs"
)

// guardedFS changes no file once the data directory has been replaced. It reads none either, since the entries of
// another log must not be sent to other nodes.
type guardedFS struct{ vfs.FS }

// Create implements vfs.FS.
func (g guardedFS) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	if err := lockedfs.Check(name); err != nil {
		return nil, err
	}
	return g.FS.Create(name, category)
}

// Open implements vfs.FS.
func (g guardedFS) Open(name string, opts ...vfs.OpenOption) (vfs.File, error) {
	if err := lockedfs.Check(name); err != nil {
		return nil, err
	}
	return g.FS.Open(name, opts...)
}

// OpenReadWrite implements vfs.FS.
func (g guardedFS) OpenReadWrite(
	name string, category vfs.DiskWriteCategory, opts ...vfs.OpenOption,
) (vfs.File, error) {
	if err := lockedfs.Check(name); err != nil {
		return nil, err
	}
	return g.FS.OpenReadWrite(name, category, opts...)
}

// ReuseForWrite implements vfs.FS.
func (g guardedFS) ReuseForWrite(from, name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	if err := lockedfs.Check(from, name); err != nil {
		return nil, err
	}
	return g.FS.ReuseForWrite(from, name, category)
}

// Lock implements vfs.FS.
func (g guardedFS) Lock(name string) (io.Closer, error) {
	if err := lockedfs.Check(name); err != nil {
		return nil, err
	}
	return g.FS.Lock(name)
}

// Link implements vfs.FS.
func (g guardedFS) Link(from, to string) error {
	if err := lockedfs.Check(from, to); err != nil {
		return err
	}
	return g.FS.Link(from, to)
}

// Rename implements vfs.FS.
func (g guardedFS) Rename(from, to string) error {
	if err := lockedfs.Check(from, to); err != nil {
		return err
	}
	return g.FS.Rename(from, to)
}

// Remove implements vfs.FS.
func (g guardedFS) Remove(name string) error {
	if err := lockedfs.Check(name); err != nil {
		return err
	}
	return g.FS.Remove(name)
}

// RemoveAll implements vfs.FS.
func (g guardedFS) RemoveAll(name string) error {
	if err := lockedfs.Check(name); err != nil {
		return err
	}
	return g.FS.RemoveAll(name)
}

// MkdirAll implements vfs.FS.
func (g guardedFS) MkdirAll(dir string, mode fs.FileMode) error {
	if err := lockedfs.Check(dir); err != nil {
		return err
	}
	return g.FS.MkdirAll(dir, mode)
}

// Unwrap implements vfs.FS.
func (g guardedFS) Unwrap() vfs.FS { return g.FS }
