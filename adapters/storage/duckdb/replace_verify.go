package duckdb

import (
	"context"
	"maps"
	"slices"

	"github.com/raftmetrics/raftmetrics/adapters/storage/catalog"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/session"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/shardfile"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// HasBadBlocks reports, without blocking, whether the file of a shard is known to have bad blocks.
func (s *Store) HasBadBlocks(id shard.ID) bool {
	r, err := s.replica(id)
	return err == nil && r.sealed.allDamage() != nil
}

// VerifyReplacement reads what replacing samples by columns would read in the windows that are known to be damaged. It
// returns Corrupt for a bad block.
func (s *Store) VerifyReplacement(ctx context.Context, id shard.ID, columns outbound.Columns) error {
	running, end, err := s.begin(ctx)
	if err != nil {
		return err
	}
	defer end()
	r, err := s.replica(id)
	if err != nil {
		return err
	}
	for _, damaged := range r.sealed.allDamage().Spans() {
		if err := r.readReplaced(running, columns, damaged); err != nil {
			return err
		}
	}
	return nil
}

// readReplaced reads the runs in which columns may replace samples of a span. It reads all of their series, because a
// flush looks up those of many writes together.
func (r *replica) readReplaced(ctx context.Context, columns outbound.Columns, in metric.Interval) error {
	metrics := map[catalog.MetricID]bool{}
	replaced := metric.NoTime
	for i, at := range columns.Timestamps {
		if !columns.Rule.IsMerge() && !in.Contains(at) { // A merge also reads between its samples.
			continue
		}
		if of, may := r.table.MayReplace(columns, i); may {
			metrics[of] = true
			replaced = replaced.Hull(metric.Instant(at))
		}
	}
	replaced = replaced.Intersect(in)
	if replaced.IsEmpty() {
		return nil
	}
	source := r.source(replaced, r.table.Durable())
	if len(source.Runs) == 0 {
		return nil
	}
	if err := source.Each(ctx, func(*shardfile.Chunk) error { return nil }); err != nil {
		return err
	}
	return r.head.Read(ctx, session.Queries, func(ctx context.Context, l session.Lease) error {
		return shardfile.VerifyKeys(
			ctx,
			l.Conn,
			r.head.Catalog(),
			r.head.Format(),
			slices.Sorted(maps.Keys(metrics)),
			in,
		)
	})
}
