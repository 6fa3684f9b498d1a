package memtable

import (
	"context"
	"strings"

	"github.com/raftmetrics/raftmetrics/adapters/storage/catalog"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// addEvicted adds the items of the evicted series.
func (r *lister) addEvicted(ctx context.Context) error {
	t, l := r.table, r.listing
	filter := allEnded()
	if l.Since() != 0 {
		filter.LastFrom = int64(l.Since())
	}
	if l.Before() != 0 {
		filter.FirstTo = int64(l.Before()) - 1
	}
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
		default:
			filter.Metric = id
		}
	}
	if len(metrics) == 0 {
		return nil
	}
	filter.OneMetric = len(metrics) == 1
	if l.Kind() == metric.ListTagValues {
		withoutValue := metric.AppendTag(nil, metric.Tag{Key: l.Key()})
		filter.Contains = []string{string(withoutValue[:len(withoutValue)-1])}
	}
	var undecided []catalog.Row // Row.First is only a bound.
	add := func(row catalog.Row, tags []metric.Tag) error {
		if _, covered := metrics[row.Metric]; !covered {
			return nil
		}
		if row.Last <= filter.FirstTo {
			r.eachNeeded(state.list, row, tags, r.items.addDeduplicated)
			return nil
		}
		needed := false
		r.eachNeeded(state.list, row, tags, func(string) { needed = true })
		if needed {
			undecided = append(undecided, row)
		}
		return nil
	}
	var err error
	if onlyNames {
		err = t.scan(ctx, state, filter, func(row catalog.Row) error { return add(row, nil) })
	} else {
		err = t.scanMatching(ctx, state, filter, l.Matchers(), add)
	}
	if err != nil {
		return err
	}
	return r.addBegun(ctx, state.list, undecided)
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
	for _, id := range begun {
		row := rows[byID[id]]
		if _, tags, err = catalog.SplitKey(row.Key, tags[:0]); err != nil {
			return errIndex(err)
		}
		r.eachNeeded(list, row, tags, r.items.addDeduplicated)
	}
	return nil
}
