// Package lockedfs keeps the process from changing a data directory that it has not locked.
//
// A lock holds a file, but all changes go by path, also those of DuckDB and Pebble. After a mount, an unmount or a
// rename, the path leads to another directory, whose files the node would take for its own leftovers. So the functions
// here, which replace those of package os, first check that the path of the lock still leads to the locked file.
//
// Like the locks themselves, the list of guarded directories belongs to the process. Code that changes a file thus
// needs only its path, and paths outside these directories are not affected. tests/arch finds direct calls of os.
package lockedfs

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
)

// ErrReplaced means that the path of a data directory no longer leads to the directory that was locked.
var ErrReplaced = errors.New("is no longer the directory that this process has locked")

// guards are those that have not been released. The list is replaced, never modified.
var guards struct {
	sync.Mutex
	list []*Guard
}

// Guard protects whatever replaces a locked directory. It is safe for concurrent use.
type Guard struct {
	directory string
	lockPath  string
	locked    fs.FileInfo
	replaced  atomic.Bool
}

// NewGuard guards the directory of a lock file that was opened by its absolute path. The file must stay open until
// Release, so that no other file gets its inode number.
func NewGuard(lock *os.File) (*Guard, error) {
	locked, err := lock.Stat()
	if err != nil {
		return nil, fmt.Errorf("identify the lock: %w", err)
	}
	g := &Guard{directory: filepath.Dir(lock.Name()), lockPath: lock.Name(), locked: locked}
	guards.Lock()
	defer guards.Unlock()
	guards.list = append(slices.Clone(guards.list), g)
	return g, nil
}

// Release ends the checks of the directory.
func (g *Guard) Release() {
	guards.Lock()
	defer guards.Unlock()
	guards.list = slices.DeleteFunc(slices.Clone(guards.list), func(other *Guard) bool { return other == g })
}

// Check returns ErrReplaced if the lock's path leads to another file or none, and from then on: work that was rejected
// halfway must not go on if the directory returns. Any other error means that the path could not be examined.
func (g *Guard) Check() error {
	if err := g.Err(); err != nil {
		return err
	}
	found, err := os.Stat(g.lockPath)
	isMissing := errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR)
	if err != nil && !isMissing {
		return fmt.Errorf("check the lock of the data directory: %w", err)
	}
	if isMissing || !os.SameFile(found, g.locked) {
		g.replaced.Store(true)
	}
	return g.Err()
}

// Err returns ErrReplaced if a check has found that, without any I/O.
func (g *Guard) Err() error {
	if !g.replaced.Load() {
		return nil
	}
	// Not fs.ErrNotExist, which callers take for a completed removal.
	return fmt.Errorf("DATA_DIR %s %w: a volume was mounted or unmounted there, or the directory or its file %s "+
		"was moved or deleted; put the right directory in place and start again",
		g.directory, ErrReplaced, filepath.Base(g.lockPath))
}

func (g *Guard) contains(path string) bool {
	const separator = string(filepath.Separator)
	return strings.HasPrefix(path+separator, strings.TrimSuffix(g.directory, separator)+separator)
}

// Check checks the guarded directories that contain any of the paths. Call it before a library changes files there.
func Check(paths ...string) error {
	absolute := make([]string, len(paths))
	for i, path := range paths {
		var err error
		if absolute[i], err = filepath.Abs(path); err != nil {
			return err
		}
	}
	guards.Lock()
	list := guards.list
	guards.Unlock()
	for _, g := range list {
		if !slices.ContainsFunc(absolute, g.contains) {
			continue
		}
		if err := g.Check(); err != nil {
			return err
		}
	}
	return nil
}
