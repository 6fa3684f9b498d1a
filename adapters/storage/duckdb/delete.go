package duckdb

import (
	"context"
	"fmt"
	"slices"

	"github.com/raftmetrics/raftmetrics/adapters/storage/catalog"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/shardfile"
	"github.com/raftmetrics/raftmetrics/adapters/storage/memtable"
	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// Delete implements outbound.ShardWriter. The next flush removes the samples from the file; until then a tombstone in
// memory hides them.
func (s *Store) Delete(ctx context.Context, id shard.ID, d outbound.Deletion) (existed bool, err error) {
	running, end, err := s.begin(ctx)
	if err != nil {
		return false, fmt.Errorf("delete from shard %d: %w", id, err)
	}
	defer end()
	r, err := s.usable(id)
	if err != nil {
		return false, err
	}
	var plan *memtable.Removal
	err = s.readForWrite(running, r, func() (err error) {
		plan, err = r.planRemoval(running, d)
		return err
	})
	if err != nil {
		return false, fmt.Errorf("delete from shard %d: %w", id, err)
	}
	r.table.Remove(plan)
	if plan.Existed() && !d.Metric.IsClusterState() { // The cluster deletes a little of its state all the time.
		r.removedSinceCut.Store(true)
	}
	s.account(r)
	return plan.Existed(), nil
}

// planRemoval prepares a deletion. For a series that loses its newest sample, the next older one is read from the file.
func (r *replica) planRemoval(ctx context.Context, d outbound.Deletion) (plan *memtable.Removal, err error) {
	err = r.head.ReadUnchanged(func() (err error) {
		if plan, err = r.table.PlanRemoval(ctx, d); err != nil {
			return err
		}
		return r.lookUpRemaining(ctx, plan.Unsettled(), plan.Durable(), plan.Observe)
	})
	return plan, err
}

// lookUpRemaining passes the newest remaining rows up to the generation durable to observe. Series that are searched at
// the same times share a statement, whatever their metrics.
func (r *replica) lookUpRemaining(
	ctx context.Context, lookups []memtable.Lookup, durable uint64,
	observe func(catalog.SeriesID, memtable.Point),
) error {
	type search struct {
		shardfile.Visible
		metrics []catalog.MetricID
	}
	var searches []search
	for _, l := range lookups {
		for _, v := range shardfile.VisibleIn(metric.Interval{From: l.From, To: l.To}, l.Series, l.Tombstones) {
			at := slices.IndexFunc(searches, func(o search) bool { return slices.Equal(o.Spans, v.Spans) })
			if at < 0 {
				at, searches = len(searches), append(searches, search{Visible: shardfile.Visible{Spans: v.Spans}})
			}
			one := &searches[at]
			one.Series, one.metrics = append(one.Series, v.Series...), append(one.metrics, l.Metric)
		}
	}
	for _, one := range searches {
		if len(one.Spans) == 0 {
			continue
		}
		slices.Sort(one.Series)
		found, err := r.source(one.Spans.Hull(), durable).Newest(ctx, one.metrics, one.Series, one.Spans)
		if err != nil {
			return err
		}
		for id, newest := range found {
			observe(id, newest.Point)
		}
	}
	return nil
}

// Retain implements outbound.ShardWriter. Compaction removes the rows from the file once whole windows have expired.
func (s *Store) Retain(ctx context.Context, id shard.ID, cutoffs metric.Cutoffs) error {
	r, err := s.replica(id)
	if err != nil {
		return err
	}
	if err := s.readForWrite(ctx, r, func() error { return r.table.Retain(ctx, cutoffs) }); err != nil {
		return fmt.Errorf("set the cut-offs of shard %d: %w", id, err)
	}
	r.removedSinceCut.Store(true)
	s.account(r)
	return nil
}

// Bound implements outbound.ShardWriter. Dropped days leave the file like expired ones.
func (s *Store) Bound(ctx context.Context, id shard.ID, b archive.Boundary) error {
	r, err := s.replica(id)
	if err != nil {
		return err
	}
	if err := s.readForWrite(ctx, r, func() error { return r.table.Bound(ctx, b) }); err != nil {
		return fmt.Errorf("set the boundary of shard %d: %w", id, err)
	}
	r.removedSinceCut.Store(true)
	s.account(r)
	return nil
}

// Boundary implements outbound.ShardReader.
func (s *Store) Boundary(id shard.ID) (archive.Boundary, bool) {
	table, err := s.table(id)
	if err != nil {
		return archive.Unbounded(), false
	}
	return table.Retention().Boundary(), true
}
