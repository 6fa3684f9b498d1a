package datadir

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
)

// LogFolder is the subdirectory that holds the Raft log.
const LogFolder = "raftlog"

// DamagedLogFolder is where SetLogAside moves a corrupt log.
const DamagedLogFolder = LogFolder + ".damaged"

// SetLogAside moves the Raft log of a data directory to DamagedLogFolder, replacing any older log there. If there is no
// log, it only removes the older one.
func SetLogAside(directory string) error {
	log, kept := filepath.Join(directory, LogFolder), filepath.Join(directory, DamagedLogFolder)
	if err := os.RemoveAll(kept); err != nil {
		return fmt.Errorf("remove an older damaged log: %w", err)
	}
	if err := os.Rename(log, kept); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("set the damaged log aside: %w", err)
	}
	return nil
}
