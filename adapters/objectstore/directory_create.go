package objectstore

import (
	"context"
	"crypto/rand"
	"errors"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/datadir/lockedfs"
)

const (
	// syncEveryBytes keeps each fsync short enough for the stall timeout.
	syncEveryBytes = 32 << 20
	// abandonedAfter is the time without a write after which an upload belongs to a process that was killed.
	abandonedAfter = 24 * time.Hour
	// linkAttempts bounds the attempts to link into a folder that concurrent deletions remove.
	linkAttempts = 5
)

var errNameTaken = errors.New("the name is taken")

// Create implements outbound.ObjectStore. It writes a file in the uploads folder and links it to its name: unlike a
// rename, a link never replaces a file, also on NFS.
func (d *directory) Create(ctx context.Context, name string, write func(io.Writer) error) error {
	if err := d.checkName(name); err != nil {
		return err
	}
	var file *os.File
	err := d.call(ctx, func() (err error) {
		file, err = d.beginUpload()
		return err
	})
	if err != nil {
		return d.unavailable(ctx, "write", name, err)
	}
	defer d.cleanUp(ctx, func() error { return errors.Join(file.Close(), lockedfs.Remove(file.Name())) })

	unsynced := 0
	out := &partWriter{partBytes: transferBytes}
	out.flush = func(part []byte) error {
		err := d.call(ctx, func() error {
			_, err := file.Write(part)
			unsynced += len(part)
			if err != nil || unsynced < syncEveryBytes {
				return err
			}
			unsynced = 0
			return file.Sync()
		})
		if err != nil {
			return d.unavailable(ctx, "write", name, err)
		}
		return nil
	}
	rest, err := out.collect(write)
	if err != nil {
		return err
	}
	if err := out.flush(rest); err != nil {
		return err
	}
	err = d.call(ctx, func() error { return d.commit(file, name) })
	switch {
	case errors.Is(err, errNameTaken):
		return d.exists(name)
	case err != nil:
		return d.unavailable(ctx, "write", name, err)
	}
	return nil
}

func (d *directory) beginUpload() (*os.File, error) {
	if err := d.prepare(); err != nil {
		return nil, err
	}
	name := filepath.Join(d.path(uploadsFolder), rand.Text())
	file, err := lockedfs.OpenFile(name, os.O_CREATE|os.O_EXCL|os.O_WRONLY, fileMode)
	if err != nil {
		return nil, err
	}
	if info, err := file.Stat(); err == nil {
		d.removeAbandoned(info.ModTime())
	}
	return file, nil
}

// removeAbandoned removes old uploads, by the file system's clock. What it fails to remove is left to the next upload.
func (d *directory) removeAbandoned(now time.Time) {
	entries, _ := os.ReadDir(d.path(uploadsFolder))
	for _, entry := range entries {
		if info, err := entry.Info(); err == nil && now.Sub(info.ModTime()) > abandonedAfter {
			_ = lockedfs.Remove(filepath.Join(d.path(uploadsFolder), entry.Name()))
		}
	}
}

// commit makes a complete upload durable under its name.
func (d *directory) commit(file *os.File, name string) error {
	if err := file.Sync(); err != nil {
		return err
	}
	err := fs.ErrNotExist
	for attempt := 0; attempt < linkAttempts && errors.Is(err, fs.ErrNotExist); attempt++ {
		err = d.link(file, name)
	}
	for folder := name; err == nil && folder != "."; {
		folder = path.Dir(folder)
		err = syncFolder(d.path(folder))
	}
	return err
}

func (d *directory) link(file *os.File, name string) error {
	// Once the file system is unmounted the upload is gone, and no folder may be made in its mount point.
	own, err := os.Stat(file.Name())
	if err != nil {
		return err
	}
	if err := lockedfs.MkdirAll(filepath.Dir(d.path(name)), folderMode); err != nil {
		return err
	}
	err = lockedfs.Link(file.Name(), d.path(name))
	if !errors.Is(err, fs.ErrExist) {
		return err
	}
	// NFS reports that the name exists if it repeats a request whose response was lost.
	existing, err := os.Stat(d.path(name))
	if err != nil || os.SameFile(own, existing) {
		return err
	}
	return errNameTaken
}
