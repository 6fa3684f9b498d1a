package memtable

import (
	"context"

	"github.com/raftmetrics/raftmetrics/adapters/storage/catalog"
	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// NewestIn returns the newest samples in q's range of the series that q selects, as far as the catalog has them: a series
// whose newest sample is before the range has none. rest are the others, ascending: those with later samples, and those that
// end with a payload, which is several samples.
func (t *Table) NewestIn(ctx context.Context, q aggregate.Query) (found []rawdata.Series, rest []catalog.SeriesID, err error) {
	s, err := t.selectSeries(ctx, q.Metric(), q.Matchers())
	if err != nil {
		return nil, nil, err
	}
	from, to := int64(q.Range().From()), int64(q.Range().To())
	if s.known {
		from = max(from, t.mu.catalog.Cutoff(s.metric))
	}
	ids, times, values := make([]catalog.SeriesID, 0, len(s.ids)), make([]int64, 0, len(s.ids)), make([]float64, 0, len(s.ids))
	for _, id := range s.ids {
		at, value, ok := t.mu.catalog.Newest(id)
		part, _ := metric.IsPayload(value)
		switch {
		case !ok || at < from:
		case at > to || part:
			rest = append(rest, id)
		default:
			ids, times, values = append(ids, id), append(times, at), append(values, value)
		}
	}
	t.mu.RUnlock()
	found, columns := make([]rawdata.Series, len(ids)), make([]rawdata.Column, len(ids))
	for i, id := range ids {
		columns[i] = rawdata.NewRegularColumn(times[i], 1, values[i:i+1:i+1])
		found[i].Series, _ = s.list.At(id)
		found[i].Columns = columns[i : i+1 : i+1]
	}
	return found, rest, nil
}

// NewestSince implements outbound.ShardWriter for one shard.
func (t *Table) NewestSince(columns outbound.Columns, from metric.Timestamp) (found []outbound.SeriesSample) {
	c := t.mu.catalog // without the lock, as in Append
	for i := range columns.Keys {
		var number [1]uint32
		if columns.Numbers != nil {
			number[0] = columns.Numbers[i]
		}
		if number[0] == 0 {
			if c.Number(columns.Keys[i:i+1], number[:]); number[0] == 0 {
				continue
			}
		}
		id := catalog.SeriesID(number[0] - 1)
		if at, value, ok := c.Newest(id); ok && at >= int64(from) {
			series, _ := c.Series().At(id)
			found = append(found, outbound.SeriesSample{Key: uint32(i), Series: series, At: metric.Timestamp(at), Value: value})
		}
	}
	return found
}
