package memtable

import (
	"github.com/raftmetrics/raftmetrics/adapters/storage/catalog"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// DescribeSeries implements outbound.ShardWriter.
func (open Numbering) DescribeSeries(id shard.ID, numbers []uint32, visit func(int, outbound.SeriesHead)) {
	t, err := open(id)
	if err != nil {
		return
	}
	c := t.mu.catalog // without the lock, as in Append
	list := c.Series()
	var parts catalog.Parts
	var key []byte
	for i, number := range numbers {
		series := catalog.SeriesID(number - 1)
		if number == 0 || !list.Has(series) || c.IsEnded(series) {
			continue
		}
		key = metric.AppendSeriesKey(key[:0], list.Name(list.MetricOf(series)), list.Tags(series, &parts))
		at, value, found := c.Newest(series)
		visit(i, outbound.SeriesHead{Key: key, HasSamples: found, At: metric.Timestamp(at), Value: value})
	}
}
