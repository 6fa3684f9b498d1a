package shardfile

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/engine"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// Expiry says that the samples of metrics before Cutoff, the start of a day, are dropped. nil means all metrics.
type Expiry struct {
	Metrics []int64
	Cutoff  int64
	Except  metric.Intervals // windows that stay in the file
}

// Compact drops expired days, and replaces the runs of each compaction with one run. It returns all runs of the file
// and the number of dropped samples. The caller provides the transaction.
func Compact(
	ctx context.Context, c *engine.Conn, database string, compactions [][]Run, expired []Expiry,
) (runs []Run, dropped int64, err error) {
	e, err := newEraser(ctx, c, database)
	if err != nil {
		return nil, 0, err
	}
	if err := e.compactAll(compactions, expired); err != nil {
		return nil, 0, err
	}
	runs, err = LoadRuns(ctx, c, database)
	return runs, e.erased, err
}

func (e *eraser) compactAll(compactions [][]Run, expired []Expiry) error {
	for _, x := range expired {
		if err := e.dropExpired(x); err != nil {
			return fmt.Errorf("drop expired days: %w", err)
		}
	}
	lastRows := map[Form]int64{}
	for _, f := range formsOf(slices.Concat(compactions...)) {
		err := e.conn.Query(e.ctx, "SELECT coalesce(max(rowid), -1) FROM "+f.Table(e.database), nil,
			func(chunk engine.DataChunk) error {
				lastRows[f] = chunk.Int64s(0)[0]
				return nil
			})
		if err != nil {
			return err
		}
	}
	for _, runs := range compactions {
		if err := e.compactRuns(runs, lastRows); err != nil {
			return err
		}
	}
	return e.finish()
}

// Copy fills the new file to with the content of from: first the rows that are not compacted, in their order, then one
// run per compaction.
func Copy(ctx context.Context, c *engine.Conn, from, to string, compactions [][]Run) error {
	return c.Transact(ctx, func() error {
		e, err := newEraser(ctx, c, from)
		if err != nil {
			return err
		}
		if err := create(ctx, c, to, 0, e.format); err != nil {
			return err
		}
		for _, t := range tables {
			if t.name == "runs" || t.name == "newest" || !hasTable(e.format, t.name) {
				continue
			}
			where := uncompacted(t.name, compactions)
			if err := c.Exec(ctx, "INSERT INTO "+to+"."+t.name+" SELECT * FROM "+from+"."+t.name+where); err != nil {
				return err
			}
		}
		if err := e.copyNewest(to); err != nil {
			return err
		}
		for _, runs := range compactions {
			if err := e.writeCompacted(to, runs); err != nil {
				return err
			}
		}
		return e.writeRuns(to)
	})
}

// uncompacted returns the clause that excludes the rows of a table that compactions replace.
func uncompacted(table string, compactions [][]Run) string {
	if !slices.Contains([]string{"points", "packs", "hours", "minutes"}, table) || len(compactions) == 0 {
		return ""
	}
	replaced := make([]string, len(compactions))
	for i, runs := range compactions {
		replaced[i] = ofRuns(table, runs)
	}
	return " WHERE NOT (" + strings.Join(replaced, " OR ") + ")"
}
