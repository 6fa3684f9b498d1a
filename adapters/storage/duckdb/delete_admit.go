package duckdb

import (
	"context"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/storage/catalog"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/engine"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/shardfile"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// admitDeletionMax bounds the time for which AdmitDeletion looks for bad blocks.
const admitDeletionMax = time.Second

// AdmitDeletion returns Corrupt for a deletion that needs a bad block. Once in the log, it would stop the shard or its
// flushes. Other errors do not prevent a deletion.
func (s *Store) AdmitDeletion(ctx context.Context, d outbound.Deletion) error {
	running, end, err := s.begin(ctx)
	if err != nil {
		return err
	}
	defer end()
	running, cancel := context.WithTimeout(running, admitDeletionMax)
	defer cancel()
	for _, r := range s.open() {
		if err := s.readForDeletion(running, r, d); fault.KindOf(err) == fault.Corrupt {
			cause := fault.From(err)
			return cause.WithKindAndMessage(fault.Corrupt,
				cause.Message()+"; delete these days as a whole first, and if that fails, use raftmetrics recover")
		}
	}
	return nil
}

// readForDeletion reads what d needs of the file of r: the keys of its rows, and the samples of windows that it deletes
// in part. The search for the newest remaining samples may reach any earlier window, so damaged ones are read too.
func (s *Store) readForDeletion(ctx context.Context, r *replica, d outbound.Deletion) error {
	var metrics []catalog.MetricID
	for _, name := range d.Metrics() {
		if id, known := r.table.MetricID(name); known {
			metrics = append(metrics, id)
		}
	}
	if len(metrics) == 0 || len(r.runList()) == 0 {
		return nil
	}
	deleted := shardfile.Span{From: int64(d.Range.From()), To: int64(d.Range.To())}
	var needed []shardfile.Span
	for _, span := range r.damage.Load().spans() {
		if span.To < deleted.From && !d.Metric.IsClusterState() { // The cluster's own series have recent samples.
			needed = append(needed, span)
		}
	}
	for _, w := range r.Extent().Overlapping(deleted) {
		if part, _ := w.Span().Intersect(deleted); part != w.Span() {
			needed = append(needed, part)
		}
	}
	for _, span := range needed {
		source := s.source(r, span, r.table.Durable()).Of(metrics, nil)
		if err := source.Each(ctx, func(*shardfile.Chunk) error { return nil }); err != nil {
			return err
		}
	}
	return s.readFiles(ctx, forQueries, []*replica{r}, func(ctx context.Context, c *engine.Conn) error {
		return shardfile.VerifyKeys(ctx, c, r.catalog, r.fileFormat(), metrics, deleted)
	})
}
