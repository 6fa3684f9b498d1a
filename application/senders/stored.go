package senders

import (
	"context"
	"slices"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// readMax bounds the reads that a write waits for.
const readMax = 2 * time.Second

type sample struct {
	at    metric.Timestamp
	value float64
}

// HaveSamples implements inbound.Senders.
func (s *Service) HaveSamples(
	ctx context.Context, series []metric.Series, within metric.Interval,
) (map[string]bool, error) {
	have := map[string]bool{}
	permission, err := inbound.PermissionOf(ctx)
	if err != nil {
		return nil, err
	}
	var permitted []metric.Series
	for _, one := range series {
		if permission.Writes.Has(one) {
			permitted = append(permitted, one)
		}
	}
	selector := rawdata.Selector{Range: calendar.Between(within.First(), within.Last()), Newest: true}
	err = s.read(ctx, permitted, selector, func(found *rawdata.Series) { have[found.Series.Key()] = true })
	return have, err
}

// values returns the finite samples of series, by their keys.
func (s *Service) values(
	ctx context.Context, series []metric.Series, within metric.Interval,
) (map[string][]sample, error) {
	values := map[string][]sample{}
	selector := rawdata.Selector{Range: calendar.Between(within.First(), within.Last())}
	err := s.read(ctx, series, selector, func(found *rawdata.Series) {
		key := found.Series.Key()
		for r := rawdata.RecordsOf(found.Columns); r.Next(); {
			if r.HasNumber && metric.IsFinite(r.Number) {
				values[key] = append(values[key], sample{at: r.At, value: r.Number})
			}
		}
	})
	return values, err
}

// read passes to use what a selector without metric and keys finds of each series.
func (s *Service) read(
	ctx context.Context, series []metric.Series, selector rawdata.Selector, use func(*rawdata.Series),
) error {
	if len(series) == 0 {
		return nil
	}
	keys := map[metric.Metric][]string{}
	for _, one := range series {
		keys[one.Name()] = append(keys[one.Name()], one.Key())
	}
	selectors := make([]rawdata.Selector, 0, len(keys))
	for name, some := range keys {
		slices.Sort(some)
		selector.Metric = name
		selector.Keys = slices.Compact(some)
		selectors = append(selectors, selector)
	}
	ctx, cancel := context.WithTimeout(ctx, readMax)
	defer cancel()
	for some := range slices.Chunk(selectors, rawdata.SelectorsMax) {
		q, err := rawdata.NewQuery(some...)
		if err != nil {
			return err
		}
		result, release, err := s.config.Queries.Samples(ctx, inbound.SamplesRequest{Query: q})
		if err != nil {
			return err
		}
		for _, found := range slices.Concat(result...) {
			use(&found)
		}
		release()
	}
	return nil
}
