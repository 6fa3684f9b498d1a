package span

import (
	"context"
	"errors"
	"slices"

	"github.com/raftmetrics/raftmetrics/application/query/cursor"
	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/domain/query/reads"
	"github.com/raftmetrics/raftmetrics/domain/rangefunc"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// eachSeries passes the selected series to use, from shards and archive. With rawdata.BySeries each comes whole, and
// otherwise in pieces.
func (a *attempt) eachSeries(
	ctx context.Context, of rawdata.Selector, order rawdata.Order, budget aggregate.MemoryBudget,
	use func(rawdata.Series) error,
) error {
	memory := outbound.NewMemoryScope(budget)
	defer memory.Release()
	var open []rawdata.Series // the last one, which the next page may continue
	for c := cursor.New(a, reads.Target{}, of, order); c.More(); {
		memory.Release()
		if err := memory.Take(int64(rawdata.Result{open}.Len()) * rawdata.SampleBytes); err != nil {
			return err
		}
		page, err := c.Next(ctx, cursor.Full, memory)
		if err != nil {
			return err
		}
		if len(open) > 0 && len(page) > 0 && open[0].Series.Key() == page[0].Series.Key() {
			page[0].Columns = slices.Concat(open[0].Columns, page[0].Columns)
		} else {
			page = append(open, page...)
		}
		if order == rawdata.BySeries && c.More() {
			open = []rawdata.Series{page[len(page)-1]}
			page = page[:len(page)-1]
		}
		for _, s := range page {
			if err := use(s); err != nil {
				return err
			}
		}
	}
	return nil
}

// computeAcross computes a query from middles or samples, because no other node has all of a series at once. It rejects
// the query if that exceeds a limit, since PromQL's engine can read a series in pieces.
func (a *attempt) computeAcross(ctx context.Context, q rangefunc.Query) (rangefunc.Result, error) {
	result := make(rangefunc.Result, len(q.Parts()))
	for part := range result {
		var err error
		result[part], err = a.computePart(ctx, q.OnlyPart(part))
		if fault.KindOf(err) == fault.Unprocessable {
			return q.Rejected(), nil
		}
		if err != nil {
			return nil, err
		}
	}
	return result, nil
}

// computePart computes a query of one part. Files hold days, so it reads by series only what it cannot read by time.
func (a *attempt) computePart(ctx context.Context, q rangefunc.Query) (rangefunc.Table, error) {
	if q.HasMiddles(0) && q.Samples().Selectors()[0].Range.To() >= a.boundary.Dropped {
		memory := outbound.NewMemoryScope(q.MemoryBudget())
		table, err := a.chainMiddles(ctx, q.WithMemoryBudget(memory))
		// A node that lacks memory for middles rejects them.
		if !table.Rejected && !cursor.IsTooLarge(err) {
			return table, err
		}
		memory.Release()
	}
	if q.Parts()[0].IsSeparable() {
		return a.addEachSeries(ctx, q, rawdata.AnyOrder)
	}
	if q.HasMiddles(0) {
		memory := outbound.NewMemoryScope(q.MemoryBudget())
		table, err := a.streamByTime(ctx, q.WithMemoryBudget(memory))
		if !table.Crowded && !cursor.IsTooLarge(err) {
			return table, err
		}
		memory.Release()
	}
	return a.addEachSeries(ctx, q, rawdata.BySeries)
}

// addEachSeries computes a query of one part, and keeps nothing of the series that it has read.
func (a *attempt) addEachSeries(ctx context.Context, q rangefunc.Query, order rawdata.Order) (rangefunc.Table, error) {
	b := rangefunc.NewBuilder(q)
	var scratch rangefunc.Scratch
	err := a.eachSeries(ctx, q.Samples().Selectors()[0], order, q.MemoryBudget(), func(s rawdata.Series) error {
		if b.IsRejected(0) {
			return errRejected
		}
		return b.Add(0, rangefunc.Series{Tags: s.Series.Tags(), Columns: s.Columns}, &scratch, ctx.Err)
	})
	if err != nil && !errors.Is(err, errRejected) {
		return rangefunc.Table{}, err
	}
	return b.Result()[0], nil
}

// streamByTime computes a query of one part in one pass over its days, and keeps a few points of each series.
func (a *attempt) streamByTime(ctx context.Context, q rangefunc.Query) (rangefunc.Table, error) {
	stream := rangefunc.NewStream(q, ctx.Err)
	defer stream.Close()
	selector := q.Samples().Selectors()[0]
	err := a.eachSeries(ctx, selector, rawdata.AnyOrder, q.MemoryBudget(), func(s rawdata.Series) error {
		if stream.IsRejected(0) {
			return errRejected
		}
		return stream.AppendColumns(0, s.Series, s.Columns)
	})
	if err != nil && !errors.Is(err, errRejected) {
		return rangefunc.Table{}, err
	}
	result, err := stream.Result()
	if err != nil {
		return rangefunc.Table{}, err
	}
	return result[0], nil
}

// foldAcross computes partials from samples, one series after the other.
func (a *attempt) foldAcross(ctx context.Context, q aggregate.Query) (aggregate.Table, error) {
	times := q.Range().Interval()
	if q.NeedsLead() {
		times.From = int64(q.LeadsFrom())
	}
	if later, needed := q.Later(); needed {
		times.To = int64(later.Range().To())
	}
	selector := rawdata.Selector{Metric: q.Metric(), Matchers: q.Matchers()}
	selector.Range, _ = calendar.TimeRangeOf(times) // wider than a valid one
	b := aggregate.NewBuilder(q)
	err := a.eachSeries(ctx, selector, rawdata.BySeries, q.MemoryBudget(), func(s rawdata.Series) error {
		return foldSeries(b, s)
	})
	return b.Table(), err
}

// foldSeries folds a whole series, which may have samples outside the range.
func foldSeries(b *aggregate.Builder, s rawdata.Series) error {
	q := b.Query()
	if q.HasNeighbours() {
		return foldCounter(b, s)
	}
	before, rest := s.Run().Cut(q.Range().From())
	inside, after := rest.Cut(q.Range().To() + 1)
	lead := len(before.Values) - 1
	for lead >= 0 && !q.IsLead(before.Values[lead]) {
		lead--
	}
	continues := slices.ContainsFunc(after.Values, metric.IsFinite)
	isHeld := q.HasHolds() && lead >= 0 && (continues || metric.Timestamp(before.Times[lead]) >= q.ActiveFrom())
	if len(inside.Times) == 0 && !isHeld {
		return nil
	}
	fold, err := b.Fold(s.Series)
	if err != nil {
		return err
	}
	if lead >= 0 {
		fold.Lead(metric.Timestamp(before.Times[lead]), before.Values[lead])
	}
	if continues {
		fold.Continue()
	}
	return fold.AddAll(inside.Times, inside.Values)
}

// foldCounter is foldSeries for a query that HasNeighbours.
func foldCounter(b *aggregate.Builder, s rawdata.Series) error {
	q, all := b.Query(), s.Run()
	_, active := all.Cut(q.ActiveFrom())
	if len(active.Times) == 0 {
		return nil
	}
	fold, err := b.Fold(s.Series)
	if err != nil {
		return err
	}
	fold.Surround(aggregate.NeighboursIn(&q, all.Times, all.Values))
	_, rest := active.Cut(q.Range().From())
	inside, _ := rest.Cut(q.Range().To() + 1)
	return fold.AddAll(inside.Times, inside.Values)
}
