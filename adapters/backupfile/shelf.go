package backupfile

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/datadir/lockedfs"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// Shelf is the directory of a node's scheduled backups, which are named raftmetrics-<node>-<time>.tar. It never touches
// other files, including the backups of other nodes, and those that a node of this name made of another cluster.
type Shelf struct {
	Dir string
	Owner
	// Free returns the free space on the directory's disk, in bytes.
	Free func() (int64, error)
	// FreeBytesMin is the disk space that backups must leave free.
	FreeBytesMin int64
}

var _ outbound.BackupStore = (*Shelf)(nil)

func (s *Shelf) names() naming { return namingOf(s.Node) }

// times returns the times of this node's files whose names are that of a backup and suffix, ascending.
func (s *Shelf) times(suffix string) ([]time.Time, error) {
	entries, err := os.ReadDir(s.Dir)
	if err != nil {
		return nil, fmt.Errorf("list the backups: %w", err)
	}
	var all []time.Time
	for _, e := range entries {
		name, ends := strings.CutSuffix(e.Name(), suffix)
		if at, own := s.names().parse(name); own && ends {
			all = append(all, at)
		}
	}
	slices.SortFunc(all, time.Time.Compare)
	return all, nil
}

func (s *Shelf) path(at time.Time) string { return filepath.Join(s.Dir, s.names().of(at)) }

// List implements outbound.BackupStore.
func (s *Shelf) List(context.Context) (own []time.Time, err error) {
	named, err := s.times("")
	if err != nil {
		return nil, err
	}
	for _, at := range named {
		id, err := clusterOf(s.path(at))
		if err != nil {
			return nil, err
		}
		if id == s.ClusterID {
			own = append(own, at)
		}
	}
	return own, nil
}

// clusterOf returns the cluster that the manifest of a backup names. It returns "" for a file that is damaged, of an
// unknown format, another user's, or gone.
func clusterOf(path string) (string, error) {
	file, err := os.Open(path)
	if errors.Is(err, os.ErrPermission) || errors.Is(err, os.ErrNotExist) {
		return "", nil
	}
	if err != nil {
		return "", err
	}
	defer func() { _ = file.Close() }()
	switch r, err := Open(file); {
	case err == nil:
		return r.Backup().ClusterID, nil
	case fault.KindOf(err) == fault.Corrupt, fault.KindOf(err) == fault.Invalid:
		return "", nil
	default:
		return "", err
	}
}

// Add implements outbound.BackupStore.
func (s *Shelf) Add(_ context.Context, at time.Time, write func(io.Writer) error) error {
	if err := s.removePartial(); err != nil {
		return err
	}
	return WriteFile(s.path(at), func(to io.Writer) error {
		return write(&spaceCheckingWriter{to: to, free: s.Free, freeBytesMin: s.FreeBytesMin})
	})
}

// removePartial removes the partial files left by a killed process.
func (s *Shelf) removePartial() error {
	left, err := s.times(partialSuffix)
	for _, at := range left {
		err = errors.Join(err, lockedfs.Remove(s.path(at)+partialSuffix))
	}
	return err
}

// Remove implements outbound.BackupStore.
func (s *Shelf) Remove(_ context.Context, at time.Time) error { return lockedfs.Remove(s.path(at)) }

// spaceCheckBytes is the number of bytes written between two checks of the free space.
const spaceCheckBytes = 16 << 20

// spaceCheckingWriter fails before the disk is full, because the node may need the space for ingestion.
type spaceCheckingWriter struct {
	to           io.Writer
	free         func() (int64, error)
	freeBytesMin int64
	until        int64 // bytes left before the next check
}

// Write implements io.Writer.
func (w *spaceCheckingWriter) Write(b []byte) (int, error) {
	w.until -= int64(len(b))
	if w.until < 0 {
		free, err := w.free()
		if err != nil {
			return 0, fmt.Errorf("read the free space of the backups' disk: %w", err)
		}
		if free-spaceCheckBytes-int64(len(b)) < w.freeBytesMin {
			return 0, fault.Newf(fault.DiskFull, "backup_disk_full",
				"the disk of BACKUP_DIR has only %d MiB free, and %d MiB must stay free",
				free>>20, w.freeBytesMin>>20)
		}
		w.until = spaceCheckBytes
	}
	return w.to.Write(b)
}
