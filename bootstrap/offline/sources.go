package offline

import (
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/raftmetrics/raftmetrics/adapters/datadir"
	"github.com/raftmetrics/raftmetrics/adapters/raft/replicas"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/offline"
	"github.com/raftmetrics/raftmetrics/application/backup/recovery"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/shard"
)

// sources are the data directories that a recovery reads, with temporary files in scratch.
type sources struct {
	recovery.Recovery
	scratch  string
	files    *offline.Files
	nodes    []*stoppedNode
	retained metric.Timestamp // the latest retention time that one of them knew
}

// openSources opens the directories. Close the result.
func openSources(ctx context.Context, s Settings, paths []string, scratch string) (*sources, error) {
	r := &sources{scratch: scratch}
	var err error
	//nolint:contextcheck // it starts at once
	r.files, err = offline.Open(offline.Options{
		Scratch: scratch, MemoryBytesMax: s.MemoryBytesMax / 2, Threads: s.Threads,
	})
	if err != nil {
		return nil, err
	}
	names := namesOf(paths)
	for i, path := range paths {
		if err := r.open(ctx, names[i], path); err != nil {
			return nil, errors.Join(fmt.Errorf("%s: %w", path, err), r.close())
		}
	}
	return r, nil
}

// open adds a data directory, and the former incarnations in its quarantine.
func (r *sources) open(ctx context.Context, name, path string) error {
	dir, err := datadir.OpenReadOnly(path)
	if err != nil {
		return err
	}
	current := r.track(dir)
	retired, err := dir.Retired()
	if err != nil {
		return err
	}
	for _, former := range retired {
		if err := r.add(ctx, name+strings.TrimPrefix(former.Path(), dir.Path()), r.track(former)); err != nil {
			return fmt.Errorf("%s: %w", former.Path(), err)
		}
	}
	if _, member, err := dir.Membership(); err != nil || (!member && len(retired) > 0) {
		return err
	}
	return r.add(ctx, name, current)
}

// track returns the node of a directory, which close closes.
func (r *sources) track(dir *datadir.Dir) *stoppedNode {
	old := &stoppedNode{Dir: dir, files: r.files, scratch: filepath.Join(r.scratch, "log"+strconv.Itoa(len(r.nodes)))}
	r.nodes = append(r.nodes, old)
	return old
}

func (r *sources) add(ctx context.Context, name string, old *stoppedNode) error {
	retained, err := old.RetentionTime()
	if err != nil {
		return err
	}
	r.retained = max(r.retained, retained.At)
	return r.Add(ctx, name, old)
}

func (r *sources) close() error {
	r.files.Close()
	var errs []error
	for _, old := range r.nodes {
		if old.logs != nil {
			errs = append(errs, old.logs.Close())
		}
		errs = append(errs, old.Close())
	}
	return errors.Join(errs...)
}

// namesOf returns the last elements of the paths where that distinguishes them, else the paths.
func namesOf(paths []string) []string {
	names := make([]string, len(paths))
	for i, path := range paths {
		names[i] = filepath.Base(path)
		if slices.Contains(names[:i], names[i]) {
			return paths
		}
	}
	return names
}

// stoppedNode implements recovery.StoppedNode.
type stoppedNode struct {
	*datadir.Dir
	files   *offline.Files
	scratch string                // for a copy of the logs
	logs    *replicas.StoppedLogs // nil until they are opened
}

var _ recovery.StoppedNode = (*stoppedNode)(nil)

// NodeID implements recovery.StoppedNode.
func (o *stoppedNode) NodeID() (string, error) {
	identity, err := o.Identity()
	return identity.NodeID, err
}

// Logs implements recovery.StoppedNode.
func (o *stoppedNode) Logs() (recovery.Logs, error) {
	logs, err := replicas.OpenStoppedLogs(filepath.Join(o.Path(), datadir.LogFolder), o.scratch)
	if logs == nil {
		return nil, err
	}
	o.logs = logs
	return logs, err
}

// Paths implements recovery.StoppedNode.
func (o *stoppedNode) Paths(id shard.ID) ([]string, error) { return offline.Paths(o.Path(), id) }

// ReadFile implements recovery.StoppedNode.
func (o *stoppedNode) ReadFile(ctx context.Context, path, clusterID string, id shard.ID) (recovery.File, error) {
	file, err := o.files.Read(ctx, path, clusterID, id)
	return recovery.File{Index: file.Index, Term: file.Term, Newest: file.Newest}, err
}

// SalvageFile implements recovery.StoppedNode.
func (o *stoppedNode) SalvageFile(
	ctx context.Context, path, clusterID string, id shard.ID,
) (string, shard.Loss, error) {
	return o.files.Salvage(ctx, path, clusterID, id)
}

// FileBytes implements recovery.StoppedNode.
func (*stoppedNode) FileBytes(path string) int64 { return offline.Bytes(path) }

// OpenFile implements recovery.StoppedNode.
func (o *stoppedNode) OpenFile(ctx context.Context, path string) ([]shard.SealedFile, io.ReadCloser, error) {
	return o.files.OpenFile(ctx, path)
}
