package span

import (
	"context"
	"errors"

	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/reads"
	"github.com/raftmetrics/raftmetrics/domain/rangefunc"
)

// chainMiddles computes one part with a single range across the boundary from the middles of its series, which the
// nodes compute where the samples lie. Most spans stay in place while the range moves, so their results are reused.
func (a *attempt) chainMiddles(ctx context.Context, q rangefunc.Query) (rangefunc.Table, error) {
	inShards, err := q.MiddlesIn(a.localSpans(q.Samples().Selectors()[0].Range.To())...)
	if err != nil {
		return rangefunc.Table{}, err
	}
	local, err := a.computeInShards(ctx, inShards) // first, since a rejection costs least there
	if err != nil {
		return rangefunc.Table{}, err
	}
	for _, t := range local {
		if t.Rejected {
			return t, nil
		}
	}
	chain := rangefunc.NewChain(q)
	if err := a.chainBlocks(ctx, q, chain); err != nil && !errors.Is(err, errRejected) {
		return rangefunc.Table{}, err
	}
	for _, t := range local {
		if err := chain.Append(t); err != nil {
			return rangefunc.Table{}, err
		}
	}
	return chain.Table(ctx.Err)
}

// localSpans divides the times from the boundary to the end of a range at its last midnight. The first span includes
// the millisecond of that midnight, since shards keep middles only up to the last one in a range.
func (a *attempt) localSpans(end metric.Timestamp) []metric.Interval {
	midnight := archive.DayOf(end).Start().MillisecondEnd()
	if midnight == end || midnight.MillisecondStart() == a.boundary.Dropped {
		return []metric.Interval{metric.Between(a.boundary.Dropped, end)}
	}
	return []metric.Interval{metric.Between(a.boundary.Dropped, midnight), metric.Between(midnight+1, end)}
}

// chainBlocks appends the middles of the archived days, block by block.
func (a *attempt) chainBlocks(ctx context.Context, q rangefunc.Query, chain rangefunc.Chain) error {
	_, _, days := a.split(q.Samples())
	view, err := a.archived(ctx, days)
	if err != nil {
		return err
	}
	times := q.Samples().Selectors()[0].Range.Interval()
	pieces := a.blocks(view)
	for i := range pieces {
		versions := pieces[i].view.Versions
		first, next := versions[0].Day, versions[len(versions)-1].Day+1
		middles, err := q.MiddlesIn(times.Intersect(metric.Between(first.Start(), next.Start()-1)))
		if err != nil {
			return err
		}
		pieces[i].op = reads.Pushdown{Query: middles}
	}
	return a.scanEach(ctx, pieces, func(_ int, result reads.Result) error {
		if err := chain.Append(reads.Pushdown{}.Typed(result)[0]); err != nil || !chain.IsRejected() {
			return err
		}
		return errRejected
	})
}
