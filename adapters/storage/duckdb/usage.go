package duckdb

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/engine"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/shardfile"
	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/bytesize"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/shard"
)

// Usage returns, without blocking, the size of the blocks in use. It divides that of a file among its runs by their
// samples.
func (s *Store) Usage() (usage archive.Usage) {
	for _, r := range s.open() {
		usage = append(usage, divideBySamples(r.usedBytes(), r.runList())...)
	}
	return usage
}

func (r *replica) usedBytes() bytesize.Size {
	measured := r.space.Load()
	if measured == nil {
		return 0
	}
	return bytesize.Size(measured.used())
}

// Measure vacuums the file of a shard and breaks down its blocks in use. It reads the samples from the day future on,
// and those that the policy keeps forever.
func (s *Store) Measure(
	ctx context.Context, id shard.ID, policy metric.RetentionPolicy, future archive.Day,
) (b archive.Breakdown, err error) {
	running, end, err := s.begin(ctx)
	if err != nil {
		return b, err
	}
	defer end()
	r, err := s.replica(id)
	if err != nil {
		return b, err
	}
	defer s.shrink(running)
	if b, err = s.breakDown(running, r, policy, int64(future.Start())); err != nil {
		return b, fmt.Errorf("measure shard %d: %w", id, err)
	}
	return b, nil
}

func (s *Store) breakDown(
	ctx context.Context, r *replica, policy metric.RetentionPolicy, futureFrom int64,
) (b archive.Breakdown, err error) {
	r.flush.Lock()
	defer r.flush.Unlock()
	if r.retired {
		return b, errors.New("it was closed")
	}
	if err := s.reopen(ctx, r); err != nil {
		return b, err
	}
	if err := s.vacuum(ctx, r); err != nil {
		return b, err
	}
	runs := slices.Clone(r.runList())
	var future, forever shardfile.Weight
	err = s.withFiles(ctx, forCompactions, []*replica{r}, func(ctx context.Context, c *engine.Conn) (err error) {
		scale := shardfile.Scale{Conn: c, Database: r.catalog, Runs: runs}
		if future, err = scale.From(ctx, futureFrom); err != nil {
			return err
		}
		forever, err = scale.MetricsBefore(ctx, futureFrom, policy.KeepsForever)
		return err
	})
	if err != nil {
		return b, err
	}
	for i, run := range runs {
		runs[i].Rows -= future.SamplesIn(run) + forever.SamplesIn(run)
	}
	used := r.usedBytes()
	b.Future = min(used, bytesize.Size(future.Bytes))
	b.Forever = min(used-b.Future, bytesize.Size(forever.Bytes))
	b.History = divideBySamples(used-b.Future-b.Forever, runs)
	return b, nil
}

func divideBySamples(bytes bytesize.Size, runs []shardfile.Run) (usage archive.Usage) {
	rows := shardfile.RowsOf(runs)
	for _, run := range runs {
		if run.Rows > 0 {
			usage = append(usage, archive.UsageSpan{
				First: archive.DayOf(metric.Timestamp(run.From)), End: archive.DayOf(metric.Timestamp(run.To)) + 1,
				Bytes: bytesize.Size(float64(bytes) * float64(run.Rows) / float64(rows)),
			})
		}
	}
	return usage
}

// vacuum rewrites a small file, so that its deleted rows do not count. DuckDB frees only whole row groups, and in a
// small file one of them holds many days. The caller holds the flush lock.
func (s *Store) vacuum(ctx context.Context, r *replica) error {
	measured, runs := r.space.Load(), r.runList()
	if measured == nil || (measured.rewritten && !measured.busy) || shardfile.RowsOf(runs) > copiedRowsMax {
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
	if err := s.writeFile(ctx, r, fileWrite{connections: forCompactions, run: step}); err != nil {
		return err
	}
	if after := r.space.Load(); after.busy || (!after.rewritten && !r.released.Load()) {
		return errors.New("its deleted rows are not freed yet")
	}
	return nil
}
