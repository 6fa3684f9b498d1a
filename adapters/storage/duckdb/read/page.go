package read

import (
	"context"
	"fmt"
	"math"
	"sort"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/shardfile"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
)

// unorderedSpanMin is the least time that an unordered page covers, unless series end in it. Chunks are decoded whole,
// so pages with a few samples each of very many series would decode every chunk many times.
const unorderedSpanMin = 4 * shardfile.HourMicros

// PlanPage estimates the end of a page from the series of shards and the runs of their files. It reads no sample.
func PlanPage(ctx context.Context, shards []Shard, q rawdata.PageQuery) (rawdata.PagePlan, error) {
	from, end := int64(q.Range.From()), int64(q.Range.To())
	shares, extents := make([]float64, len(shards)), make([]*shardfile.Extent, len(shards))
	first, series := end, q.Series/max(1, len(shards))+1
	for i, of := range shards {
		at, share, err := of.Memtable().Survey(ctx, q.Selector, series)
		if err != nil {
			return rawdata.PagePlan{}, fmt.Errorf("read shard %d: %w", of.ID(), err)
		}
		shares[i], extents[i] = share, of.Extent()
		first = min(first, max(from, extents[i].All.From))
		if at < end { // Series are spread evenly, so the other shards would say the same.
			end, series = at, math.MaxInt
		}
	}
	if q.Unordered {
		first += unorderedSpanMin
	}
	isFull := func(width int) bool {
		var samples float64
		for i, e := range extents {
			samples += shares[i] * e.EstimateRows(metric.Interval{From: from, To: first + int64(width)})
		}
		return samples > float64(q.Samples)
	}
	if first < end && isFull(int(end-first)) {
		end = first + int64(sort.Search(int(end-first), isFull))
	}
	return rawdata.PagePlan{End: metric.Timestamp(end)}, nil
}
