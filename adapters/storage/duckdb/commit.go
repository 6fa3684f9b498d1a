package duckdb

import (
	"context"
	"fmt"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/engine"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/shardfile"
)

// effect says what a change of the head means for running reads.
type effect int

const (
	adds       effect = iota // rows of a new generation, which reads ignore until the memtable has dropped it
	reindexes                // also removes rows of ended series, in which a query may expect them
	rearranges               // removes rows, but no sample that a read can see
	removes                  // removes samples, which the cache may hold
)

// change is the result of a transaction of the head.
type change struct {
	runs   []shardfile.Run // all of the shard
	effect effect
}

// commit is the only way in which the content of a head changes. It runs write in a transaction, publishes the new
// runs, makes a checkpoint and measures the file. Readers wait only for the end of the transaction.
func (s *Store) commit(ctx context.Context, c *engine.Conn, r *replica, write func() (change, error)) error {
	return s.withUndo(ctx, c, r, func() error {
		var done change
		err := c.TransactAround(ctx, func() (err error) {
			if done, err = write(); err != nil {
				return err
			}
			return shardfile.LoadMetrics(ctx, c, r.catalog, done.runs, r.runList())
		}, func(commit func() error) error { return r.commitGuarded(ctx, done, commit) })
		if err != nil {
			return fmt.Errorf("write: %w", err)
		}
		ctx := context.WithoutCancel(ctx) // A checkpoint that fails detaches the file.
		if err := shardfile.Checkpoint(ctx, c, r.catalog); err != nil {
			return fmt.Errorf("checkpoint: %w", err)
		}
		r.runs.Store(&done.runs)
		return r.measure(ctx, c)
	})
}

// commitGuarded ends a transaction so that reads notice its effect. If it removes rows, the runs change with them.
func (r *replica) commitGuarded(ctx context.Context, done change, commit func() error) error {
	guarded := r.guard.rearrange
	switch done.effect {
	case adds:
		return commit()
	case reindexes:
		return r.guard.reindex(ctx, commit)
	case removes:
		guarded = r.guard.remove
	case rearranges:
	}
	r.released.Store(false)
	return guarded(ctx, func() error { return r.publish(commit(), done.runs) })
}
