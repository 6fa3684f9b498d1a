package folder

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/raftmetrics/raftmetrics/adapters/datadir/lockedfs"
)

// Quarantine renames the directory, and keeps earlier quarantines. It is atomic, and durable on return.
func (f Dir) Quarantine() error {
	earlier, err := f.quarantines()
	if err != nil {
		return err
	}
	prefix, serial := f.Path+"."+quarantinePrefix, 1
	for slices.Contains(earlier, Dir{Path: prefix + strconv.Itoa(serial)}) {
		serial++
	}
	if err := lockedfs.Rename(f.Path, prefix+strconv.Itoa(serial)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return Sync(filepath.Dir(f.Path))
}

// QuarantinedFiles returns the shard's files in all quarantines, including those of earlier releases. It ignores their
// pointers, which may be what was corrupt.
func (f Dir) QuarantinedFiles() ([]string, error) {
	beside, errBeside := f.quarantines()
	nested, errNested := withPrefix(f.Path, quarantinePrefix)
	errs := []error{errBeside, errNested}
	var files []string
	for _, quarantine := range slices.Concat(beside, nested) {
		errs = append(errs, filepath.WalkDir(quarantine.Path, func(path string, _ fs.DirEntry, err error) error {
			if _, isFile := generationOf(filepath.Base(path)); isFile {
				files = append(files, path)
			}
			if beside := (Dir{Path: filepath.Dir(path)}); filepath.Base(path) == manifestCopyName && !beside.hasHead() {
				files = append(files, beside.File(1))
			}
			return err
		}))
	}
	return files, errors.Join(errs...)
}

func (f Dir) quarantines() ([]Dir, error) {
	return withPrefix(filepath.Dir(f.Path), filepath.Base(f.Path)+"."+quarantinePrefix)
}

// withPrefix returns the entries of parent whose names have a prefix, and none if parent does not exist.
func withPrefix(parent, prefix string) ([]Dir, error) {
	entries, err := os.ReadDir(parent)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	var found []Dir
	for _, e := range entries {
		if strings.HasPrefix(e.Name(), prefix) {
			found = append(found, Dir{Path: filepath.Join(parent, e.Name())})
		}
	}
	return found, nil
}
