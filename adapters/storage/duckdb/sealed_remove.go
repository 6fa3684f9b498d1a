package duckdb

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/shardfile"
	"github.com/raftmetrics/raftmetrics/domain/shard"
)

// pins keep sealed files on the disk for snapshots and seals, whatever the heads list.
type pins struct {
	mu     sync.Mutex
	counts map[pinKey]int
}

type pinKey struct {
	shard shard.ID
	file  shard.SealedFile
}

func (p *pins) change(id shard.ID, files []shard.SealedFile, by int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.counts == nil {
		p.counts = map[pinKey]int{}
	}
	for _, file := range files {
		key := pinKey{id, file}
		p.counts[key] += by
		if p.counts[key] == 0 {
			delete(p.counts, key)
		}
	}
}

func (p *pins) of(id shard.ID) (files []shard.SealedFile) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for key := range p.counts {
		if key.shard == id {
			files = append(files, key.file)
		}
	}
	return files
}

// pin keeps sealed files of a shard until unpin is called. The next step of compaction then removes the unused ones.
func (s *Store) pin(id shard.ID, files []shard.SealedFile) (unpin func()) {
	s.pins.change(id, files, 1)
	return func() {
		s.pins.change(id, files, -1)
		if r, err := s.replica(id); err == nil && len(files) > 0 {
			r.untidy.Store(true)
		}
	}
}

// tidy brings the copy of the manifest up to date, and then unlinks the sealed files that nothing needs. It does
// nothing while the head on the disk may differ from the runs of r. The caller holds the flush lock and no connection.
func (s *Store) tidy(ctx context.Context, r *replica) error {
	if r.needsReopening() || !r.untidy.Swap(false) {
		return nil
	}
	removed, err := s.removeUnused(r)
	if len(removed) > 0 {
		catalogs := map[string]bool{}
		for _, sum := range removed {
			catalogs[(&shardfile.Sealed{SealedFile: shard.SealedFile{SHA256: sum}}).Catalog(r.id)] = true
		}
		s.forgetSealed(ctx, func(catalog string) bool { return catalogs[catalog] })
	}
	if err != nil {
		r.untidy.Store(true)
		return fmt.Errorf("remove unused sealed files: %w", diskError(err))
	}
	return nil
}

// tidyIfNeeded is tidy for a caller without the flush lock.
func (s *Store) tidyIfNeeded(ctx context.Context, r *replica) error {
	if !r.untidy.Load() {
		return nil
	}
	r.flush.Lock()
	defer r.flush.Unlock()
	if r.retired {
		return errClosedShard(r.id)
	}
	return s.tidy(ctx, r)
}

func (s *Store) removeUnused(r *replica) ([][sha256.Size]byte, error) {
	f, runs := s.folder(r.id), r.runList()
	used := shardfile.SealedFiles(runs)
	var errCopy error
	if len(used) > 0 || f.HasManifestCopy() {
		// A full disk must not keep the files whose removal would free it. The copy may then list missing files.
		errCopy = f.SaveManifestCopy(shardfile.EncodeManifest(runs))
		if errCopy != nil && !errors.Is(diskError(errCopy), errDiskFull) {
			return nil, errCopy
		}
	}
	if !r.receiving.Load() {
		_, _, durable := r.takeCut()
		if err := f.ForgetIncoming(durable); err != nil {
			return nil, err
		}
	}
	removed, err := f.RemoveSealed(slices.Concat(used, s.pins.of(r.id)))
	return removed, errors.Join(errCopy, err)
}
