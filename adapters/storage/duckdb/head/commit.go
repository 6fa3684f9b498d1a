package head

import (
	"context"
	"fmt"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/session"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/shardfile"
)

// Effect says what a change of the head means for running reads.
type Effect int

// The effects.
const (
	Adds       Effect = iota // rows of a new generation, which reads ignore until the memtable has dropped it
	Reindexes                // also removes rows of ended series, in which a query may expect them
	Rearranges               // removes rows, but no sample that a read can see
	Removes                  // removes samples, which the cache may hold
)

// Change is the result of a transaction of the head.
type Change struct {
	Runs   []shardfile.Run // all of the shard
	Effect Effect
	// HasDeletion is set if it applies a user's deletion, whose samples stay in the file until a Rewrite.
	HasDeletion bool
}

// Commit is the only way in which the content of a head changes. It runs write in a transaction, publishes the new
// runs, makes a checkpoint and measures the file. If it removes rows, readers of the file wait for the end of the
// transaction, in which DuckDB usually makes the checkpoint already.
func (w Writer) Commit(ctx context.Context, l session.Lease, write func() (Change, error)) error {
	return w.withUndo(ctx, l, func() error {
		var done Change
		err := l.TransactAround(ctx, func() (err error) {
			if done, err = write(); err != nil {
				return err
			}
			if done.HasDeletion && !w.unerased.Load() {
				if err := shardfile.MarkUnerased(ctx, l.Conn, w.catalog); err != nil {
					return err
				}
			}
			return shardfile.LoadMetrics(ctx, l.Conn, w.catalog, done.Runs, w.Runs())
		}, func(commit func() error) error { return w.commitGuarded(ctx, done, commit) })
		if err != nil {
			return fmt.Errorf("write: %w", err)
		}
		if done.HasDeletion {
			w.unerased.Store(true)
		}
		ctx := context.WithoutCancel(ctx) // A checkpoint that fails detaches the file.
		if err := shardfile.Checkpoint(ctx, l.Conn, w.catalog); err != nil {
			return fmt.Errorf("checkpoint: %w", err)
		}
		w.runs.Store(&done.Runs)
		return w.measure(ctx, l)
	})
}

// commitGuarded ends a transaction so that reads notice its effect. If it removes rows, the runs change with them.
func (f *File) commitGuarded(ctx context.Context, done Change, commit func() error) error {
	guarded := f.guard.rearrange
	switch done.Effect {
	case Adds:
		return commit()
	case Reindexes:
		return f.guard.reindex(ctx, commit)
	case Removes:
		guarded = f.guard.remove
	case Rearranges:
	}
	f.released.Store(false)
	return guarded(ctx, func() error { return f.publish(commit(), done.Runs) })
}

// publish replaces the list of runs unless the commit failed, and returns failed.
func (f *File) publish(failed error, runs []shardfile.Run) error {
	if failed == nil {
		f.runs.Store(&runs)
	}
	return failed
}

// ListMetrics publishes the metrics of sealed runs. Reads need not notice, since the content is the same.
func (f *File) ListMetrics(metrics shardfile.SealedMetrics) error {
	if len(metrics) == 0 {
		return nil
	}
	w, err := f.Lock()
	if err != nil {
		return err
	}
	defer w.Unlock()
	w.runs.Store(new(metrics.Apply(w.Runs())))
	return nil
}
