package duckdb

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/failure"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/head"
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

func (p *pins) has(id shard.ID, file shard.SealedFile) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.counts[pinKey{id, file}] > 0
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
			r.sealed.markUntidy()
		}
	}
}

// markUntidy has the next flush or step of maintenance call tidy.
func (s *sealedSet) markUntidy() { s.untidy.Store(true) }

// tidy brings the copy of the manifest up to date, and then unlinks the sealed files that nothing needs. It does
// nothing while the head on the disk may differ from its runs. The caller holds no connection.
func (s *sealedSet) tidy(ctx context.Context, w head.Writer) error {
	if w.NeedsReopening() || !s.untidy.Swap(false) {
		return nil
	}
	removed, err := s.removeUnused()
	if len(removed) > 0 {
		catalogs := map[string]bool{}
		for _, sum := range removed {
			catalogs[(&shardfile.Sealed{SealedFile: shard.SealedFile{SHA256: sum}}).Catalog(s.head.ID())] = true
		}
		s.sessions.ForgetSealed(ctx, func(catalog string) bool { return catalogs[catalog] })
	}
	if err != nil {
		s.untidy.Store(true)
		return fmt.Errorf("remove unused sealed files: %w", failure.OfDisk(err))
	}
	return nil
}

// tidyIfNeeded is tidy for a caller without the Writer.
func (s *sealedSet) tidyIfNeeded(ctx context.Context) error {
	if !s.untidy.Load() {
		return nil
	}
	w, err := s.head.Lock()
	if err != nil {
		return err
	}
	defer w.Unlock()
	return s.tidy(ctx, w)
}

func (s *sealedSet) removeUnused() ([][sha256.Size]byte, error) {
	f, runs := s.head.Dir(), s.head.Runs()
	used := shardfile.SealedFiles(runs)
	var errCopy error
	if len(used) > 0 || f.HasManifestCopy() {
		// A full disk must not keep the files whose removal would free it. The copy may then list missing files.
		errCopy = f.SaveManifestCopy(shardfile.EncodeManifest(runs))
		if errCopy != nil && !errors.Is(failure.OfDisk(errCopy), failure.ErrDiskFull) {
			return nil, errCopy
		}
	}
	if !s.receiving.Load() {
		durable := s.head.Durable()
		if err := f.ForgetIncoming(durable); err != nil {
			return nil, err
		}
	}
	removed, err := f.RemoveSealed(slices.Concat(used, s.pins.of(s.head.ID())))
	return removed, errors.Join(errCopy, err)
}
