package folder

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/raftmetrics/raftmetrics/adapters/datadir/lockedfs"
	"github.com/raftmetrics/raftmetrics/domain/shard"
)

// Spill is the folder in Temp for files of recent chunks. Earlier releases empty Temp whole, so after a rollback no file
// outlives the samples that such a release deletes.
const Spill = "chunks"

// EmptyTemp creates the temporary directory of a data directory, or removes everything in it but Spill.
func EmptyTemp(directory string) error {
	temp := filepath.Join(directory, Temp)
	if err := Make(temp); err != nil {
		return err
	}
	return unlink(temp, func(name string) bool { return name != Spill })
}

// RemoveTemp frees the space of the temporary directory. A failure is left to the store, which reports it.
func RemoveTemp(directory string) { _ = lockedfs.RemoveAll(filepath.Join(directory, Temp)) }

// Stamp returns the names, sizes and modification times of the files with samples.
func (f Dir) Stamp() (string, error) {
	entries, err := os.ReadDir(f.Path)
	if err != nil {
		return "", err
	}
	var stamp strings.Builder
	for _, e := range entries {
		if _, isSealed := shard.ParseSealedName(e.Name()); !isSealed && !generationFile.MatchString(e.Name()) {
			continue
		}
		info, err := e.Info()
		if err != nil {
			return "", err
		}
		fmt.Fprintln(&stamp, e.Name(), info.Size(), info.ModTime().UnixNano())
	}
	return stamp.String(), nil
}
