package span

import (
	"context"
	"slices"
	"strings"

	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/domain/rangefunc"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// Limits on the samples that computeAcross reads at a time. A longer series is read by itself.
const (
	batchSamplesMax = 1 << 19
	batchSeriesMax  = 4096
)

// computeAcross computes a query whose ranges lie on both sides of the boundary from its samples, in batches of series.
// It rejects the query if that exceeds a limit, since PromQL's engine can read smaller batches.
func (a *attempt) computeAcross(ctx context.Context, q rangefunc.Query) (rangefunc.Result, error) {
	c := across{attempt: a, query: q, builder: rangefunc.NewBuilder(q)}
	if err := c.addAll(ctx); err != nil {
		if fault.KindOf(err) == fault.Unprocessable {
			return q.Rejected(), nil
		}
		return nil, err
	}
	return c.builder.Result(), nil
}

// across is the state of computeAcross.
type across struct {
	*attempt
	query   rangefunc.Query
	builder *rangefunc.Builder
	scratch rangefunc.Scratch
}

func (c *across) addAll(ctx context.Context) error {
	result, err := c.samples(ctx, c.query.Samples().Deferring(batchSamplesMax))
	if err != nil {
		return err
	}
	for part, found := range result {
		if err := c.add(ctx, part, found); err != nil {
			return err
		}
		deferred := slices.DeleteFunc(found, func(s rawdata.Series) bool { return !s.IsDeferred() })
		// Neighbours by key are in the same files.
		slices.SortFunc(
			deferred,
			func(a, b rawdata.Series) int { return strings.Compare(a.Series.Key(), b.Series.Key()) },
		)
		for len(deferred) > 0 && !c.builder.IsRejected(part) {
			keys := nextBatch(deferred)
			deferred = deferred[len(keys):]
			if err := c.addBatch(ctx, part, keys); err != nil {
				return err
			}
		}
	}
	return nil
}

// nextBatch returns the keys of the first series.
func nextBatch(deferred []rawdata.Series) (keys []string) {
	samples := 0
	for _, s := range deferred[:min(len(deferred), batchSeriesMax)] {
		samples += s.Deferred.Samples
		if samples > batchSamplesMax && len(keys) > 0 {
			break
		}
		keys = append(keys, s.Series.Key())
	}
	return keys
}

func (c *across) addBatch(ctx context.Context, part int, keys []string) error {
	selector := c.query.Samples().Selectors()[part]
	selector.Keys = keys
	q, err := rawdata.NewQuery(selector)
	if err != nil {
		return err
	}
	memory := outbound.NewMemoryScope(c.query.MemoryBudget())
	defer memory.Release()
	result, err := c.samples(ctx, q.WithMemoryBudget(memory))
	if err != nil {
		return err
	}
	return c.add(ctx, part, result[0])
}

// add adds series. Those that are deferred have no samples yet, and so no effect.
func (c *across) add(ctx context.Context, part int, found []rawdata.Series) error {
	for _, s := range found {
		series := rangefunc.Series{Tags: s.Series.Tags(), Columns: s.Columns}
		if err := c.builder.Add(part, series, &c.scratch, ctx.Err); err != nil {
			return err
		}
	}
	return ctx.Err()
}
