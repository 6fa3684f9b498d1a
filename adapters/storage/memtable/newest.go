package memtable

import (
	"context"

	"github.com/raftmetrics/raftmetrics/adapters/storage/catalog"
	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// NewestIn returns the newest samples in q's range of the series that q selects, as far as the catalog has them: a
// series whose newest sample is before the range has none. rest are the others, ascending: those with later samples,
// and those that end with a payload, which is several samples.
func (t *Table) NewestIn(
	ctx context.Context, q aggregate.Query,
) (found []rawdata.Series, rest []catalog.SeriesID, err error) {
	s, err := t.selectAll(ctx, q, nil)
	if err != nil {
		return nil, nil, err
	}
	from, to := int64(q.Range().From()), int64(q.Range().To())
	if s.known {
		from = max(from, t.mu.catalog.Cutoff(s.metric))
	}
	ids, times, values := make([]catalog.SeriesID, 0, len(s.ids)), make([]int64, 0, len(s.ids)), make([]float64,
		0, len(s.ids))
	for _, id := range s.ids {
		at, value, ok := t.newestOfLocked(&s, id)
		switch {
		case !ok || at < from:
		case at > to || rawdata.RecordTime(at, value) < at:
			rest = append(rest, id)
		default:
			ids, times, values = append(ids, id), append(times, at), append(values, value)
		}
	}
	t.mu.RUnlock()
	found, columns := make([]rawdata.Series, len(ids)), make([]rawdata.Column, len(ids))
	for i, id := range ids {
		columns[i] = rawdata.NewRegularColumn(times[i], 1, values[i:i+1:i+1])
		found[i].Series = s.list.Series(id)
		found[i].Columns = columns[i : i+1 : i+1]
	}
	return found, rest, nil
}

// NewestSince implements outbound.ShardWriter for one shard.
func (t *Table) NewestSince(ctx context.Context, columns outbound.Columns, from metric.Timestamp,
) (found []outbound.SeriesSample, err error) {
	if err := t.loadSince(ctx, columns, int64(from)); err != nil {
		return nil, err
	}
	c := t.mu.catalog // without the lock, as in Append
	for i, key := range columns.Keys {
		var id catalog.SeriesID
		var known bool
		if columns.Numbers != nil && columns.Numbers[i] > 0 {
			id = catalog.SeriesID(columns.Numbers[i] - 1)
			known = c.Series().Has(id) && !c.IsEnded(id)
		} else {
			id, known = c.Find(key)
		}
		if at, value, ok := c.Newest(id); known && ok && at >= int64(from) {
			found = append(found, outbound.SeriesSample{
				Key: uint32(i), Series: c.Series().Series(id), At: metric.Timestamp(at), Value: value,
			})
		}
	}
	return found, nil
}
