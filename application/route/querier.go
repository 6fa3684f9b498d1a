package route

import (
	"context"

	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/consistency"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/domain/rangefunc"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

var _ outbound.ShardQuerier = (*Querier)(nil)

// Querier splits a read over the nodes that hold its shards. It queries each chosen node once for all of its shards,
// all nodes concurrently, and fails the shards of a node that fails over to another one.
type Querier struct {
	where *Map
	peers outbound.Peers
	clock outbound.Clock
	timer outbound.Timer
}

// NewQuerier returns a querier.
func NewQuerier(where *Map, peers outbound.Peers, clock outbound.Clock, timer outbound.Timer) *Querier {
	return &Querier{where: where, peers: peers, clock: clock, timer: timer}
}

// Partials implements outbound.ShardQuerier.
func (q *Querier) Partials(ctx context.Context, read consistency.Read, query aggregate.Query) (aggregate.Table, error) {
	call := func(ctx context.Context, node cluster.NodeID, read consistency.Read) (aggregate.Table, error) {
		return q.peers.At(node).Partials(ctx, read, query)
	}
	tables, err := spread(ctx, q, read, call)
	if err != nil {
		return aggregate.Table{}, err
	}
	if len(tables) == 1 {
		return tables[0], nil
	}
	b := aggregate.NewBuilder(query)
	for _, t := range tables {
		if err := b.Merge(t); err != nil {
			return aggregate.Table{}, err
		}
	}
	return b.Table(), nil
}

// Samples implements outbound.ShardQuerier. If the query defers series, its inline limit is divided among the nodes in
// proportion to their shards.
func (q *Querier) Samples(ctx context.Context, read consistency.Read, query rawdata.Query) (rawdata.Result, error) {
	call := func(ctx context.Context, node cluster.NodeID, part consistency.Read) (rawdata.Result, error) {
		share := (query.InlineMax()*len(part.Shards) + len(read.Shards) - 1) / len(read.Shards)
		return q.peers.At(node).Samples(ctx, part, query.Deferring(share))
	}
	results, err := spread(ctx, q, read, call)
	if err != nil {
		return nil, err
	}
	for _, other := range results[1:] {
		results[0].Merge(other)
	}
	return results[0], nil
}

// Pushdown implements outbound.ShardQuerier.
func (q *Querier) Pushdown(
	ctx context.Context, read consistency.Read, query rangefunc.Query,
) (rangefunc.Result, error) {
	results, err := spread(ctx, q, read,
		func(ctx context.Context, node cluster.NodeID, read consistency.Read) (rangefunc.Result, error) {
			return q.peers.At(node).Pushdown(ctx, read, query)
		})
	if err != nil {
		return nil, err
	}
	if len(results) == 1 {
		return results[0], nil
	}
	b := rangefunc.NewBuilder(query)
	for _, result := range results {
		b.Merge(result)
	}
	return b.Result(), nil
}

// found is one node's newest sample, if it has one.
type found struct {
	sample metric.Sample
	ok     bool
}

// Latest implements outbound.ShardQuerier.
func (q *Querier) Latest(
	ctx context.Context, read consistency.Read, name metric.Metric, matchers metric.Matchers,
) (metric.Sample, bool, error) {
	call := func(ctx context.Context, node cluster.NodeID, read consistency.Read) (f found, err error) {
		f.sample, f.ok, err = q.peers.At(node).Latest(ctx, read, name, matchers)
		return f, err
	}
	results, err := spread(ctx, q, read, call)
	if err != nil {
		return metric.Sample{}, false, err
	}
	newest := found{}
	for _, f := range results {
		if f.ok && (!newest.ok || f.sample.NewerThan(newest.sample)) {
			newest = f
		}
	}
	return newest.sample, newest.ok, nil
}

// ListSeries implements outbound.ShardQuerier.
func (q *Querier) ListSeries(ctx context.Context, read consistency.Read, l metric.Listing) ([]string, error) {
	lists, err := spread(ctx, q, read,
		func(ctx context.Context, node cluster.NodeID, read consistency.Read) ([]string, error) {
			return q.peers.At(node).ListSeries(ctx, read, l)
		})
	if err != nil {
		return nil, err
	}
	return l.Merge(lists), nil
}
