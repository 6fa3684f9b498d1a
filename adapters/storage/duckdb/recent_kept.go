package duckdb

import (
	"fmt"
	"path/filepath"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/cache"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/folder"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/shardfile"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/spill"
	"github.com/raftmetrics/raftmetrics/domain/shard"
)

// spillReserveFactor times DiskFreeBytesMin must be free for there to be files of recent chunks. They thus go before
// anything else notices that the disk is short of space.
const spillReserveFactor = 4

// openSpill empties the temporary directory, except for the recent chunks that the last stop has kept.
func (s *Store) openSpill() (*spill.Folder, error) {
	o := s.options
	path := filepath.Join(o.Directory, folder.Temp, folder.Spill)
	if err := folder.EmptyTemp(o.Directory); err != nil {
		return nil, fmt.Errorf("empty the temporary directory: %w", err)
	}
	if err := folder.Make(path); err != nil {
		return nil, err
	}
	return spill.Open(spill.Options{
		Path: path, Disk: o.Disk, FreeBytesMin: spillReserveFactor * o.DiskFreeBytesMin,
		Stamp: func(id shard.ID) string {
			stamp, err := s.folder(id).Stamp()
			if err != nil {
				return ""
			}
			return fmt.Sprintln(o.Cluster, o.CacheBytesMax, o.CacheFilesMax, stamp)
		},
	})
}

// adoptKept gives r the recent chunks that the last stop has kept, if they are of the state with which it has opened.
func (s *Store) adoptKept(r *replica, state shardfile.State) (isAdopted bool) {
	kept, ok := s.spill.Take(r.id)
	if !ok || kept.Index != state.Index || kept.Generation != state.Generation {
		return false
	}
	s.setRecent(r, cache.FromFiles(kept, r.head.Changes()))
	r.warming.due.Store(true)
	return true
}

// keepRecent moves the recent chunks to files for the next start. Nothing else may run, and DuckDB must have stopped.
func (s *Store) keepRecent() {
	kept := map[shard.ID]spill.Kept{}
	for _, r := range s.open() {
		recent := r.Recent()
		if recent == nil || recent.Changes != r.head.Changes() {
			continue
		}
		if recent = recent.Spilled(s.recentLimits(r, 1)); len(recent.Files()) > 0 {
			basis := spill.Basis{Index: r.head.Durable(), Generation: recent.Generation, From: recent.From}
			kept[r.id] = spill.Kept{Basis: basis, Files: recent.Files()}
		}
	}
	s.spill.Close(kept)
}
