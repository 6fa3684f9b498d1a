package datadir

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/raftmetrics/raftmetrics/adapters/datadir/lockedfs"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// Scratch is the name of the temporary file or folder in a directory from Create.
const Scratch = "scratch"

// Create locks an empty directory for a restore. It creates the directory if needed, and empties one that an earlier
// Create left unfinished. It returns Invalid (data_dir_used) if the directory holds anything else. Open rejects the
// directory until Finish is called.
func Create(path string) (*Dir, error) {
	d, err := openAny(path)
	if err != nil {
		return nil, err
	}
	if err := d.begin(); err != nil {
		return nil, errors.Join(err, d.Close())
	}
	return d, nil
}

func (d *Dir) begin() error {
	if d.has(unfinishedFile) {
		if err := d.Discard(); err != nil {
			return err
		}
	}
	entries, err := os.ReadDir(d.path)
	if err != nil {
		return fmt.Errorf("list data directory: %w", err)
	}
	for _, e := range entries {
		if e.Name() != lockFile && e.Name() != "lost+found" {
			return fault.Newf(fault.Invalid, "data_dir_used", "DATA_DIR: %s holds %q; expected an empty directory",
				d.path, e.Name())
		}
	}
	if err := lockedfs.WriteFile(filepath.Join(d.path, unfinishedFile), nil, 0o600); err != nil {
		return fmt.Errorf("mark data directory: %w", err)
	}
	return lockedfs.SyncDir(d.path)
}

// Finish durably marks a directory from Create as complete.
func (d *Dir) Finish() error {
	if err := lockedfs.Remove(filepath.Join(d.path, unfinishedFile)); err != nil {
		return fmt.Errorf("unmark data directory: %w", err)
	}
	return lockedfs.SyncDir(d.path)
}

// Discard removes what a restore has written to a directory from Create. The directory stays unfinished until then.
func (d *Dir) Discard() error {
	names := []string{shardsFolder, LogFolder, LogFolder + newSuffix, tempFolder, Scratch, pageFile, retiringFile}
	for _, record := range recordFiles {
		names = append(names, record, record+newSuffix, record+copySuffix, record+copySuffix+newSuffix)
	}
	for _, name := range names {
		if err := lockedfs.RemoveAll(filepath.Join(d.path, name)); err != nil {
			return fmt.Errorf("empty data directory: %w", err)
		}
	}
	if err := lockedfs.SyncDir(d.path); err != nil {
		return fmt.Errorf("sync data directory: %w", err)
	}
	return d.remove(unfinishedFile)
}
