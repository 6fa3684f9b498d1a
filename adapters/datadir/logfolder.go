package datadir

import (
	"path/filepath"
	"slices"
	"strconv"
)

// LogFolder is the subdirectory that holds the Raft log.
const LogFolder = "raftlog"

// DamagedLogFolder is where SetLogAside moves a corrupt log.
const DamagedLogFolder = LogFolder + ".damaged"

// SetLogAside durably moves the Raft log of a data directory to DamagedLogFolder. An older log there gets a number.
func SetLogAside(directory string) error {
	names, err := list(directory)
	if err != nil || !slices.Contains(names, LogFolder) {
		return err
	}
	kept, serial := filepath.Join(directory, DamagedLogFolder), 1
	for slices.Contains(names, DamagedLogFolder+"-"+strconv.Itoa(serial)) {
		serial++
	}
	if err := move(kept, kept+"-"+strconv.Itoa(serial)); err != nil {
		return err
	}
	return move(filepath.Join(directory, LogFolder), kept)
}
