package memtable

import (
	"context"
	"slices"

	"github.com/raftmetrics/raftmetrics/adapters/storage/catalog"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/workload"
)

// newestEvicted is newest for evicted series. Without matchers, it first tries those that ended last.
func (t *Table) newestEvicted(ctx context.Context, q evictedQuery) (newestFound, error) {
	if lastHour := q.evicted.Newest - hourMicros; q.matchers.IsZero() && lastHour > q.lifetimes.From {
		late := q
		late.lifetimes.From = lastHour
		if n, err := t.newestReaching(ctx, &late); n.found || err != nil {
			return n, err
		}
	}
	return t.newestReaching(ctx, &q)
}

// newestReaching is newest for all series that q selects.
func (t *Table) newestReaching(ctx context.Context, q *evictedQuery) (newestFound, error) {
	best := newestRow{ended: beforeAll}
	selected, ids, err := t.selectCached(ctx, q)
	switch {
	case err != nil:
	case selected != nil:
		err = best.offerAll(ctx, q.state.list.Name(q.state.metric), selected, ids)
	default:
		filter := q.state.filter()
		filter.LastFrom = q.lifetimes.From
		err = t.scanMatching(ctx, q.state, filter, q.matchers, func(row catalog.Row, _ []metric.Tag) error {
			best.offer(row)
			return nil
		})
	}
	n := newestFound{ended: best.ended, found: best.found}
	if err != nil || !n.found {
		return n, err
	}
	series, err := metric.ParseSeriesKey(best.Key)
	if err != nil {
		return n, err
	}
	n.sample, err = metric.NewSample(series, metric.Timestamp(best.Last), best.Value)
	return n, err
}

// newestRow is newestFound while the rows of evicted series are compared.
type newestRow struct {
	catalog.Row
	found bool
	ended metric.Timestamp
}

func (n *newestRow) offer(row catalog.Row) {
	switch {
	case !metric.IsFinite(row.Value):
		n.ended = max(n.ended, metric.Timestamp(row.Last))
	case !n.found || row.Last > n.Last || (row.Last == n.Last && row.Key > n.Key):
		n.Row, n.found = row, true
	}
}

// offerAll offers series of a metric. It begins with the last, which mostly are the newest, so it needs few keys.
func (n *newestRow) offerAll(
	ctx context.Context, name metric.Metric, selected *catalog.Selected, ids []catalog.SeriesID,
) error {
	var parts catalog.Parts
	for _, id := range slices.Backward(ids) {
		var row catalog.Row
		row.Last, row.Value, _ = selected.Newest(id, &parts)
		if metric.IsFinite(row.Value) && (!n.found || row.Last >= n.Last) {
			row.Key = string(metric.AppendSeriesKey(nil, name, selected.Tags(id, &parts)))
		}
		n.offer(row)
		if err := workload.YieldUntil(ctx, workload.PerMatch); err != nil {
			return err
		}
	}
	return nil
}
