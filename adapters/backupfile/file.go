package backupfile

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/raftmetrics/raftmetrics/adapters/datadir/lockedfs"
)

// partialSuffix marks a file that is still being written.
const partialSuffix = ".partial"

// WriteFile atomically and durably replaces the file at path with the output of write. Only the owner can read the
// file.
func WriteFile(path string, write func(io.Writer) error) error {
	partial := path + partialSuffix
	if err := lockedfs.Remove(partial); err != nil && !errors.Is(err, fs.ErrNotExist) {
		// left by a crash, or planted by another user
		return fmt.Errorf("create a backup: %w", err)
	}
	file, err := lockedfs.OpenFile(partial, os.O_CREATE|os.O_EXCL|os.O_WRONLY, fileMode)
	if err != nil {
		return fmt.Errorf("create a backup: %w", err)
	}
	err = write(file)
	if err == nil {
		err = file.Sync()
	}
	if err = errors.Join(err, file.Close()); err == nil {
		err = lockedfs.Rename(partial, path)
	}
	if err != nil {
		return errors.Join(err, lockedfs.Remove(partial))
	}
	return lockedfs.SyncDir(filepath.Dir(path))
}
