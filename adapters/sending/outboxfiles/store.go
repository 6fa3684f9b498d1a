// Package outboxfiles keeps a node's outbox in files: a folder for each shard, with small segments of compressed
// records. Nothing is created before the first record.
package outboxfiles

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/rs/zerolog"

	"github.com/raftmetrics/raftmetrics/domain/outbox"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

var _ outbound.Outbox = (*Store)(nil)

// Store implements outbound.Outbox.
type Store struct {
	folders []*folder // by shard
	logger  zerolog.Logger
	syncing []sync.Mutex // by shard: a sync must not return while another one still writes its records
}

// Open opens the outbox of a cluster with this many shards. What cannot be read is logged and missing.
func Open(files vfs.FS, directory string, shards int, logger zerolog.Logger) *Store {
	s := &Store{
		logger:  logger.Sample(&zerolog.BurstSampler{Burst: 3, Period: time.Minute}),
		syncing: make([]sync.Mutex, shards),
	}
	for id := range shards {
		f := &folder{fs: files, path: files.PathJoin(directory, shard.ID(id).String())}
		s.folders = append(s.folders, f)
		s.report(unlessMissing(f.load()))
	}
	return s
}

func (s *Store) report(err error) {
	if err != nil {
		s.logger.Warn().Err(err).Msg("this node may lack a part of the backlog of remote_write")
	}
}

// with calls use with a shard's folder locked.
func (s *Store) with(id shard.ID, use func(*folder)) {
	if int(id) < len(s.folders) {
		f := s.folders[id]
		f.Lock()
		defer f.Unlock()
		use(f)
	}
}

// Append implements outbound.Outbox.
func (s *Store) Append(id shard.ID, r outbox.Record) {
	s.with(id, func(f *folder) { s.report(f.append(r)) })
}

// Read implements outbound.Outbox.
func (s *Store) Read(id shard.ID, r outbox.Range) (records []outbox.Record, err error) {
	for {
		s.with(id, func(f *folder) { records, err = f.read(r) })
		if !errors.Is(err, errDamaged) {
			return records, err
		}
		s.report(err)
	}
}

// Gaps implements outbound.Outbox.
func (s *Store) Gaps(id shard.ID, r outbox.Range) (gaps []outbox.Range) {
	s.with(id, func(f *folder) {
		for _, next := range f.segments[f.find(r.From):] {
			if end := min(next.From, r.Until); end > r.From {
				gaps = append(gaps, outbox.Range{From: r.From, Until: end})
			}
			r.From = next.Until
		}
	})
	if r.From < r.Until {
		gaps = append(gaps, r)
	}
	return gaps
}

// Rewind implements outbound.Outbox.
func (s *Store) Rewind(id shard.ID, end uint64) {
	s.with(id, func(f *folder) {
		for i := len(f.segments) - 1; i >= 0 && f.segments[i].Until > end; i-- {
			s.report(f.closeAt(i, end))
		}
	})
}

// Trim implements outbound.Outbox. It takes the lock for one segment at a time.
func (s *Store) Trim(id shard.ID, floor uint64) {
	for isDone := true; isDone && int(id) < len(s.folders); {
		s.with(id, func(f *folder) {
			isDone = f.find(floor) > 0
			if isDone {
				s.report(f.closeAt(0, 0))
			}
		})
	}
}

// Shrink implements outbound.Outbox.
func (s *Store) Shrink(bytes int64) {
	for {
		var total int64
		var largest shard.ID
		sizes := s.Sizes()
		for id, size := range sizes {
			total += size
			if size > sizes[largest] {
				largest = id
			}
		}
		if total <= bytes {
			return
		}
		s.report(errFull)
		s.with(largest, func(f *folder) {
			if len(f.segments) > 0 {
				s.report(f.closeAt(0, 0))
			}
		})
	}
}

var errFull = errors.New(
	"the oldest samples are removed, because the backlog has reached its limit or the disk is full",
)

// Sizes implements outbound.Outbox.
func (s *Store) Sizes() map[shard.ID]int64 {
	sizes := map[shard.ID]int64{}
	for id, f := range s.folders {
		if size := f.bytes.Load(); size > 0 {
			sizes[shard.ID(id)] = size
		}
	}
	return sizes
}

// Close closes the files.
func (s *Store) Close() error {
	for id := range s.folders {
		s.with(shard.ID(id), func(f *folder) {
			for i, open := range f.segments {
				s.report(f.closeAt(i, open.Until))
			}
		})
	}
	return nil
}

func (s *Store) sync(id shard.ID) {
	s.syncing[id].Lock()
	defer s.syncing[id].Unlock()
	s.report(s.folders[id].sync())
}

// SyncedWith returns a storage whose flushes also make the outbox durable. The Raft log restores only the records that
// follow the last flush.
func (s *Store) SyncedWith(storage outbound.Storage) outbound.Storage {
	return syncingStorage{storage, s}
}

type syncingStorage struct {
	outbound.Storage
	outbox *Store
}

// Flush implements outbound.ShardKeeper.
func (s syncingStorage) Flush(ctx context.Context, id shard.ID) (uint64, error) {
	s.outbox.sync(id)
	defer s.outbox.sync(id) // A later cut may have joined the flush.
	return s.Storage.Flush(ctx, id)
}
