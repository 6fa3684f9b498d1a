package duckdb

import (
	"sync/atomic"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/plan"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/shardfile"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// CompactionTotals returns the counts. It does not block.
func (s *Store) CompactionTotals() outbound.CompactionTotals {
	return outbound.CompactionTotals{
		Compactions: s.totals.compactions.Load(), RowsCompacted: s.totals.rows.Load(),
		RowsExpired: s.totals.expired.Load(),
		Rewrites:    s.totals.rewrites.Load(), BytesFreed: s.totals.freed.Load(),
	}
}

type compactionCounters struct{ compactions, rows, expired, rewrites, freed atomic.Uint64 }

// addSeal counts the runs that a seal has written, and the samples that it has dropped.
func (t *compactionCounters) addSeal(inputs, outputs []shardfile.Run) {
	written := shardfile.RowsOf(outputs)
	t.compactions.Add(uint64(len(outputs)))
	t.rows.Add(uint64(written))
	t.expired.Add(uint64(max(0, shardfile.RowsOf(inputs)-written)))
}

func (t *compactionCounters) add(done plan.Step, dropped int64) {
	t.expired.Add(uint64(dropped))
	t.compactions.Add(uint64(len(done.Compactions)))
	for _, runs := range done.Compactions {
		for _, r := range runs {
			t.rows.Add(uint64(r.Rows))
		}
	}
}
