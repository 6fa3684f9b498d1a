package promql

import (
	"context"
	"maps"
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// history stands for the samples of a delta series before the range of its set, which were not read.
type history struct {
	key string
	sum aggregate.Partial // of the floats
}

// historiesOf returns the history of each of some delta series of a source, by key. The nodes compute the sums from
// rollups. It returns nil if they cannot, because a sum overflows or a limit of aggregations is exceeded.
func (q *querier) historiesOf(ctx context.Context, of *source, wanted []metric.Series) (map[string]*history, error) {
	before, err := calendar.NewTimeRange(nil, new(micros(of.set.from, 0)-1))
	if err != nil {
		return nil, nil //nolint:nilerr // The range has no beginning.
	}
	spec := aggregate.QuerySpec{Metric: of.selector.Metric, Range: before}
	if spec.Matchers, spec.GroupBy, err = selectionOf(wanted); err != nil {
		return nil, err
	}
	// A group is one series only if it is grouped by all tag keys, including those of series that have ended. They are
	// listed afterwards, so that a concurrent write cannot add one unnoticed.
	for len(spec.GroupBy) <= metric.TagsMax {
		histories, err := q.sumUp(ctx, spec, wanted)
		if kind := fault.KindOf(err); err != nil && (kind == fault.Unprocessable || kind == fault.NotFound) {
			break
		}
		if err != nil {
			return nil, err
		}
		keys, err := q.tagKeysOf(ctx, spec.Metric)
		keys = slices.DeleteFunc(keys, func(key string) bool { return slices.Contains(spec.GroupBy, key) })
		if err != nil || len(keys) == 0 {
			return histories, err
		}
		spec.GroupBy = append(spec.GroupBy, keys...)
	}
	return nil, nil
}

// selectionOf returns matchers for series and few others, and the tag keys of series.
func selectionOf(all []metric.Series) (_ metric.Matchers, keys []string, err error) {
	values := map[string][]string{}
	for _, s := range all {
		for _, tag := range s.Tags().All() {
			values[tag.Key] = append(values[tag.Key], tag.Value)
		}
	}
	keys = slices.Sorted(maps.Keys(values))
	var list []metric.Matcher
	for _, key := range keys {
		if len(values[key]) == len(all) && len(list) < metric.MatchersMax/2 { // A token may add its own.
			list = append(list, metric.Matcher{Key: key, Op: metric.MatchAnyOf, Values: values[key]})
		}
	}
	matchers, err := metric.NewSelection(list)
	return matchers, keys, err
}

// tagKeysOf returns the tag keys that a metric has ever had, or more than metric.TagsMax of them.
func (q *querier) tagKeysOf(ctx context.Context, name metric.Metric) ([]string, error) {
	listing, err := metric.NewListing(metric.ListingSpec{
		Kind: metric.ListTagKeys, Metric: name, Limit: metric.TagsMax + 1,
	})
	if err != nil {
		return nil, err
	}
	request := inbound.ListRequest{Listing: listing, Requirement: q.requirement, Memory: q.memory}
	listed, err := q.queries.ListSeries(ctx, request)
	return slices.Clone(listed.Items), err
}

// sumUp returns a history for each wanted series, with the sum of the group that has exactly its tags.
func (q *querier) sumUp(
	ctx context.Context, spec aggregate.QuerySpec, wanted []metric.Series,
) (map[string]*history, error) {
	query, err := aggregate.NewQuery(spec)
	if err != nil {
		return nil, err
	}
	result, err := q.queries.Aggregate(ctx, inbound.AggregateRequest{
		Request:     aggregate.Request{Query: query, Aggregations: []aggregate.Aggregation{aggregate.Sum}},
		Requirement: q.requirement,
	})
	if err != nil {
		return nil, err
	}
	defer result.Release()
	q.samplesRead += result.SamplesRead
	histories := make(map[string]*history, len(wanted))
	for _, s := range wanted {
		histories[s.Key()] = &history{key: s.Key()}
	}
	for r := result.Read(); r.NextGroup(); {
		key, err := keyWithout(spec.Metric, slices.Clone(r.Tags), func(t metric.Tag) bool { return t.Value == "" })
		if err != nil {
			return nil, err
		}
		if h := histories[key]; h != nil && r.NextWindow() && !r.Values[0].Null {
			h.sum.Add(r.Values[0].Number)
			h.sum.Add(r.SumError())
		}
	}
	return histories, nil
}

// readHistory returns an iterator over the samples of a series' history, for its histograms, which have no rollups. It
// has a batch of its own, until release is called, so that the current one stays in memory.
func (s *series) readHistory() (_ *iterator, release func()) {
	set := *s.source.set
	set.querier = &querier{queryable: set.querier.queryable, batchMemory: outbound.NewMemoryScope(set.querier.memory)}
	set.readsAtOnce = false
	of := &source{set: &set, selector: rawdata.Selector{Metric: s.source.selector.Metric, Range: calendar.AllTime()}}
	return &iterator{
		series: &series{
			labels:   s.labels,
			source:   of,
			deferred: &deferral{source: of, key: s.history.key},
			isDelta:  true,
		},
		pages: &pages{span: metric.Between(metric.TimestampMin, micros(set.from, 0)-1)},
	}, set.querier.batchMemory.Release
}
