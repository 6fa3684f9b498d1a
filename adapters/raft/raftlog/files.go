package raftlog

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"strconv"
	"strings"
	"sync"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/atomicfs"

	"github.com/raftmetrics/raftmetrics/adapters/datadir/lockedfs"
)

// Permissions of the store's files: the log has every sample, and the votes of the node's replicas.
const (
	dirMode  fs.FileMode = 0o700
	fileMode fs.FileMode = 0o600
)

// privateFS is the operating system's file system, with files that only their owner can read. Pebble creates files with
// the process's umask, so their mode is changed afterwards. Until then the mode of the directory protects them.
type privateFS struct{ vfs.FS }

// PrivateFS returns the file system for a node's log.
func PrivateFS() vfs.FS { return privateFS{guardedFS{vfs.Default}} }

// Create implements vfs.FS.
func (p privateFS) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	f, err := p.FS.Create(name, category)
	if err == nil && strings.HasSuffix(name, logSuffix) {
		f = walFile{f}
	}
	return private(name, f, err)
}

// Pebble preallocates a full memtable's size for each write-ahead log, and keeps up to five logs for reuse. The logs of
// a small node are flushed long before they are full, so most of that space would be wasted.
const (
	logReservedBytesMax = 1 << 20
	// logReusedBytesMax bounds the size of a reused log, so that the logs also shrink after an import.
	logReusedBytesMax = memtableBytesDefault
)

// walFile is a write-ahead log.
type walFile struct{ vfs.File }

// Preallocate implements vfs.File.
func (f walFile) Preallocate(offset, length int64) error {
	if offset >= logReservedBytesMax {
		return nil
	}
	return f.File.Preallocate(offset, min(length, logReservedBytesMax-offset))
}

// ReuseForWrite implements vfs.FS.
func (p privateFS) ReuseForWrite(from, name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	info, err := p.FS.Stat(from)
	if err == nil && info.Size() > logReusedBytesMax {
		err = lockedfs.Truncate(from, logReusedBytesMax)
	}
	if err != nil {
		return nil, err
	}
	f, err := p.FS.ReuseForWrite(from, name, category)
	if err != nil {
		return nil, err
	}
	return walFile{f}, nil
}

// OpenReadWrite implements vfs.FS.
func (p privateFS) OpenReadWrite(
	name string, category vfs.DiskWriteCategory, opts ...vfs.OpenOption,
) (vfs.File, error) {
	f, err := p.FS.OpenReadWrite(name, category, opts...)
	return private(name, f, err)
}

// MkdirAll implements vfs.FS. It also protects an existing directory.
func (p privateFS) MkdirAll(dir string, _ os.FileMode) error {
	if err := p.FS.MkdirAll(dir, dirMode); err != nil {
		return err
	}
	return lockedfs.Chmod(dir, dirMode)
}

// Lock implements vfs.FS.
func (p privateFS) Lock(name string) (io.Closer, error) {
	lock, err := p.FS.Lock(name)
	if err != nil {
		return nil, err
	}
	if err := lockedfs.Chmod(name, fileMode); err != nil {
		return nil, errors.Join(fmt.Errorf("protect %s: %w", name, err), lock.Close())
	}
	return lock, nil
}

// Unwrap implements vfs.FS.
func (p privateFS) Unwrap() vfs.FS { return p.FS }

func private(name string, f vfs.File, err error) (vfs.File, error) {
	if err != nil {
		return nil, err
	}
	if err := lockedfs.Chmod(name, fileMode); err != nil {
		return nil, errors.Join(fmt.Errorf("protect %s: %w", name, err), f.Close())
	}
	return f, nil
}

// markerPrefix starts the names of the files that mark Pebble's current manifest.
const markerPrefix = "marker."

// newestLogMarker is the name of the marker with the number of the newest write-ahead log. Stores of release 301cb36
// have none until they are opened.
const newestLogMarker = "newest-log"

// logSuffix ends the names of Pebble's write-ahead logs.
const logSuffix = ".log"

// orderedFS syncs a directory before it creates or removes a marker in it. Pebble relies on the file system for that
// order. Without it a power loss could leave the marker of a missing manifest, or no marker at all.
//
// It records the number of the newest write-ahead log in a marker, so that checkFiles detects when that log is missing.
// The marker is moved once the log's name is durable, so after a power loss it is either correct or behind.
//
// It also keeps the newest write-ahead log until there is a newer one. When Pebble opens a store it flushes the log and
// removes it before it creates the next. A crash in between would leave no log at all, which checkFiles could not
// distinguish from a lost one.
type orderedFS struct {
	vfs.FS
	kept *keptLogs
}

