package folder

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"strings"

	"github.com/raftmetrics/raftmetrics/adapters/datadir/lockedfs"
)

// Destroy removes the directory. A crash leaves all of it or nothing that is still used. A directory that contains
// the quarantine of an earlier release is quarantined instead, because that may hold samples that no replica has.
func (f Dir) Destroy() error {
	nested, err := withPrefix(f.Path, quarantinePrefix)
	if err != nil {
		return err
	}
	if len(nested) > 0 {
		return f.Quarantine()
	}
	gone, parent := f.Path+destroyedSuffix, filepath.Dir(f.Path)
	if err := lockedfs.RemoveAll(gone); err != nil {
		return err
	}
	if err := lockedfs.Rename(f.Path, gone); errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	if err := Sync(parent); err != nil {
		return err
	}
	if err := lockedfs.RemoveAll(gone); err != nil {
		return err
	}
	return Sync(parent)
}

// RemoveDestroyed completes removals that a crash has interrupted.
func RemoveDestroyed(shards string) error {
	if err := remove(shards, func(name string) bool { return strings.HasSuffix(name, destroyedSuffix) }); err != nil {
		return fmt.Errorf("remove destroyed shards: %w", err)
	}
	return nil
}
