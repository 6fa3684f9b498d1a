// Package datadir locks a node's data directory and stores the node's records in it: its identity, its cluster
// membership and the latest cluster state that it knows.
//
// Open returns a Dir, which only one process at a time may use. Each record has a checksum and a backup copy; see
// record.go. Memory holds the same records for a node without disk storage.
package datadir

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"unicode/utf8"

	"golang.org/x/sys/unix"

	"github.com/raftmetrics/raftmetrics/adapters/datadir/lockedfs"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// Names inside the data directory.
const (
	lockFile       = "LOCK"
	identityFile   = "node.json"       // the identity of the node
	nodeKeyFile    = "key.json"        // the private key of the node
	membershipFile = "membership.json" // the node's cluster and its key
	stateFile      = "state.json"      // the latest known cluster state
	metaFile       = "meta.json"       // the applied state of the meta group, on its members
	retentionFile  = "retention.json"  // the retention time
	optionsFile    = "options.json"    // the options of the last start whose values are in the cluster state
	retiringFile   = "RETIRING"        // exists while a release up to b49fa00 empties the directory
	unfinishedFile = "UNFINISHED"      // exists while a restore fills the directory, see Create
	shardsFolder   = "shards"
	tempFolder     = "duckdb-temp"
)

// Dir is a data directory. No other process can open it until Close.
type Dir struct {
	// Rebuilt, when not nil, is called for each record that was corrupt or missing and was rebuilt from its copy.
	Rebuilt func(record string)

	path     string
	lock     *os.File        // nil if the directory was copied without its lock file
	guard    *lockedfs.Guard // nil if the directory is read-only
	readOnly bool
}

// Open locks the directory, creating it if needed. It returns Conflict (data_dir_locked) if another process uses the
// directory, and Invalid (data_dir_unfinished) if a restore into it has not finished.
func Open(path string) (*Dir, error) {
	d, err := openAny(path)
	if err != nil {
		return nil, err
	}
	if err := d.resume(); err != nil {
		return nil, errors.Join(err, d.Close())
	}
	return d, nil
}

// resume handles what the previous process left incomplete.
func (d *Dir) resume() error {
	names, err := list(d.path)
	if err != nil {
		return err
	}
	if slices.Contains(names, unfinishedFile) {
		return fault.Newf(fault.Invalid, "data_dir_unfinished",
			"DATA_DIR: %s is incomplete, because a restore into it was interrupted; repeat that command, "+
				"or choose another directory", d.path)
	}
	return d.resumeRetiring(names)
}

// openAny is like Open but accepts an unfinished directory.
func openAny(path string) (*Dir, error) {
	path, err := filepath.Abs(path)
	if err != nil {
		return nil, fmt.Errorf("resolve data directory: %w", err)
	}
	if i := strings.IndexFunc(path, isUnsupportedInPath); i >= 0 {
		return nil, fault.Newf(fault.Invalid, "data_dir_name",
			"DATA_DIR: %q has a character that DuckDB cannot have in a path: %q; choose another name",
			path, path[i:i+1])
	}
	if err := makeDir(path, lockedfs.SyncDir); err != nil {
		return nil, fmt.Errorf("create data directory: %w", err)
	}
	lock, err := lockedfs.OpenFile(filepath.Join(path, lockFile), os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return nil, fmt.Errorf("open lock of data directory: %w", err)
	}
	if err := unix.Flock(int(lock.Fd()), unix.LOCK_EX|unix.LOCK_NB); err != nil {
		closed := lock.Close()
		if errors.Is(err, unix.EWOULDBLOCK) {
			return nil, fault.Newf(fault.Conflict, "data_dir_locked",
				"DATA_DIR %s is in use by another process; stop that one or choose another directory", path)
		}
		return nil, fmt.Errorf("lock data directory: %w", errors.Join(err, closed))
	}
	guard, err := lockedfs.NewGuard(lock)
	if err != nil {
		return nil, errors.Join(err, lock.Close())
	}
	return &Dir{path: path, lock: lock, guard: guard}, nil
}

// isUnsupportedInPath reports whether DuckDB cannot use a path that contains r. DuckDB parses everything after the
// first '?' as options, and requires UTF-8.
func isUnsupportedInPath(r rune) bool { return r == '?' || r == utf8.RuneError }

// makeDir durably creates a directory and its missing parents. sync makes the entries of a directory durable.
func makeDir(path string, sync func(string) error) error {
	if _, err := os.Stat(path); err == nil || !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	parent := filepath.Dir(path)
	if err := makeDir(parent, sync); err != nil {
		return err
	}
	if err := lockedfs.Mkdir(path, 0o700); err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	if err := sync(parent); err != nil {
		return errors.Join(err, lockedfs.Rmdir(path)) // or the next attempt would take it for durable
	}
	return nil
}

// Used reports whether path is the data directory of a node.
func Used(path string) (bool, error) {
	_, err := os.Stat(filepath.Join(path, identityFile))
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	return err == nil, err
}

// has reports whether the directory contains the named file.
func (d *Dir) has(name string) bool {
	_, err := os.Stat(filepath.Join(d.path, name))
	return err == nil
}

// Path returns the directory's absolute path.
func (d *Dir) Path() string { return d.path }

// Guard returns the guard that tells whether the directory is still at its path. A read-only directory has none.
func (d *Dir) Guard() *lockedfs.Guard { return d.guard }

// Close unlocks the directory.
func (d *Dir) Close() error {
	if d.guard != nil {
		d.guard.Release()
	}
	if d.lock == nil {
		return nil
	}
	return d.lock.Close()
}

// list returns the names in a directory, and none if it does not exist.
func list(path string) ([]string, error) {
	entries, err := os.ReadDir(path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("list data directory: %w", err)
	}
	names := make([]string, len(entries))
	for i, e := range entries {
		names[i] = e.Name()
	}
	return names, nil
}

// move durably renames a directory, if it exists.
func move(from, to string) error {
	if err := lockedfs.Rename(from, to); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err := lockedfs.SyncDir(filepath.Dir(to)); err != nil {
		return err
	}
	return lockedfs.SyncDir(filepath.Dir(from))
}
