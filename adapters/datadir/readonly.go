package datadir

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"

	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// OpenReadOnly opens the data directory of a stopped node and keeps the node from starting until Close. It changes
// nothing in the directory, and only methods that read records may be called. It returns Conflict (data_dir_locked) if
// a process uses the directory, and Invalid (data_dir_foreign) if the directory has no node identity.
func OpenReadOnly(path string) (*Dir, error) {
	path, err := filepath.Abs(path)
	if err != nil {
		return nil, fmt.Errorf("resolve data directory: %w", err)
	}
	d := &Dir{path: path, readOnly: true}
	if !d.has(identityFile) && !d.has(identityFile+copySuffix) && !d.has(quarantineFolder) {
		return nil, fault.Newf(fault.Invalid, "data_dir_foreign",
			"%s holds no %s; expected the data directory of a node", path, identityFile)
	}
	lock, err := os.Open(filepath.Join(path, lockFile))
	if errors.Is(err, fs.ErrNotExist) {
		return d, nil
	}
	if err != nil {
		return nil, fmt.Errorf("open lock of data directory: %w", err)
	}
	if err := unix.Flock(int(lock.Fd()), unix.LOCK_SH|unix.LOCK_NB); err != nil {
		return nil, errors.Join(fault.Newf(fault.Conflict, "data_dir_locked",
			"%s is in use by a running node; stop it first", path), lock.Close())
	}
	d.lock = lock
	return d, nil
}

// Identity returns the stored identity.
func (d *Dir) Identity() (Identity, error) {
	var stored Identity
	_, err := d.load(identityFile, &stored)
	return stored, err
}