// keptLogs are the logs whose removal by Pebble has been postponed.
type keptLogs struct {
	mu struct {
		sync.Mutex
		names []string
	}
}

func newOrderedFS(fs vfs.FS) orderedFS { return orderedFS{FS: fs, kept: &keptLogs{}} }

// Create implements vfs.FS.
func (o orderedFS) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	if err := o.beforeMarker(name); err != nil {
		return nil, err
	}
	f, err := o.FS.Create(name, category)
	if err == nil && (strings.HasSuffix(name, tableSuffix) || strings.HasSuffix(name, blobSuffix)) {
		return newTableFile(f), nil
	}
	return o.created(name, f, err)
}

// ReuseForWrite implements vfs.FS.
func (o orderedFS) ReuseForWrite(from, name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	f, err := o.FS.ReuseForWrite(from, name, category)
	return o.created(name, f, err)
}

// created moves the marker to a new write-ahead log.
func (o orderedFS) created(name string, f vfs.File, err error) (vfs.File, error) {
	number := logNumber(o.FS.PathBase(name))
	if err != nil || number < 0 {
		return f, err
	}
	marker, _, err := atomicfs.LocateMarker(o, o.FS.PathDir(name), newestLogMarker)
	if err == nil {
		err = errors.Join(marker.Move(strconv.FormatInt(number, 10)), marker.Close())
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("record the newest log %s: %w", name, err), f.Close())
	}
	return f, nil
}

// Remove implements vfs.FS.
func (o orderedFS) Remove(name string) error {
	if err := o.beforeMarker(name); err != nil {
		return err
	}
	if strings.HasSuffix(name, logSuffix) {
		newest, err := newestLog(o.FS, o.FS.PathDir(name))
		if err != nil {
			return err
		}
		if logNumber(o.FS.PathBase(name)) == newest {
			o.kept.mu.Lock()
			defer o.kept.mu.Unlock()
			o.kept.mu.names = append(o.kept.mu.names, name)
			return nil
		}
		// Pebble removes logs in the background, so the newer one's name may not be durable yet.
		if err := syncDir(o.FS, o.FS.PathDir(name)); err != nil {
			return err
		}
	}
	return o.FS.Remove(name)
}

// removeKept removes the kept logs. Call it when there is a newer one.
func (o orderedFS) removeKept() error {
	o.kept.mu.Lock()
	names := o.kept.mu.names
	o.kept.mu.names = nil
	o.kept.mu.Unlock()
	for _, name := range names {
		if err := o.Remove(name); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("remove %s: %w", name, err)
		}
	}
	return nil
}

// newestLog returns the number of the newest write-ahead log in dir, -1 when there is none.
func newestLog(fs vfs.FS, dir string) (int64, error) {
	names, err := fs.List(dir)
	if err != nil {
		return 0, fmt.Errorf("list %s: %w", dir, err)
	}
	newest := int64(-1)
	for _, name := range names {
		newest = max(newest, logNumber(fs.PathBase(name)))
	}
	return newest, nil
}

// logNumber returns the number in the name of a write-ahead log, -1 for any other file.
func logNumber(base string) int64 {
	digits, ok := strings.CutSuffix(base, logSuffix)
	n, err := strconv.ParseInt(digits, 10, 64)
	if !ok || err != nil {
		return -1
	}
	return n
}

// Unwrap implements vfs.FS.
func (o orderedFS) Unwrap() vfs.FS { return o.FS }

func (o orderedFS) beforeMarker(name string) error {
	if !strings.HasPrefix(o.FS.PathBase(name), markerPrefix) {
		return nil
	}
	return syncDir(o.FS, o.FS.PathDir(name))
}

// syncDir makes the names of a directory's files durable.
func syncDir(fs vfs.FS, name string) error {
	dir, err := fs.OpenDir(name)
	if err != nil {
		return fmt.Errorf("open %s: %w", name, err)
	}
	if err := errors.Join(dir.Sync(), dir.Close()); err != nil {
		return fmt.Errorf("sync %s: %w", name, err)
	}
	return nil
}
