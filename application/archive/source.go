package archive

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/raftmetrics/raftmetrics/application/query"
	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/consistency"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/domain/query/reads"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

const (
	// These bound what one read returns.
	batchSamplesDefault = 1 << 20
	batchSeriesMax      = 10_000
	batchMetricsMax     = 256
	batchBytesMax       = 32 << 20
	// pageItemsDefault bounds the names or keys of one listing.
	pageItemsDefault = 50_000
	// readMax bounds one read.
	readMax = 2 * time.Minute
)

// Binder sets the boundary of a shard.
type Binder interface {
	// Bound returns once the boundary is durable on a quorum and applied. Repeating it is harmless.
	Bound(ctx context.Context, id shard.ID, b archive.Boundary) error
}

// ShardSource implements Shards. It holds two batches of samples, a page of names and a page of keys at most.
type ShardSource struct {
	Placement    shard.Map
	Querier      outbound.Reader // of the shards alone
	Binder       Binder
	BatchSamples int // 0: about a million
	PageItems    int // 0: pageItemsDefault
}

// Bound implements Shards.
func (s ShardSource) Bound(ctx context.Context, b archive.Boundary) error {
	for _, id := range s.Placement.All() {
		if err := s.Binder.Bound(ctx, id, b); err != nil {
			return fmt.Errorf("move the archive's boundary in shard %v: %w", id, err)
		}
	}
	return nil
}

// First implements Shards. It tries the first day, and then bisects.
func (s ShardSource) First(ctx context.Context, first, end archive.Day) (archive.Day, error) {
	if first >= end {
		return end, nil
	}
	if found, err := s.has(ctx, first, first+1); err != nil || found {
		return first, err
	}
	if found, err := s.has(ctx, first, end); err != nil || !found {
		return end, err
	}
	for end-first > 1 {
		middle := first + (end-first)/2
		found, err := s.has(ctx, first, middle)
		switch {
		case err != nil:
			return 0, err
		case found:
			end = middle
		default:
			first = middle
		}
	}
	return first, nil
}

// has reports whether there is a sample of any kind from first until before end.
func (s ShardSource) has(ctx context.Context, first, end archive.Day) (bool, error) {
	_, err := s.newReader(spanOf(first, end)).Next(ctx)
	if errors.Is(err, io.EOF) {
		return false, nil
	}
	return err == nil, err
}

// Read implements Shards.
func (s ShardSource) Read(day archive.Day) outbound.SeriesSource {
	return s.newReader(spanOf(day, day+1))
}

// span is a range of time with both ends.
type span struct{ from, to metric.Timestamp }

func spanOf(first, end archive.Day) span { return span{first.Start(), end.Start() - 1} }

// read returns the selected series in a span, ascending by key for each selector. Beyond inlineMax samples they are
// deferred. Unless that is 0, the result is also limited to batchBytesMax.
func (s ShardSource) read(
	ctx context.Context, selectors []rawdata.Selector, in span, inlineMax int,
) (rawdata.Result, error) {
	times, err := aggregate.NewTimeRange(&in.from, &in.to)
	if err != nil {
		return nil, err
	}
	var shards []shard.ID
	for i := range selectors {
		selectors[i].Range = times
		shards = append(shards, s.Placement.OfMetric(selectors[i].Metric)...)
	}
	slices.Sort(shards)
	q, err := rawdata.NewQuery(selectors...)
	if err != nil {
		return nil, err
	}
	if inlineMax > 0 {
		q = q.Deferring(inlineMax).WithMemoryBudget(&batchBudget{})
	}
	return s.samples(ctx, slices.Compact(shards), q)
}

func (s ShardSource) samples(ctx context.Context, shards []shard.ID, q rawdata.Query) (rawdata.Result, error) {
	ctx, cancel := context.WithTimeout(ctx, readMax)
	defer cancel()
	target := reads.InShards(consistency.Read{Shards: shards})
	result, err := outbound.Read(ctx, s.Querier, target, reads.Samples{Query: q})
	if err != nil {
		f := outbound.FaultOf(err)
		return nil, f.WithKindAndMessage(f.Kind(),
			fmt.Sprintf("cannot read the metric %s from the shards: %s", q.Selectors()[0].Metric, f.Message()))
	}
	for _, list := range result {
		slices.SortFunc(list, func(a, b rawdata.Series) int { return strings.Compare(a.Series.Key(), b.Series.Key()) })
	}
	return result, nil
}

// batchBudget limits the memory of one read on this node.
type batchBudget struct{ taken atomic.Int64 }

// Take implements aggregate.MemoryBudget.
func (b *batchBudget) Take(bytes int64) error {
	if b.taken.Add(bytes) > batchBytesMax && bytes > 0 {
		b.taken.Add(-bytes)
		return query.ErrTableTooLarge
	}
	return nil
}

// isTooLarge reports whether a smaller read may succeed.
func isTooLarge(err error) bool {
	return errors.Is(err, query.ErrTableTooLarge) || errors.Is(err, query.ErrMemoryInUse)
}

// list returns a page of the metrics or series that may have samples in a span, and whether others may follow.
func (s ShardSource) list(ctx context.Context, spec metric.ListingSpec, in span) (page []string, more bool, err error) {
	spec.Since = in.from
	spec.Before = in.to + 1
	spec.Limit = cmp.Or(s.PageItems, pageItemsDefault)
	l, err := metric.NewListing(spec)
	if err != nil {
		return nil, false, err
	}
	ctx, cancel := context.WithTimeout(ctx, readMax)
	defer cancel()
	target := reads.InShards(consistency.Read{Shards: s.Placement.All()})
	page, err = outbound.Read(ctx, s.Querier, target, reads.List{Listing: l})
	return page, len(page) > l.Limit(), err
}

// keys is list for the series of a metric after a key.
func (s ShardSource) keys(
	ctx context.Context, name metric.Metric, after string, in span,
) (page []string, more bool, err error) {
	page, more, err = s.list(ctx, metric.ListingSpec{Kind: metric.ListSeries, Metric: name, After: after}, in)
	if err != nil || len(page) == 0 || page[0] > after {
		return page, more, err
	}
	// A node of release 5060d31 has begun at the first key again. It returns all keys only with their samples deferred.
	times, errRange := aggregate.NewTimeRange(&in.from, &in.to)
	q, err := rawdata.NewQuery(rawdata.Selector{Metric: name, Range: times})
	if err = errors.Join(errRange, err); err != nil {
		return nil, false, err
	}
	page = nil
	for _, id := range s.Placement.OfMetric(name) {
		found, err := s.samples(ctx, []shard.ID{id}, q.Deferring(1))
		if err != nil {
			return nil, false, err
		}
		for _, series := range found[0] {
			if key := series.Series.Key(); key > after {
				page = append(page, strings.Clone(key))
			}
		}
	}
	slices.Sort(page)
	return page, false, nil
}
