package span

import (
	"context"

	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/domain/query/reads"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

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

// samples divides the inline limit of q among the shards and the pieces of the archive.
func (a *attempt) samples(ctx context.Context, q rawdata.Query) (rawdata.Result, error) {
	archived, local, days := a.split(q)
	view, err := a.archived(ctx, days)
	if err != nil {
		return nil, err
	}
	pieces := a.divide(view, consecutive)
	shares := len(pieces) + 1
	// Each result has all series again, so its memory is released once it is joined.
	all := outbound.NewMemoryScope(q.MemoryBudget())
	defer all.Release()
	var recent rawdata.Result
	if len(local.selectors) > 0 {
		part, err := local.query(q, shares)
		if err != nil {
			return nil, err
		}
		recent, err = readShards(ctx, a, reads.Samples{Query: part.WithMemoryBudget(all)})
		if err != nil {
			return nil, err
		}
	}
	part, err := archived.query(q, shares)
	if err != nil {
		return nil, err
	}
	joiner := rawdata.NewJoiner(q)
	err = scan(ctx, a, pieces, reads.Samples{Query: part.WithMemoryBudget(all)}, func(result rawdata.Result) error {
		for _, found := range result {
			for i := range found {
				found[i].Archived = true
			}
		}
		return joiner.Add(result, archived.indexes)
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

// planPage asks the node of the first archived day, and the shards only if all days fit into the page.
func (a *attempt) planPage(ctx context.Context, op reads.PlanPage) (rawdata.PagePlan, error) {
	plan := rawdata.OnePage
	view, err := a.archived(ctx, selection{op.Range.From(), op.Range.To(), []metric.Metric{op.Metric}})
	if pieces := a.divide(view, anyOrder); len(pieces) > 0 {
		err = scan(ctx, a, []piece{{view: view, nodes: pieces[0].nodes}}, op, func(p rawdata.PagePlan) error {
			plan = p
			return nil
		})
	}
	local, some := op.Range.Since(a.boundary.Dropped)
	if err != nil || plan != rawdata.OnePage || !some {
		return plan, err
	}
	op.Range = local
	return readShards(ctx, a, op)
}
