package datadir

import (
	"errors"
	"path/filepath"
	"slices"
	"strconv"

	"github.com/raftmetrics/raftmetrics/adapters/datadir/lockedfs"
)

// LogFolder is the subdirectory that holds the Raft log.
const LogFolder = "raftlog"

// OutboxFolder is the subdirectory that holds the backlog of remote write.
const OutboxFolder = "outbox"

// DamagedLogFolder is where SetLogAside moves a corrupt log.
const DamagedLogFolder = LogFolder + ".damaged"

// SetLogAside durably moves the Raft log of a data directory to DamagedLogFolder. An older log there gets a number.
// salvage copies the intact beginning of a log to a new folder and reports whether there is one. That becomes the log.
// If salvage fails, the log stays where it is.
func SetLogAside(directory string, salvage func(from, to string) (bool, error)) error {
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
	log := filepath.Join(directory, LogFolder)
	if err := lockedfs.RemoveAll(log + newSuffix); err != nil {
		return err
	}
	salvaged, err := salvage(log, log+newSuffix)
	if err == nil && salvaged {
		err = syncFiles(log + newSuffix)
	}
	if err != nil {
		return errors.Join(err, lockedfs.RemoveAll(log+newSuffix))
	}
	if err := move(log, kept); err != nil {
		return err
	}
	if !salvaged {
		return lockedfs.RemoveAll(log + newSuffix)
	}
	return move(log+newSuffix, log)
}

// syncFiles makes a folder and its files private and durable.
func syncFiles(folder string) error {
	names, err := list(folder)
	for _, name := range names {
		path := filepath.Join(folder, name)
		err = errors.Join(err, lockedfs.Chmod(path, 0o600), lockedfs.SyncDir(path))
	}
	return errors.Join(err, lockedfs.Chmod(folder, 0o700), lockedfs.SyncDir(folder))
}
