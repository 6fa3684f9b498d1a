package datadir

import (
	"path/filepath"
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/shard"
)

// divergedFile is in the directory of a replica that has acknowledged writes which its quorum has lost.
const divergedFile = "DIVERGED"

func (f shardFolder) isDiverged() bool { return slices.Contains(f.files, divergedFile) }

// SaveDiverged durably marks the replica of a shard as diverged.
func (d *Dir) SaveDiverged(id shard.ID) error {
	return (&Dir{path: filepath.Join(d.path, shardsFolder, id.String())}).replace(divergedFile, nil)
}

// Diverged returns the shards that SaveDiverged has marked.
func (d *Dir) Diverged() (ids []shard.ID, err error) {
	folders, err := shardFolders(filepath.Join(d.path, shardsFolder))
	for _, f := range folders {
		if f.isDiverged() && !f.quarantined {
			ids = append(ids, f.id)
		}
	}
	return ids, err
}

// SaveDiverged stores nothing, because the replica ends with the process.
func (*Memory) SaveDiverged(shard.ID) error { return nil }

// Diverged returns no shards.
func (*Memory) Diverged() ([]shard.ID, error) { return nil, nil }
