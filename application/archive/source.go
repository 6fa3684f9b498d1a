package archive

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/consistency"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

const (
	// batchSamplesDefault and batchSeriesMax bound what one read returns.
	batchSamplesDefault = 1 << 20
	batchSeriesMax      = 10_000
	// readMax bounds one read.
	readMax = 2 * time.Minute
)

// Binder sets the boundary of a shard.
type Binder interface {
	// Bound returns once the boundary is durable on a quorum and applied. Repeating it is harmless.
	Bound(ctx context.Context, id shard.ID, b archive.Boundary) error
}

// ShardSource implements Shards. It holds a batch of samples and the series keys of one metric at a time.
type ShardSource struct {
	Placement    shard.Map
	Querier      outbound.ShardQuerier // of the shards alone
	Binder       Binder
	BatchSamples int // 0: about a million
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
	for names := (metrics{source: s, span: spanOf(first, end)}); ; {
		name, err := names.next(ctx)
		if err != nil || name.IsZero() {
			return false, err
		}
		for _, id := range s.Placement.OfMetric(name) {
			found, err := s.read(ctx, []shard.ID{id}, rawdata.Selector{Metric: name, Newest: true}, names.span, 0)
			if err != nil || len(found) > 0 {
				return err == nil, err
			}
		}
	}
}

// span is a range of time with both ends.
type span struct{ from, to metric.Timestamp }

func spanOf(first, end archive.Day) span { return span{first.Start(), end.Start() - 1} }

func (s ShardSource) read(
	ctx context.Context, shards []shard.ID, selector rawdata.Selector, in span, inlineMax int,
) ([]rawdata.Series, error) {
	var errRange error
	selector.Range, errRange = aggregate.NewTimeRange(&in.from, &in.to)
	q, err := rawdata.NewQuery(selector)
	if err = errors.Join(errRange, err); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, readMax)
	defer cancel()
	result, err := s.Querier.Samples(ctx, consistency.Read{Shards: shards}, q.Deferring(inlineMax))
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", selector.Metric, err)
	}
	return result[0], nil
}

// metrics yields the metrics that may have samples in a span, ascending.
type metrics struct {
	source ShardSource
	span   span
	page   []string
	after  string
	last   bool // page is
}

// next returns the zero Metric at the end.
func (m *metrics) next(ctx context.Context) (metric.Metric, error) {
	for len(m.page) > 0 || !m.last {
		if len(m.page) == 0 {
			if err := m.list(ctx); err != nil {
				return metric.Metric{}, err
			}
			continue
		}
		m.after, m.page = m.page[0], m.page[1:]
		if name, err := metric.New(m.after); err != nil || !name.IsClusterState() {
			return name, err
		}
	}
	return metric.Metric{}, nil
}

func (m *metrics) list(ctx context.Context) error {
	l, err := metric.NewListing(metric.ListingSpec{
		Kind: metric.ListMetrics, Since: m.span.from, Before: m.span.to + 1, Reserved: true, After: m.after,
		Limit: batchSeriesMax,
	})
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, readMax)
	defer cancel()
	m.page, err = m.source.Querier.ListSeries(ctx, consistency.Read{Shards: m.source.Placement.All()}, l)
	m.last = err == nil && len(m.page) <= l.Limit()
	return err
}

// Read implements Shards.
func (s ShardSource) Read(day archive.Day) outbound.SeriesSource {
	if s.BatchSamples == 0 {
		s.BatchSamples = batchSamplesDefault
	}
	return &daySource{metrics: metrics{source: s, span: spanOf(day, day+1)}}
}

// daySource reads a day metric by metric: at once if it is small, and otherwise in batches of series.
type daySource struct {
	metrics
	name    metric.Metric
	batches []batch // of name
	ready   []rawdata.Series
}

// batch is a read of series with ascending keys.
type batch struct {
	keys []string
	span span
}

// Next implements outbound.SeriesSource.
func (d *daySource) Next(ctx context.Context) (series rawdata.Series, err error) {
	for len(d.ready) == 0 && err == nil {
		if len(d.batches) > 0 {
			err = d.readBatch(ctx)
		} else {
			err = d.beginMetric(ctx)
		}
	}
	if err != nil {
		return series, err
	}
	series, d.ready = d.ready[0], d.ready[1:]
	return series, nil
}

func (d *daySource) beginMetric(ctx context.Context) (err error) {
	if d.name, err = d.next(ctx); err != nil {
		return err
	}
	if d.name.IsZero() {
		return io.EOF
	}
	type entry struct {
		key     string
		samples int
	}
	var entries []entry
	var whole []rawdata.Series
	shards, fits := d.source.Placement.OfMetric(d.name), true
	for _, id := range shards {
		found, err := d.source.read(ctx, []shard.ID{id}, rawdata.Selector{Metric: d.name}, d.span,
			max(d.source.BatchSamples/len(shards), 1))
		if err != nil {
			return err
		}
		for i := range found {
			entries = append(entries, entry{strings.Clone(found[i].Series.Key()), found[i].Summary().Samples})
			fits = fits && !found[i].IsDeferred() && len(entries) <= batchSeriesMax
		}
		if whole = append(whole, found...); !fits {
			whole = nil
		}
	}
	if fits {
		d.ready = sorted(whole)
		return nil
	}
	slices.SortFunc(entries, func(a, b entry) int { return strings.Compare(a.key, b.key) })
	samples := 0
	for _, e := range entries {
		n := len(d.batches)
		samples += e.samples
		if n == 0 || samples > d.source.BatchSamples || len(d.batches[n-1].keys) == batchSeriesMax {
			d.batches, samples, n = append(d.batches, batch{span: d.span}), e.samples, n+1
		}
		d.batches[n-1].keys = append(d.batches[n-1].keys, e.key)
	}
	return nil
}

// readBatch reads the next batch, or halves it if it is too large.
func (d *daySource) readBatch(ctx context.Context) error {
	b, inlineMax := d.batches[0], d.source.BatchSamples
	if b.span.from == b.span.to {
		inlineMax = 0
	}
	found, err := d.source.read(ctx, d.source.Placement.OfMetric(d.name),
		rawdata.Selector{Metric: d.name, Keys: b.keys}, b.span, inlineMax)
	if err != nil {
		return err
	}
	half, middle := len(b.keys)/2, b.span.from+(b.span.to-b.span.from)/2
	switch {
	case !slices.ContainsFunc(found, func(s rawdata.Series) bool { return s.IsDeferred() }):
		d.ready, d.batches = sorted(found), d.batches[1:]
	case half > 0:
		d.batches = slices.Replace(d.batches, 0, 1, batch{b.keys[:half], b.span}, batch{b.keys[half:], b.span})
	default:
		d.batches = slices.Replace(d.batches, 0, 1,
			batch{b.keys, span{b.span.from, middle}}, batch{b.keys, span{middle + 1, b.span.to}})
	}
	return nil
}

func sorted(list []rawdata.Series) []rawdata.Series {
	slices.SortFunc(list, func(a, b rawdata.Series) int { return strings.Compare(a.Series.Key(), b.Series.Key()) })
	return list
}
