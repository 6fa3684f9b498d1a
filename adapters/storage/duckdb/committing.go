package duckdb

import (
	"errors"
	"slices"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/read"
)

// committing is a replica whose head is committing a removal of rows. That includes a checkpoint, and may take a
// second. Its memtable and its caches can be read meanwhile, but not its files.
type committing struct {
	*replica
	rows read.Rows
}

// errCommitting is the error of a statement on a committing replica.
var errCommitting = errors.New("the shard's head is committing")

// besideCommits calls run without waiting for the running commits of shards. If it turns out to need one of their
// files, it calls run again, which then waits.
func besideCommits(open []read.Shard, run func([]read.Shard) error) error {
	shards := slices.Clone(open)
	for i, of := range open {
		r, _ := of.(*replica)
		if rows, isCommitting := r.head.Committing(); isCommitting {
			shards[i] = committing{replica: r, rows: rows}
		}
	}
	if err := run(shards); !errors.Is(err, errCommitting) {
		return err
	}
	return run(open)
}

func isCommitting(of read.Shard) bool {
	_, is := of.(committing)
	return is
}

// Watch implements read.Shard, but cannot hold.
func (c committing) Watch(bool) (now read.Rows, release func()) { return c.rows, func() {} }

// Unchanged implements read.Shard. The end of the commit is no change.
func (c committing) Unchanged(then read.Rows) bool { return c.head.UnchangedSinceCommitting(then) }
