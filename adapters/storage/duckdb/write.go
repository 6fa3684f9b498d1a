package duckdb

import (
	"context"
	"errors"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/engine"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/shardfile"
)

// fileWrite is a change to the files of a shard: a flush or a step of a compaction.
type fileWrite struct {
	connections func(*session) *pool
	format      shardfile.Format // the oldest that it needs
	run         func(context.Context, *engine.Conn) error
}

// writeFile runs w, and reopens the file of r if that fails. It runs w again if DuckDB was restarted, or if w met a bad
// block, which it may then avoid. The caller holds the flush lock.
func (s *Store) writeFile(ctx context.Context, r *replica, w fileWrite) (err error) {
	for range attemptsMax {
		if err = s.reopen(ctx, r); err == nil {
			err = s.writeOnce(ctx, r, w)
		}
		if isCorruption(err) {
			err = s.locateDamage(ctx, w.connections, err, r)
		} else if !errors.Is(err, errReplaced) {
			break
		}
	}
	if err != nil {
		s.checkCorrupt(r, err)
		return err
	}
	s.recheckDamage(ctx, w.connections, r)
	_ = s.folder(r.id).ReleaseZeros(r.generation) // A failure only leaves the file larger than necessary.
	return nil
}

func (s *Store) writeOnce(ctx context.Context, r *replica, w fileWrite) error {
	err := s.with(ctx, w.connections, func(ctx context.Context, c *engine.Conn) error {
		if r.invalid.Load() {
			return errReplaced
		}
		err := c.WithMergesMax(ctx, s.mergesMax(r), func() error {
			// The file is upgraded to the newest format that all cluster members can read.
			to := max(r.fileFormat(), s.options.format(), w.format)
			if err := s.upgrade(ctx, c, r, r.fileFormat(), to); err != nil {
				return err
			}
			r.format.Store(int64(to))
			return w.run(ctx, c)
		})
		r.lastWriteFailed = err != nil
		r.unsynced.Store(err != nil)
		return err
	}, r)
	if err != nil && r.corruption.Load() == nil {
		_ = s.reopen(ctx, r) // On failure, the next user of the file retries and reports the error.
	}
	return err
}

// mergeBytes is the free disk space that one merge of row groups requires: twice what it writes.
const mergeBytes = 32 << 20

// mergesMax bounds the merges of old row groups in the next checkpoint of r. They can wait, and must not fail a write
// by reading a bad block or filling the disk.
func (s *Store) mergesMax(r *replica) int64 {
	if r.lastWriteFailed || r.damage.Load() != nil {
		return 0
	}
	return s.freeBytes() / mergeBytes
}
