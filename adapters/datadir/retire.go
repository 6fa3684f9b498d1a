package datadir

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"

	"github.com/raftmetrics/raftmetrics/adapters/datadir/lockedfs"
)

// Each former incarnation of the node is a data directory of its own:
//
//	quarantine/<k>/      its records, Raft log and shards
//	quarantine/pending/  the same, while the log and the shards are being moved; Open completes that
//	quarantine/tmp/      what is being created or removed; Open removes it
const (
	quarantineFolder = "quarantine"
	pendingFolder    = "pending"
	tmpFolder        = "tmp"
)

// recordFiles are all records. The membership is removed first: without it, a recovery ignores the others.
var recordFiles = []string{membershipFile, stateFile, metaFile, retentionFile, optionsFile, nodeKeyFile, identityFile}

// Retire durably moves the node's records, Raft log and shards into the quarantine, and touches no other file. The next
// Identify begins a new incarnation. The records are copied first, so that a crash leaves no replica without them.
func (d *Dir) Retire() error {
	copied := &Dir{path: d.quarantinePath(tmpFolder)}
	if err := makeDir(copied.path, lockedfs.SyncDir); err != nil {
		return fmt.Errorf("create the quarantine: %w", err)
	}
	for _, name := range recordFiles {
		if err := d.copyRecord(name, copied); err != nil {
			return err
		}
	}
	if err := move(copied.path, d.quarantinePath(pendingFolder)); err != nil {
		return err
	}
	return d.finishRetiring()
}

// copyRecord copies both files of a record as they are, even corrupt ones.
func (d *Dir) copyRecord(name string, to *Dir) error {
	for _, file := range []string{name, name + copySuffix} {
		content, err := os.ReadFile(filepath.Join(d.path, file))
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return fmt.Errorf("read %s: %w", file, err)
		}
		if err := to.replace(file, content); err != nil {
			return err
		}
	}
	return nil
}

// finishRetiring is the part of Retire that can be repeated.
func (d *Dir) finishRetiring() error {
	pending := d.quarantinePath(pendingFolder)
	for _, name := range []string{LogFolder, shardsFolder} {
		if err := move(filepath.Join(d.path, name), filepath.Join(pending, name)); err != nil {
			return err
		}
	}
	for _, name := range slices.Concat(recordFiles, []string{retiringFile}) {
		if err := d.remove(name); err != nil {
			return err
		}
	}
	taken, err := list(d.quarantinePath(""))
	if err != nil {
		return err
	}
	serial := 1
	for slices.Contains(taken, strconv.Itoa(serial)) {
		serial++
	}
	return move(pending, d.quarantinePath(strconv.Itoa(serial)))
}

// resumeRetiring completes a Retire that a crash has interrupted. names are the entries of the directory.
func (d *Dir) resumeRetiring(names []string) error {
	if slices.Contains(names, identityFile) { // Otherwise the directory may belong to another program.
		if err := lockedfs.RemoveAll(d.quarantinePath(tmpFolder)); err != nil {
			return err
		}
	}
	switch _, err := os.Stat(filepath.Join(d.quarantinePath(pendingFolder), identityFile)); {
	case err == nil:
		return d.finishRetiring()
	case !errors.Is(err, fs.ErrNotExist):
		return err
	case slices.Contains(names, retiringFile):
		return d.Retire()
	}
	return nil
}

// Retired returns the directories of the former incarnations. They are read-only, and covered by the lock of d.
func (d *Dir) Retired() ([]*Dir, error) {
	names, err := list(d.quarantinePath(""))
	var retired []*Dir
	for _, name := range names {
		if _, err := strconv.Atoi(name); err == nil || name == pendingFolder {
			retired = append(retired, &Dir{path: d.quarantinePath(name), readOnly: true})
		}
	}
	return retired, err
}

// FormerCluster returns the id of the cluster whose data is in the quarantine, or "" if there is none.
func (d *Dir) FormerCluster() (string, error) {
	retired, err := d.Retired()
	for _, former := range retired {
		if membership, member, err := former.Membership(); err != nil || member {
			return membership.ClusterID, err
		}
	}
	return "", err
}

func (d *Dir) quarantinePath(name string) string {
	return filepath.Join(d.path, quarantineFolder, name)
}
