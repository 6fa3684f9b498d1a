package backupfile

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// The layout of a folder. DESIGN.md has the reasons.
//
//	<time>.json            the manifest of a backup, written last
//	files/<sha256>.sealed  a sealed file
//	files/<sha256>.zst     a compressed piece of a head
//	runs/<number>          the record of an attempt to make a backup
const (
	folderPrefix   = "raftmetrics-"
	manifestSuffix = ".json"
	filesFolder    = "files/"
	pieceSuffix    = ".zst"
	runsFolder     = "runs/"
)

// Folder holds the incremental backups of one writer. It is named raftmetrics-<cluster>-<node> for a node's schedule,
// and raftmetrics-<cluster> for commands, whose Owner has no node.
type Folder struct {
	Store outbound.ObjectStore
	Owner
	// Dir, Free and FreeBytesMin are as in Shelf, if Store is the directory of a schedule.
	Dir          string
	Free         func() (int64, error)
	FreeBytesMin int64
	// ReadBackBytes is how many bytes of older files a run reads back, rounded up to whole files; 0: 512 MiB.
	ReadBackBytes int64
}

var _ outbound.BackupFolder = Folder{}

func (f Folder) objects() folderObjects {
	name := folderPrefix + f.ClusterID
	if f.Node != "" {
		name += "-" + f.Node
	}
	return folderObjects{store: f.Store, prefix: name + "/"}
}

func manifestNameAt(at time.Time) string { return at.UTC().Format(timeLayout) + manifestSuffix }

// manifestTime returns the time in the name of a manifest. A copy that an operator has made has none.
func manifestTime(name string) (at time.Time, ok bool) {
	at, err := time.Parse(timeLayout+manifestSuffix, name)
	return at, err == nil && name == manifestNameAt(at)
}

// isManifest reports whether a name within a folder is that of a manifest.
func isManifest(name string) bool {
	return strings.HasSuffix(name, manifestSuffix) && !strings.Contains(name, "/")
}

// List implements outbound.BackupFolder. It writes nothing, since the directory may be meant for tar files alone.
func (f Folder) List(ctx context.Context) (times []time.Time, _ error) {
	if f.Dir != "" { // The store rejects an empty directory until the first backup has initialized it.
		if _, err := os.Stat(filepath.Join(f.Dir, f.objects().prefix)); errors.Is(err, os.ErrNotExist) {
			return nil, nil
		}
	}
	listed, err := f.objects().list(ctx, "")
	if err != nil {
		return nil, err
	}
	for name := range listed {
		if at, ok := manifestTime(name); ok {
			times = append(times, at)
		}
	}
	slices.SortFunc(times, time.Time.Compare)
	return times, nil
}

// Add implements outbound.BackupFolder.
func (f Folder) Add(
	ctx context.Context, at time.Time, keep int, write func(shard.Base, outbound.BackupWriter) error,
) (added outbound.AddedBackup, err error) {
	if err := f.Store.Init(ctx); err != nil {
		return added, err
	}
	r, err := prepareRun(ctx, f, at)
	if err != nil {
		return added, err
	}
	w, err := newFolderWriter(ctx, r)
	if err != nil {
		return added, err
	}
	if err := write(r.base, w); err != nil {
		_ = r.pruneAfterFailure(ctx, err) // The next run continues.
		return added, err
	}
	added = outbound.AddedBackup{Backup: w.backup, URL: r.objects.url(r.name), UploadedBytes: w.uploadedBytes}
	added.Kept, added.PruneErr = r.prune(ctx, keep)
	added.Damage = r.describeDamage(ctx)
	return added, nil
}
