package read

import (
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/cache"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// unchangedSince returns times at which the source has exactly the samples of a basis: none was added, replaced,
// deleted or has expired since. All reuse of results rests on this function.
func (src *source) unchangedSince(then cache.Basis) metric.Interval {
	switch {
	case src.since.Changes != then.Changes: // The file has lost samples.
		return metric.NoTime
	case len(src.view.Tombstones()) > 0: // The next flush will delete some.
		return metric.NoTime
	case src.durable < then.Generation: // A later query has overtaken this one.
		return metric.NoTime
	case !src.view.HasAllSelected(): // Other series are read in batches.
		return metric.NoTime
	}
	from, to := src.view.Span() // It begins at the cut-off.
	times := then.Times.Intersect(metric.Interval{From: from, To: to})
	times.To = min(times.To, src.view.Oldest()-1) // Samples in memory may be new.
	for _, run := range src.extent.Runs() {
		if run.Gen > int64(then.Generation) && run.To >= times.From { // It was flushed since.
			times.To = min(times.To, run.From-1)
		}
	}
	return times
}

// basis returns the basis of what is computed from the source: the times for which its file has all samples.
func (src *source) basis() cache.Basis {
	now := cache.Version{Generation: src.durable, Changes: src.since.Changes}
	return cache.Basis{Version: now, Times: src.unchangedSince(cache.Basis{Version: now, Times: metric.AllTime})}
}
