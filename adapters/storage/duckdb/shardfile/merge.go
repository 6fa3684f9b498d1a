package shardfile

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/engine"
)

// Expiry says that the samples of metrics before Cutoff, the begin of a day, are dropped. nil means all metrics.
type Expiry struct {
	Metrics []int64
	Cutoff  int64
}

// Merge drops expired days, and replaces the runs of each element of merges by one run. It returns all runs of the
// file, and the number of dropped samples. The caller provides the transaction.
func Merge(ctx context.Context, c *engine.Conn, database string, merges [][]Run, expired []Expiry) (runs []Run, dropped int64, err error) {
	e, err := newEraser(ctx, c, database)
	if err != nil {
		return nil, 0, err
	}
	if err := e.mergeAll(merges, expired); err != nil {
		return nil, 0, err
	}
	runs, err = LoadRuns(ctx, c, database)
	return runs, e.erased, err
}

func (e *eraser) mergeAll(merges [][]Run, expired []Expiry) error {
	for _, x := range expired {
		if err := e.dropBefore(x.Metrics, x.Cutoff); err != nil {
			return fmt.Errorf("drop expired days: %w", err)
		}
	}
	lastRows := map[Form]int64{}
	for _, f := range formsOf(slices.Concat(merges...)) {
		err := e.conn.Query(e.ctx, "SELECT coalesce(max(rowid), -1) FROM "+f.Table(e.database), nil, func(chunk engine.DataChunk) error {
			lastRows[f] = chunk.Int64s(0)[0]
			return nil
		})
		if err != nil {
			return err
		}
	}
	for _, runs := range merges {
		if err := e.mergeRuns(runs, lastRows); err != nil {
			return err
		}
	}
	return e.finish()
}

// Copy fills the new file to with the content of from: first the rows that are not
// merged, in their order, then one run for each element of merges.
func Copy(ctx context.Context, c *engine.Conn, from, to string, merges [][]Run) error {
	return c.Transact(ctx, func() error {
		e, err := newEraser(ctx, c, from)
		if err != nil {
			return err
		}
		if err := create(ctx, c, to, 0, e.format); err != nil {
			return err
		}
		for _, t := range tables {
			if t.name == "runs" || !hasTable(e.format, t.name) {
				continue
			}
			where := unmerged(t.name, merges)
			if t.name == "newest" {
				where = " WHERE rowid IN (" + newestRows(from) + ")"
			}
			if err := c.Exec(ctx, "INSERT INTO "+to+"."+t.name+" SELECT * FROM "+from+"."+t.name+where); err != nil {
				return err
			}
		}
		for _, runs := range merges {
			if err := e.writeMerged(to, runs); err != nil {
				return err
			}
		}
		return e.writeRuns(to)
	})
}

// unmerged returns the clause that excludes the rows of a table which merges replace.
func unmerged(table string, merges [][]Run) string {
	if !slices.Contains([]string{"points", "packs", "hours", "minutes"}, table) || len(merges) == 0 {
		return ""
	}
	replaced := make([]string, len(merges))
	for i, runs := range merges {
		replaced[i] = ofRuns(table, runs)
	}
	return " WHERE NOT (" + strings.Join(replaced, " OR ") + ")"
}
