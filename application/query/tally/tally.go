// Package tally completes the previews of deletions and retention with the samples that aggregations skip, such as native histograms.
//
// No rollup counts those, so they are read. Previews count finite samples first, and keep that count if time runs out.
package tally

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// scanMax bounds the time for reading the samples of one preview.
const scanMax = 5 * time.Second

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
		whole := c.Selector // with the rest of the records at its end
		whole.Range, _ = calendar.NewTimeRange(new(whole.Range.From()), new(whole.Range.To().MillisecondEnd()))
		all := queries.Scan(inbound.ScanRequest{Selector: whole, AllowPartial: true})
		err := inbound.Drain(ctx, all, func(s *rawdata.Series) {
			marked := rawdata.CountMarkedIn([]rawdata.Series{*s}, c.Selector.Range)
			c.Samples += uint64(marked.Samples())
		})
		c.Exact = err == nil && all.OmittedDays() == nil
	}
}
