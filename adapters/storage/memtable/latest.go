package memtable

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/storage/catalog"
	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/reads"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// tied is one of the samples with the newest time.
type tied struct {
	series catalog.SeriesID
	value  float64
}

// newestFound is the newest finite sample among the newest samples of several series. A series whose newest sample is
// not finite may still have a newer finite one; ended is the latest time of such a non-finite sample.
type newestFound struct {
	sample metric.Sample
	found  bool
	ended  metric.Timestamp // beforeAll if there is no such series
}

// beforeAll is before every sample. Even at TimestampMin a series may have a finite sample and one that is not.
const beforeAll = metric.TimestampMin - 1

// newest returns the newest finite sample among the newest ones of the metric's selected series. Freeze and Drop do not
// change it.
func (t *Table) newest(ctx context.Context, q reads.Latest) (newestFound, error) {
	if q.WithoutSlot && !t.hasFewCandidates(q.Metric, q.Matchers) {
		return newestFound{}, reads.ErrNeedsSlot
	}
	var read *evictedState // from which evicted was found
	var evicted newestFound
	for range evictedAttemptsMax {
		var s selection
		var state *evictedState
		var candidates newestTies
		cache := t.evictedCache()
		err := t.selectSeries(ctx, q.Metric, q.Matchers, func(selected selection) {
			s = selected
			state = t.evictedStateOfLocked(&s)
			candidates.at, candidates.ties, candidates.ended = t.newestLocked(s.ids)
		})
		if err != nil {
			return newestFound{}, err
		}
		n, err := candidates.resolve(s.list)
		switch {
		case err != nil || !s.evicted.Reaches(n.least()):
			return n, err
		case read.isOf(&s):
			n.add(evicted)
			return n, nil
		}
		if q.WithoutSlot {
			return newestFound{}, reads.ErrNeedsSlot
		}
		read = state
		evicted, err = t.newestEvicted(ctx, evictedQuery{
			state: state, cache: cache, evicted: s.evicted, matchers: q.Matchers,
			lifetimes: metric.Interval{From: n.least(), To: metric.AllTime.To},
		})
		if err != nil {
			return newestFound{}, err
		}
	}
	return newestFound{}, errEvicting
}

// Finding the newest sample among so many series of a shard is brief. A pattern may take a millisecond for each.
const (
	briefSeriesMax  = 1024
	briefPatternMax = 32
)

// hasFewCandidates reports whether selecting the series of a metric looks at only few of them.
func (t *Table) hasFewCandidates(name metric.Metric, matchers metric.Matchers) bool {
	most := briefSeriesMax
	if matchers.HasPattern() {
		most = briefPatternMax
	}
	t.mu.RLock()
	id, series, _ := t.mu.catalog.Metric(name)
	if len(series) <= most {
		t.mu.RUnlock()
		return true
	}
	index := t.mu.catalog.Index(id)
	t.mu.RUnlock()
	return index.Candidates(series, matchers) <= most
}

// least returns the time before which no sample can be the newest.
func (n *newestFound) least() int64 {
	if !n.found {
		return int64(metric.TimestampMin)
	}
	return int64(n.sample.Timestamp())
}

// add takes in what was found among other series.
func (n *newestFound) add(other newestFound) {
	n.ended = max(n.ended, other.ended)
	if other.found && (!n.found || other.sample.NewerThan(n.sample)) {
		n.sample, n.found = other.sample, true
	}
}

// newestTies is the result of newestLocked.
type newestTies struct {
	at    int64
	ties  []tied
	ended metric.Timestamp
}

// resolve is newest for series of the catalog. Thousands of them may have the same newest time, and comparing keys is
// slow, so call it without the lock.
func (c newestTies) resolve(list catalog.List) (n newestFound, err error) {
	n.ended = c.ended
	if len(c.ties) == 0 {
		return n, nil
	}
	best := slices.MaxFunc(c.ties, func(a, b tied) int { return list.CompareKeys(a.series, b.series) })
	series, _ := list.At(best.series)
	n.sample, err = metric.NewSample(series, metric.Timestamp(c.at), best.value)
	n.found = err == nil
	return n, err
}

// newestLocked returns the time of the newest finite samples of ids, those samples, and newestFound.ended.
func (t *Table) newestLocked(ids []catalog.SeriesID) (at int64, ties []tied, ended metric.Timestamp) {
	ended = beforeAll
	for _, id := range ids {
		a, value, ok := t.mu.catalog.Newest(id)
		if ok && !metric.IsFinite(value) {
			ended = max(ended, metric.Timestamp(a))
			continue
		}
		if !ok || len(ties) > 0 && a < at {
			continue
		}
		if a > at {
			ties = ties[:0]
		}
		at, ties = a, append(ties, tied{series: id, value: value})
	}
	return at, ties, ended
}

// LatestOf implements outbound.ShardReader for adapters. open returns a shard's table, or an error if it cannot be
// read. samples reads what tables do not have in memory.
func LatestOf(ctx context.Context, shards []shard.ID, open func(shard.ID) (*Table, error), samples outbound.ShardReader,
	q reads.Latest,
) (metric.Sample, bool, error) {
	all := newestFound{ended: beforeAll}
	for _, id := range shards {
		if ctx.Err() != nil {
			return metric.Sample{}, false, fmt.Errorf("read shard %d: %w", id, context.Cause(ctx))
		}
		table, err := open(id)
		if err != nil {
			return metric.Sample{}, false, err
		}
		n, err := table.newest(ctx, q)
		if err != nil {
			return metric.Sample{}, false, fmt.Errorf("read shard %d: %w", id, err)
		}
		all.add(n)
	}
	if all.ended == beforeAll || all.found && all.sample.Timestamp() > all.ended {
		return all.sample, all.found, nil
	}
	if q.WithoutSlot {
		return metric.Sample{}, false, reads.ErrNeedsSlot
	}
	return all.searchBack(ctx, shards, samples, aggregate.QuerySpec{Metric: q.Metric, Matchers: q.Matchers})
}

// endedSpan is how long before the end of a series its last finite sample usually lies.
const endedSpan = metric.Timestamp(time.Hour / time.Microsecond)

// searchBack returns the newest finite sample when some series end with a non-finite value.
func (n *newestFound) searchBack(
	ctx context.Context, shards []shard.ID, samples outbound.ShardReader, spec aggregate.QuerySpec,
) (metric.Sample, bool, error) {
	first := metric.TimestampMin
	if n.found {
		first = n.sample.Timestamp()
	}
	for _, from := range []metric.Timestamp{max(first, n.ended-min(endedSpan, n.ended-metric.TimestampMin)), first} {
		var err error
		if spec.Range, err = calendar.NewTimeRange(&from, &n.ended); err != nil {
			return metric.Sample{}, false, err
		}
		q, err := aggregate.NewQuery(spec)
		if err != nil {
			return metric.Sample{}, false, err
		}
		table, err := samples.Partials(ctx, shards, q.WithoutWindows(aggregate.DetailEnds))
		if err != nil {
			return metric.Sample{}, false, fmt.Errorf("read the last samples of ended series: %w", err)
		}
		if len(table.Groups) == 0 || len(table.Groups[0].Cells) == 0 {
			continue
		}
		last := table.Groups[0].Cells[0].Partial.Details().Ends.Last
		series, err := metric.ParseSeriesKey(last.Series)
		if err != nil {
			return metric.Sample{}, false, err
		}
		found, err := metric.NewSample(series, last.At, last.Value)
		return found, err == nil, err
	}
	return n.sample, n.found, nil
}
