package memtable

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/raftmetrics/raftmetrics/adapters/storage/catalog"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// undecidedMax bounds the evicted series whose first samples are looked up at once.
const undecidedMax = 1 << 16

// addEvicted adds the items of the evicted series.
func (r *lister) addEvicted(ctx context.Context) error {
	l := r.listing
	if l.Active() {
		return nil
	}
	filter := allEnded()
	if l.Since() != 0 {
		filter.LastFrom = int64(l.Since())
	}
	if l.Before() != 0 {
		filter.FirstTo = int64(l.Before()) - 1
	}
	cache := r.table.evictedCache()
	state, metrics := r.evictedMetrics(filter.LastFrom)
	onlyNames := l.Kind() == metric.ListMetrics && l.Matchers().IsZero()
	for id, e := range metrics {
		name := state.list.Name(id)
		switch {
		case !l.Covers(name):
			delete(metrics, id)
		case onlyNames && e.Oldest >= filter.LastFrom && e.Newest <= filter.FirstTo: // All of its series count.
			r.items.addDeduplicated(name.String())
			delete(metrics, id)
		}
	}
	if len(metrics) == 0 {
		return nil
	}
	var cached *evictedQuery // A listing of many metrics would fill the cache with series that no query needs.
	if len(metrics) == 1 {
		filter.Metrics = slices.Collect(maps.Keys(metrics))
		state.metric = filter.Metrics[0]
		cached = &evictedQuery{
			state: state, cache: cache, evicted: metrics[state.metric], matchers: l.Matchers(),
			lifetimes: metric.Interval{From: filter.LastFrom, To: filter.FirstTo},
		}
	}
	if l.Kind() == metric.ListTagValues {
		filter.Contains = []string{startOfTag(l.Key())}
	}
	if l.Kind() == metric.ListTagKeys && len(metrics) == 1 {
		if done, err := r.addKnownKeys(ctx, state, metrics[state.metric]); done || err != nil {
			return err
		}
	}
	postponed, err := r.addRows(ctx, state, filter, metrics, cached)
	for i := 0; i < len(postponed) && err == nil; i++ {
		filter.IDFrom, filter.IDTo = postponed[i], postponed[i]+(undecidedMax-1)
		_, err = r.addRows(ctx, state, filter, metrics, nil)
	}
	return err
}

// startOfTag returns what the key of a series contains if it has a tag with this key.
func startOfTag(key string) string {
	withoutValue := metric.AppendTag(nil, metric.Tag{Key: key})
	return string(withoutValue[:len(withoutValue)-1])
}

// addKnownKeys lists the tag keys of one metric's evicted series, unless only some of these count.
func (r *lister) addKnownKeys(ctx context.Context, state *evictedState, e catalog.Evicted) (done bool, err error) {
	if l := r.listing; l.Since() != 0 || l.Before() != 0 {
		return false, nil
	}
	if r.tagKeys, err = r.table.evictedTagKeys(ctx, state, e); err != nil || !r.listing.Matchers().IsZero() {
		return !slices.ContainsFunc(r.tagKeys, r.items.needs), err
	}
	for _, key := range r.tagKeys {
		r.items.addDeduplicated(key)
	}
	return true, nil
}

// addRows adds the items of the evicted series of metrics that filter selects. The history cannot be read during a
// scan, so it postpones the undecided rows beyond undecidedMax. It returns the starts of the ranges of undecidedMax IDs
// that have such rows. cached, unless nil, selects the same series as filter.
func (r *lister) addRows(
	ctx context.Context, state *evictedState, filter EndedFilter, metrics map[catalog.MetricID]catalog.Evicted,
	cached *evictedQuery,
) ([]catalog.SeriesID, error) {
	var undecided []catalog.Row // Row.First is only a bound.
	postponed := map[catalog.SeriesID]struct{}{}
	add := func(row catalog.Row, tags []metric.Tag) {
		if _, covered := metrics[row.Metric]; !covered {
			return
		}
		if row.Last <= filter.FirstTo {
			r.eachNeeded(state.list, row, tags, r.items.addDeduplicated)
			return
		}
		needed := false
		r.eachNeeded(state.list, row, tags, func(string) { needed = true })
		if needed && len(undecided) < undecidedMax {
			undecided = append(undecided, row)
		} else if needed {
			postponed[row.ID-row.ID%undecidedMax] = struct{}{}
		}
	}
	addUntilEnough := func(row catalog.Row, tags []metric.Tag) error {
		add(row, tags)
		if r.tagKeys != nil && !slices.ContainsFunc(r.tagKeys, r.items.needs) {
			return errEnough
		}
		return nil
	}
	var err error
	if l := r.listing; l.Kind() == metric.ListMetrics && l.Matchers().IsZero() {
		err = r.table.scan(ctx, state, filter, func(row catalog.Row) error { return addUntilEnough(row, nil) })
	} else {
		isCached := false
		if cached != nil {
			isCached, err = r.eachCached(ctx, cached, addUntilEnough)
		}
		if !isCached && err == nil {
			err = r.table.scanMatching(ctx, state, filter, l.Matchers(), addUntilEnough)
		}
	}
	if err != nil {
		return nil, err
	}
	return slices.Sorted(maps.Keys(postponed)), r.addBegun(ctx, state.list, undecided)
}

// evictedMetrics returns the metrics whose evicted series may have samples from a time on: all, or that of the listing.
func (r *lister) evictedMetrics(from int64) (*evictedState, map[catalog.MetricID]catalog.Evicted) {
	t, metrics := r.table, map[catalog.MetricID]catalog.Evicted{}
	add := func(id catalog.MetricID, e catalog.Evicted) {
		if e.Reaches(from) {
			metrics[id] = e
		}
	}
	t.mu.RLock()
	defer t.mu.RUnlock()
	if name := r.listing.Metric(); name.IsZero() {
		t.mu.catalog.EachEvicted(add)
	} else {
		s := t.selectionOf(name)
		add(s.metric, s.evicted)
	}
	return t.evictedStateLocked(), metrics
}

// eachNeeded calls use with the items of an evicted series that the listing does not have yet.
func (r *lister) eachNeeded(list catalog.List, row catalog.Row, tags []metric.Tag, use func(string)) {
	offer := func(text string) {
		if r.items.needs(text) {
			use(strings.Clone(text))
		}
	}
	switch l := r.listing; l.Kind() {
	case metric.ListSeries:
		offer(row.Key)
	case metric.ListMetrics:
		offer(list.Name(row.Metric).String())
	default:
		for _, tag := range tags {
			if l.Kind() == metric.ListTagKeys {
				offer(tag.Key)
			} else if tag.Key == l.Key() {
				offer(tag.Value)
			}
		}
	}
}

// addBegun adds the items of those evicted series that began before the end of the listing's range.
func (r *lister) addBegun(ctx context.Context, list catalog.List, rows []catalog.Row) error {
	if len(rows) == 0 {
		return nil
	}
	series, byID := make([]SeriesRef, len(rows)), make(map[catalog.SeriesID]int, len(rows))
	for i, row := range rows {
		series[i], byID[row.ID] = SeriesRef{Metric: row.Metric, Series: row.ID}, i
	}
	begun, err := r.history.BegunBefore(ctx, r.shard, series, int64(r.listing.Before()))
	if err != nil {
		return err
	}
	var tags []metric.Tag
	for id := range begun {
		row := rows[byID[id]]
		if _, tags, err = catalog.SplitKey(row.Key, tags[:0]); err != nil {
			return errIndex(err)
		}
		r.eachNeeded(list, row, tags, r.items.addDeduplicated)
	}
	return nil
}
