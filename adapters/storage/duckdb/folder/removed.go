package folder

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
)

// Destroy removes the directory. A crash leaves all of it or nothing that is still used.
func (f Dir) Destroy() error {
	gone, parent := f.Path+destroyedSuffix, filepath.Dir(f.Path)
	if err := os.RemoveAll(gone); err != nil {
		return err
	}
	if err := os.Rename(f.Path, gone); errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	if err := Sync(parent); err != nil {
		return err
	}
	if err := os.RemoveAll(gone); err != nil {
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

// Quarantine moves everything but snapshots into a directory of its own, the pointer last. If it is interrupted, the
// pointer without its file keeps the shard Corrupt, and it can be quarantined again.
func (f Dir) Quarantine() error {
	entries, err := os.ReadDir(f.Path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	next, err := f.NextGeneration()
	if err != nil {
		return err
	}
	w, ok, err := f.Received()
	if err != nil {
		return err
	}
	// The number is above those of all files inside, so that no generation is used twice.
	target := filepath.Join(f.Path, quarantinePrefix+strconv.FormatUint(next, 10))
	if err := os.Mkdir(target, folderMode); err != nil {
		return err
	}
	var old []string
	for _, e := range entries {
		name, path := e.Name(), filepath.Join(f.Path, e.Name())
		generation, isFile := generationOf(name)
		switch {
		case strings.HasPrefix(name, quarantinePrefix):
			old = append(old, path)
		case strings.HasPrefix(name, snapshotPrefix), name == receivingName, name == openingName:
			if err := os.Remove(path); err != nil {
				return err
			}
		case name == pointerName, ok && (name == receivedName || isFile && generation == w.Generation):
		default:
			if err := os.Rename(path, filepath.Join(target, name)); err != nil {
				return err
			}
		}
	}
	if err := errors.Join(Sync(target), Sync(f.Path)); err != nil {
		return err
	}
	if err := os.Rename(filepath.Join(f.Path, pointerName), filepath.Join(target, pointerName)); err != nil &&
		!errors.Is(err, fs.ErrNotExist) {
		return err
	}
	for _, path := range old {
		if err := os.RemoveAll(path); err != nil {
			return err
		}
	}
	return errors.Join(Sync(target), Sync(f.Path))
}
