package memory

import (
	"context"

	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// Delete implements outbound.ShardWriter. All samples are in memory, so there is nothing to look up.
func (s *Store) Delete(ctx context.Context, id shard.ID, d outbound.Deletion) (existed bool, err error) {
	table, err := s.table(id)
	if err != nil {
		return false, err
	}
	removal, err := table.PlanRemoval(ctx, d)
	if err != nil {
		return false, err
	}
	table.Remove(removal)
	return removal.Existed(), nil
}

// Retain implements outbound.ShardWriter.
func (s *Store) Retain(ctx context.Context, id shard.ID, cutoffs metric.Cutoffs) error {
	table, err := s.table(id)
	if err != nil {
		return err
	}
	return table.Retain(ctx, cutoffs)
}

// Bound implements outbound.ShardWriter.
func (s *Store) Bound(ctx context.Context, id shard.ID, b archive.Boundary) error {
	table, err := s.table(id)
	if err != nil {
		return err
	}
	return table.Bound(ctx, b)
}

// Boundary implements outbound.ShardReader.
func (s *Store) Boundary(id shard.ID) (archive.Boundary, bool) {
	table, err := s.table(id)
	if err != nil {
		return archive.Unbounded(), false
	}
	return table.Retention().Boundary(), true
}

// NeedsCompaction implements outbound.ShardKeeper. Flushes already compact, so only the indexes that queries found
// stale remain to be built.
func (s *Store) NeedsCompaction(id shard.ID) bool {
	table, err := s.table(id)
	return err == nil && table.WantsIndex()
}

// Compact implements outbound.ShardKeeper.
func (s *Store) Compact(ctx context.Context, id shard.ID, _ bool) (more bool, err error) {
	table, err := s.table(id)
	if err != nil {
		return false, err
	}
	table.BuildIndexes(ctx)
	return false, nil
}
