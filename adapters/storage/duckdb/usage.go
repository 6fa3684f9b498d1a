package duckdb

import (
	"context"
	"errors"
	"fmt"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/engine"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/shardfile"
	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/bytesize"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// Usage returns, without blocking, the size of the blocks in use. It divides that of a file among its runs by their
// samples.
func (s *Store) Usage() (usage archive.Usage) {
	for _, r := range s.open() {
		measured, runs := r.space.Load(), r.runList()
		rows := shardfile.RowsOf(runs)
		if measured == nil || rows == 0 {
			continue
		}
		for _, run := range runs {
			usage = append(usage, archive.UsageSpan{
				First: archive.DayOf(metric.Timestamp(run.From)), End: archive.DayOf(metric.Timestamp(run.To)) + 1,
				Bytes: bytesize.Size(float64(measured.bytes-measured.free) * float64(run.Rows) / float64(rows)),
			})
		}
	}
	return usage
}

// Vacuum rewrites the small files, so that Usage does not count their deleted rows. DuckDB frees only whole row groups,
// and in a small file one of them holds many days.
func (s *Store) Vacuum(ctx context.Context) error {
	running, end, err := s.begin(ctx)
	if err != nil {
		return fmt.Errorf("vacuum: %w", err)
	}
	defer end()
	defer s.shrink(running)
	for _, r := range s.open() {
		if err := s.vacuum(running, r); err != nil {
			return fmt.Errorf("vacuum shard %d: %w", r.id, err)
		}
	}
	return nil
}

func (s *Store) vacuum(ctx context.Context, r *replica) error {
	r.flush.Lock()
	defer r.flush.Unlock()
	measured, runs := r.space.Load(), r.runList()
	if r.retired || measured == nil || measured.rewritten || shardfile.RowsOf(runs) > copiedRowsMax {
		return nil
	}
	if r.hasFailedFlush(runs) || r.unsynced.Load() {
		return errors.New("its last write has failed")
	}
	step := func(ctx context.Context, c *engine.Conn) error {
		if !s.canCopy(r) {
			return s.releaseInPlace(ctx, c, r)
		}
		return s.rewriteFile(ctx, c, r, compactionPlan{rewrite: true})
	}
	return s.writeFile(ctx, r, fileWrite{connections: forCompactions, run: step})
}
