package span

import (
	"context"

	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/consistency"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/domain/rangefunc"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// Pushdown implements outbound.ShardQuerier. It rejects all parts if one reaches into the archive, since a range may
// then lie on several nodes. The caller reads the samples instead.
func (q *Querier) Pushdown(
	ctx context.Context, read consistency.Read, query rangefunc.Query,
) (rangefunc.Result, error) {
	from := earliest(query.Samples())
	return run(ctx, q, read, func(a *attempt) (rangefunc.Result, error) {
		if from >= a.boundary.Dropped {
			return a.Shards.Pushdown(ctx, a.shardsFrom(from), query)
		}
		result := make(rangefunc.Result, len(query.Parts()))
		for i := range result {
			result[i].Rejected = true
		}
		return result, nil
	})
}

// earliest returns the first time that q reads of the metrics that are archived.
func earliest(q rawdata.Query) metric.Timestamp {
	from := metric.TimestampMax
	for _, s := range q.Selectors() {
		if !s.Metric.IsClusterState() {
			from = min(from, s.Range.From())
		}
	}
	return from
}

// Samples implements outbound.ShardQuerier. If the query defers series, its inline limit is divided among the shards
// and the pieces of the archive.
func (q *Querier) Samples(ctx context.Context, read consistency.Read, query rawdata.Query) (rawdata.Result, error) {
	from := earliest(query)
	return run(ctx, q, read, func(a *attempt) (rawdata.Result, error) {
		if from >= a.boundary.Dropped {
			return a.Shards.Samples(ctx, a.shardsFrom(from), query)
		}
		return a.samples(ctx, query)
	})
}

// side has the selectors of a query that read on one side of the boundary.
type side struct {
	selectors []rawdata.Selector
	indexes   []int // in the whole query
}

func (s *side) add(index int, selector rawdata.Selector) {
	s.selectors, s.indexes = append(s.selectors, selector), append(s.indexes, index)
}

// query returns the side's query, with one of so many equal shares of the whole query's inline limit.
func (s *side) query(whole rawdata.Query, shares int) (rawdata.Query, error) {
	q, err := rawdata.NewQuery(s.selectors...)
	return q.Deferring((whole.InlineMax() + shares - 1) / shares), err
}

// split divides the selectors of q at the boundary.
func (a *attempt) split(q rawdata.Query) (archived, local side, days selection) {
	days = selection{from: metric.TimestampMax, to: metric.TimestampMin}
	for i, s := range q.Selectors() {
		dropped := a.boundary.Of(s.Metric).Dropped
		if s.Range.From() < dropped {
			archived.add(i, s)
			days.from, days.to = min(days.from, s.Range.From()), max(days.to, s.Range.To())
			days.metrics = append(days.metrics, s.Metric)
		}
		if rest, some := s.Range.Since(dropped); some {
			s.Range = rest
			local.add(i, s)
		}
	}
	return archived, local, days
}

func (a *attempt) samples(ctx context.Context, q rawdata.Query) (rawdata.Result, error) {
	archived, local, days := a.split(q)
	view, err := a.archived(ctx, days)
	if err != nil {
		return nil, err
	}
	pieces := a.divide(view, consecutive)
	shares := len(pieces) + 1
	// Each result has all series again, so its memory is released once it is joined.
	type charged struct {
		result rawdata.Result
		memory *outbound.MemoryScope
	}
	all := outbound.NewMemoryScope(q.MemoryBudget())
	defer all.Release()
	var recent rawdata.Result
	if len(local.selectors) > 0 {
		part, err := local.query(q, shares)
		if err != nil {
			return nil, err
		}
		recent, err = a.Shards.Samples(ctx, a.shardsFrom(metric.TimestampMin), part.WithMemoryBudget(all))
		if err != nil {
			return nil, err
		}
	}
	part, err := archived.query(q, shares)
	if err != nil {
		return nil, err
	}
	joiner := rawdata.NewJoiner(q)
	call := func(ctx context.Context, node outbound.ArchiveQuerier, view archive.View) (charged, error) {
		memory := outbound.NewMemoryScope(all)
		result, err := node.ArchiveSamples(ctx, view, part.WithMemoryBudget(memory))
		if err != nil {
			memory.Release()
		}
		return charged{result, memory}, err
	}
	err = scan(ctx, a, pieces, call, func(c charged) error {
		c.memory.Release()
		return joiner.Add(c.result, archived.indexes)
	})
	if err == nil {
		all.Release()
		err = joiner.Add(recent, local.indexes)
	}
	if err != nil {
		return nil, err
	}
	return joiner.Result(), nil
}
