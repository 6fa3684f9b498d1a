package memtable

import (
	"context"
	"errors"
	"strings"

	"github.com/raftmetrics/raftmetrics/adapters/storage/catalog"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/workload"
)

// eachCached is scanMatching for the cached lookup of a metric. It skips series that cannot add an item. isCached is
// false if there is no such lookup.
func (r *lister) eachCached(
	ctx context.Context, q *evictedQuery, use func(catalog.Row, []metric.Tag) error,
) (isCached bool, _ error) {
	selected, ids, err := r.table.selectCached(ctx, q)
	if selected == nil || err != nil {
		return false, err
	}
	kind, name := r.listing.Kind(), q.state.list.Name(q.state.metric)
	decidingKey := r.listing.Key()
	if kind == metric.ListSeries {
		decidingKey = selected.FirstKey()
	}
	var plain []metric.Tag
	var key []byte
	err = selected.Walk(ids, decidingKey, func(row catalog.Row, tags metric.Tags) (skipsValue bool, _ error) {
		if err := workload.YieldUntil(ctx, workload.PerMatch); err != nil {
			return false, err
		}
		if kind == metric.ListSeries && tags.Len() > 0 && tags.At(0).Key == decidingKey {
			key = metric.AppendSeriesKey(key[:0], name, metric.UncheckedTags([]metric.CheckedTag{tags.Checked(0)}))
			if r.items.needsNoneWith(string(key[:len(key)-1])) { // without the closing brace
				return true, nil
			}
		}
		isDecided := row.Last <= q.lifetimes.To
		row.Metric = q.state.metric
		if kind == metric.ListSeries || !isDecided {
			key = metric.AppendSeriesKey(key[:0], name, tags)
			row.Key = string(key)
		}
		plain = plain[:0]
		for i := range tags.Len() {
			plain = append(plain, tags.At(i))
		}
		hasOneItem := kind == metric.ListTagValues || kind == metric.ListMetrics
		return isDecided && hasOneItem, use(row, plain)
	})
	if errors.Is(err, errEnough) {
		err = nil
	}
	return true, err
}

// needsNoneWith reports whether no string with a prefix is needed.
func (i *items) needsNoneWith(prefix string) bool {
	isBeyond := i.full && prefix >= i.bound
	isBefore := prefix < i.after && !strings.HasPrefix(i.after, prefix)
	return isBeyond || isBefore
}
