package duckdb

import (
	"context"

	"github.com/raftmetrics/raftmetrics/adapters/storage/catalog"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/session"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/shardfile"
	"github.com/raftmetrics/raftmetrics/adapters/storage/memtable"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// VerifyDeletion reads what applying and flushing d would read of a shard, if it is open. It returns Corrupt for a bad
// block.
func (s *Store) VerifyDeletion(ctx context.Context, id shard.ID, d outbound.Deletion) error {
	running, end, err := s.begin(ctx)
	if err != nil {
		return err
	}
	defer end()
	return retryReplaced(func() error {
		if r, closed := s.replica(id); closed == nil {
			return r.readForDeletion(running, d)
		}
		return nil
	})
}

// readRemaining searches for the newest samples that d leaves, as Delete does.
func (r *replica) readRemaining(ctx context.Context, d outbound.Deletion) error {
	lookups, err := r.table.PreviewRemoval(ctx, d)
	if err != nil {
		return err
	}
	return r.lookUpRemaining(ctx, lookups, r.table.Durable(), func(catalog.SeriesID, memtable.Point) {})
}

// readForDeletion reads what d needs of the file of r: the keys of its rows, the samples of windows that it deletes in
// part, and the newest remaining samples. Entries that get into the log before d may take the search for those to any
// earlier window, so the ones that are known to be damaged are read too.
func (r *replica) readForDeletion(ctx context.Context, d outbound.Deletion) error {
	var metrics []catalog.MetricID
	for _, name := range d.Metrics() {
		if id, known := r.table.MetricID(name); known {
			metrics = append(metrics, id)
		}
	}
	if len(metrics) == 0 || len(r.head.Runs()) == 0 {
		return nil
	}
	deleted := metric.Between(d.Range.From(), d.Range.To())
	var needed metric.Intervals
	for _, span := range r.sealed.allDamage().Spans() {
		if span.To < deleted.From && !d.Metric.IsClusterState() { // The cluster's own series have recent samples.
			needed = append(needed, span)
		}
	}
	for _, w := range r.Extent().Overlapping(deleted) {
		if part := w.Span().Intersect(deleted); part != w.Span() {
			part.To = int64(metric.Timestamp(part.To).MillisecondEnd()) // with the rest of its last records
			needed = append(needed, part)
		}
	}
	for _, span := range needed {
		source := r.source(span, r.table.Durable()).Of(metrics, nil)
		if err := source.Each(ctx, func(*shardfile.Chunk) error { return nil }); err != nil {
			return err
		}
	}
	if err := r.readRemaining(ctx, d); err != nil {
		return err
	}
	if err := r.source(shardfile.Always, r.table.Durable()).VerifyNewest(ctx, metrics, deleted); err != nil {
		return err
	}
	return r.head.Read(ctx, session.Queries, func(ctx context.Context, l session.Lease) error {
		return shardfile.VerifyKeys(ctx, l.Conn, r.head.Catalog(), r.head.Format(), metrics, deleted)
	})
}
