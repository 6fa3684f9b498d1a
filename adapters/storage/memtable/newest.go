package memtable

import (
	"context"

	"github.com/raftmetrics/raftmetrics/adapters/storage/catalog"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// newestSample is the newest sample of a series.
type newestSample struct {
	Point
	series catalog.SeriesID
}

// takeNewestLocked returns the newest samples between two times, as far as they are known: a series whose newest sample
// is earlier has none. It leaves the others in s: those with later samples, and those that end with a payload, which is
// several samples.
func (t *Table) takeNewestLocked(s *selection, from, to int64) []newestSample {
	found := make([]newestSample, 0, len(s.ids))
	var rest []catalog.SeriesID
	var parts catalog.Parts
	for _, id := range s.ids {
		at, value, ok := t.newestOfLocked(s, id, &parts)
		switch {
		case !ok || at < from:
		case at > to || rawdata.RecordTime(at, value) < at:
			rest = append(rest, id)
		default:
			found = append(found, newestSample{Point{At: at, Value: value}, id})
		}
	}
	s.ids = rest
	return found
}

// Newest returns the series that Needs.Newest has set apart, each with its newest sample.
func (v *View) Newest() []rawdata.Series {
	n := len(v.newest)
	found, columns, values := make([]rawdata.Series, n), make([]rawdata.Column, n), make([]float64, n)
	for i, s := range v.newest {
		values[i] = s.Value
		columns[i] = rawdata.NewRegularColumn(s.At, 1, values[i:i+1:i+1])
		found[i] = rawdata.Series{Series: v.list.Series(s.series), Columns: columns[i : i+1 : i+1]}
	}
	return found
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
