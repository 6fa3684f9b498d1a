// Package tally completes the previews of deletions with the samples that aggregations skip, such as native histograms.
//
// No rollup counts those, so they are read. Previews count finite samples first, and keep that count if time runs out.
package tally

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/ports/optional"
)

const (
	// scanMax bounds the time for reading the samples of one preview.
	scanMax = 5 * time.Second
	// batchSamplesMax bounds the samples of one read.
	batchSamplesMax = 500_000
	millisecond     = 1000
)

// Count is the number of samples that a selector selects.
type Count struct {
	Selector rawdata.Selector
	Samples  uint64
	Exact    bool // otherwise there may be more
}

// AddMarked adds the other samples to counts of finite ones, and sets Exact where it could read all. It begins with the
// lowest counts, which are those of histograms.
func AddMarked(ctx context.Context, queries inbound.Queries, counts []*Count) {
	ctx, cancel := context.WithTimeout(ctx, scanMax)
	defer cancel()
	bySamples := func(a, b *Count) int { return cmp.Compare(a.Samples, b.Samples) }
	for _, c := range slices.SortedFunc(slices.Values(counts), bySamples) {
		var archived optional.Archive
		err := c.scan(archived.Allow(ctx), queries, c.Selector.Range.From(), c.Selector.Range.To().MillisecondEnd())
		c.Exact = err == nil && archived.Omitted() == nil
	}
}

// scan counts between two times, inclusive. It halves a large range between milliseconds, which no payload spans.
func (c *Count) scan(ctx context.Context, queries inbound.Queries, from, to metric.Timestamp) error {
	span, errRange := aggregate.NewTimeRange(&from, &to)
	q, err := rawdata.NewQuery(rawdata.Selector{Metric: c.Selector.Metric, Matchers: c.Selector.Matchers, Range: span})
	if err = errors.Join(errRange, err, ctx.Err()); err != nil {
		return err
	}
	if from.UnixMilli() < to.UnixMilli() {
		q = q.Deferring(batchSamplesMax)
	}
	result, release, err := queries.Samples(ctx, inbound.SamplesRequest{Query: q})
	if err != nil {
		return err
	}
	if !slices.ContainsFunc(result[0], func(s rawdata.Series) bool { return s.IsDeferred() }) {
		marked := rawdata.CountMarkedIn(result[0], c.Selector.Range)
		c.Samples += uint64(marked.Samples())
		release()
		return nil
	}
	var all rawdata.Summary
	for _, s := range result[0] {
		all.Add(s.Summary())
	}
	release()
	from = max(from, metric.Timestamp(all.First))
	to = min(to, metric.Timestamp(all.Last))
	if millis := to.UnixMilli() - from.UnixMilli(); millis > 0 {
		middle := metric.Timestamp((to.UnixMilli() - millis/2) * millisecond)
		if err := c.scan(ctx, queries, from, middle-1); err != nil {
			return err
		}
		from = middle
	}
	return c.scan(ctx, queries, from, to)
}

// Deletions completes previews that count only finite samples.
type Deletions struct {
	inbound.Deletions
	Queries inbound.Queries
}

// Preview implements inbound.Deletions.
func (t Deletions) Preview(ctx context.Context, d inbound.SeriesDeletion) ([]inbound.DeletionPreview, error) {
	previews, err := t.Deletions.Preview(ctx, d)
	if err != nil {
		return nil, err
	}
	var counts []*Count
	for i, p := range previews {
		for _, m := range p.Metrics {
			selector := rawdata.Selector{Metric: m.Name, Matchers: d.Selectors[i].Matchers, Range: d.Range}
			counts = append(counts, &Count{Selector: selector, Samples: m.Samples})
		}
	}
	AddMarked(ctx, t.Queries, counts)
	for i := range previews {
		p := &previews[i]
		for k := range p.Metrics {
			p.Metrics[k].Samples = counts[k].Samples
			p.Exact = p.Exact && counts[k].Exact
		}
		counts = counts[len(p.Metrics):]
	}
	return previews, nil
}
