package backupfile

import (
	"cmp"
	"context"
	"encoding/json"
	"maps"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// folderManifest is the JSON form of an incremental backup.
type folderManifest struct {
	Run    uint64          `json:"run"`    // orders the backups of a folder, whatever the clocks said
	Backup json.RawMessage `json:"backup"` // the manifest of a tar file
	Heads  []headManifest  `json:"heads"`  // of every shard, ascending
}

type headManifest struct {
	Node   string           `json:"node"`
	Pieces []sealedManifest `json:"pieces"` // described like sealed files
}

// Incremental is an incremental backup whose manifest was read.
type Incremental struct {
	objects folderObjects
	run     uint64
	backup  outbound.Backup
	pieces  [][]member // of the head of every shard
}

// OpenIncremental reads the manifest with this name. It returns NotFound if there is none, Corrupt if it is damaged,
// and Invalid for an unknown format.
func OpenIncremental(ctx context.Context, store outbound.ObjectStore, name string) (*Incremental, error) {
	prefix, name := path.Split(name)
	return folderObjects{store: store, prefix: prefix}.readManifest(ctx, name)
}

func (o folderObjects) readManifest(ctx context.Context, name string) (*Incremental, error) {
	var m folderManifest
	if err := o.readJSON(ctx, name, &m); err != nil {
		return nil, err
	}
	b, err := decodeManifest(m.Backup)
	if err != nil {
		return nil, err
	}
	if len(m.Heads) != len(b.Shards) {
		return nil, corrupt("its manifest has %d heads for %d shards", len(m.Heads), len(b.Shards))
	}
	pieces := make([][]member, len(m.Heads))
	for id, head := range m.Heads {
		b.Shards[id].Node = head.Node
		for _, piece := range head.Pieces {
			sum, ok := parseSum(piece.SHA256)
			if !ok || piece.Bytes > 2*pieceBytes {
				return nil, corrupt("its manifest has an invalid entry for shard %d", id)
			}
			pieces[id] = append(pieces[id], fileOf(sum, piece.Bytes, pieceSuffix))
		}
	}
	return &Incremental{objects: o, run: m.Run, backup: b, pieces: pieces}, nil
}

// Backup returns the backup's description. The caller must not modify its slices.
func (i *Incremental) Backup() outbound.Backup { return i.backup }

// files returns all files that the backup needs.
func (i *Incremental) files() []member {
	files := slices.Concat(i.pieces...)
	for _, s := range i.backup.Shards {
		for _, f := range s.Sealed {
			files = append(files, sealedFileOf(f))
		}
	}
	return files
}

// IsManifestName reports whether an object may be the manifest of an incremental backup, if the store is a folder or
// holds folders.
func IsManifestName(name string) bool {
	folder, name := path.Split(name)
	if folder == "" {
		_, ok := manifestTime(name)
		return ok
	}
	return strings.HasPrefix(path.Base(folder), folderPrefix) && isManifest(name)
}

// inventory is what a folder holds at one time.
type inventory struct {
	listed     map[string]int64    // the sizes of all objects
	manifests  []string            // the names of all manifests, readable or not
	unreadable error               // of one of them
	own        []ownBackup         // oldest first
	named      map[string]member   // the files of all readable manifests
	nodes      map[shard.ID]string // of the newest own backup
}

// ownBackup is a backup that the folder's writer has made, and may therefore prune.
type ownBackup struct {
	name string
	at   time.Time
	run  uint64
}

// takeInventory lists the folder and reads its manifests, including the expected ones that the listing lacks.
func (f Folder) takeInventory(ctx context.Context, expected []string) (v inventory, err error) {
	if v.listed, err = f.objects().list(ctx, ""); err != nil {
		return v, err
	}
	v.named = map[string]member{}
	names := slices.AppendSeq(slices.Clone(expected), maps.Keys(v.listed))
	names = slices.DeleteFunc(names, func(name string) bool { return !isManifest(name) })
	slices.Sort(names)
	for _, name := range slices.Compact(names) {
		stored, err := f.objects().readManifest(ctx, name)
		switch {
		case isMissing(err):
			continue
		case err != nil:
			v.unreadable = fault.Newf(fault.Unavailable, "backup_not_pruned",
				"nothing is pruned until the manifest %s is readable or removed: %s",
				f.objects().url(name), outbound.FaultOf(err).Message())
		default:
			v.add(name, stored, f.ClusterID)
		}
		v.manifests = append(v.manifests, name)
	}
	return v, nil
}

func (v *inventory) add(name string, stored *Incremental, clusterID string) {
	for _, file := range stored.files() {
		v.named[file.name] = file
	}
	at, ok := manifestTime(name)
	if !ok || stored.backup.ClusterID != clusterID {
		return
	}
	if stored.run >= v.lastRun() {
		v.nodes = map[shard.ID]string{}
		for _, s := range stored.backup.Shards {
			v.nodes[s.Shard] = s.Node
		}
	}
	position, _ := slices.BinarySearchFunc(v.own, stored.run, func(b ownBackup, run uint64) int {
		return cmp.Compare(b.run, run)
	})
	v.own = slices.Insert(v.own, position, ownBackup{name: name, at: at, run: stored.run})
}

// lastRun returns the run of the newest own backup, or 0.
func (v *inventory) lastRun() uint64 {
	if len(v.own) == 0 {
		return 0
	}
	return v.own[len(v.own)-1].run
}

// unnamed returns the listed files that no readable manifest names.
func (v *inventory) unnamed() (files []member) {
	for _, name := range slices.Sorted(maps.Keys(v.listed)) {
		_, named := v.named[name]
		if file, ok := parseFile(name, v.listed[name]); ok && !named {
			files = append(files, file)
		}
	}
	return files
}
