package memtable

import (
	"context"
	"slices"

	"github.com/raftmetrics/raftmetrics/adapters/storage/catalog"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
)

const (
	// surveyedMin is how many series of the catalog any page may have, so that most selections need only one.
	surveyedMin = 2048
	// surveyedMax bounds the rows of the index that are sorted for a Survey.
	surveyedMax = 1 << 16
	// liveSpan, in microseconds, is how close the newest samples of series are while all of them are written.
	liveSpan = 60_000_000
	// liveMargin is how far a page of such series reaches ahead. A reader of shorter ones might never catch up.
	liveMargin = 5 * liveSpan
)

// Survey estimates how much a selector selects. end is a time in its range by which about n series have had their last
// sample, or else the end of the range. share is the selected fraction of the shard's series.
func (t *Table) Survey(ctx context.Context, of rawdata.Selector, n int) (end int64, share float64, err error) {
	from, end := int64(of.Range.From()), int64(of.Range.To())
	var times []int64
	var selected, all int
	var evicted catalog.Evicted
	var state *evictedState
	err = t.selectSeries(ctx, of.Metric, of.Matchers, func(s selection) {
		for _, id := range s.ids {
			if at, _, ok := t.mu.catalog.Newest(id); ok && at >= from {
				times = append(times, at)
			}
		}
		selected, all = len(times), s.list.Stored()
		evicted = s.evicted
		state = t.evictedStateOfLocked(&s)
		if evicted.Reaches(from) {
			selected += evicted.Count
			all += t.mu.catalog.CountEvicted()
		}
	})
	if err != nil {
		return 0, 0, err
	}
	if evicted.Reaches(from) && evicted.Count > n { // Matchers would cost as much as reading the page.
		filter := state.filter()
		filter.LastFrom, filter.LastTo, filter.Nth = from, end, min(n, surveyedMax)
		err = t.scan(ctx, nil, filter, func(row catalog.Row) error {
			end = row.Last
			return nil
		})
	}
	times = slices.DeleteFunc(times, func(at int64) bool { return at > end })
	if len(times) > max(n, surveyedMin) {
		slices.Sort(times)
		cut := times[n]
		if times[len(times)/2]-cut < liveSpan {
			cut += liveMargin
		}
		end = min(end, cut)
	}
	return end, float64(selected) / float64(max(1, all)), err
}
