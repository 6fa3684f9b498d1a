package duckdb

import (
	"context"
	"slices"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/engine"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/head"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/read"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/session"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/shardfile"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// Stream implements read.Files.
func (s *Store) Stream(
	ctx context.Context, from read.From, text func() (string, []any), add func(engine.DataChunk) error,
) error {
	if slices.ContainsFunc(from.Shards, isCommitting) {
		return errCommitting
	}
	if from.Sealed != nil {
		r, _ := from.Shards[0].(*replica)
		text, args := text()
		return r.sealed.stream(ctx, from.Sealed, text, args, add)
	}
	files := make([]*head.File, len(from.Shards))
	for i := range from.Shards {
		r, _ := from.Shards[i].(*replica)
		files[i] = r.head
	}
	return head.Read(ctx, session.Queries, files, func(ctx context.Context, l session.Lease) error {
		text, args := text()
		return l.Stream(ctx, text, args, add)
	})
}

// source returns the samples in the files of r up to a generation, of the runs that may have some in a span.
func (r *replica) source(in metric.Interval, generation uint64) shardfile.Source {
	return r.sourceOf(shardfile.RunsIn(r.head.Runs(), in, int64(generation)))
}

// sourceOf returns the samples of some runs of r.
func (r *replica) sourceOf(runs []shardfile.Run) shardfile.Source {
	return shardfile.Source{
		Shard:   r.id,
		Catalog: r.head.Catalog(),
		Runs:    runs,
		Stream:  r.head.Reader(session.Queries),
		Sealed:  r.sealed.stream,
	}
}
