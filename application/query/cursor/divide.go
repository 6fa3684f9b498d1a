package cursor

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/domain/query/reads"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

const (
	// day is the longest time that AnyOrder divides by series, since files hold days.
	day = 24 * 3_600_000 * metric.Millisecond
	// keyBytesMax bounds the keys that one read names.
	keyBytesMax = 4 << 20
	// beforeAllKeys asks for the first page of a listing.
	beforeAllKeys = "\x00"
)

// unit returns the length of an instant, which is not divided by time.
func (c *Cursor) unit() metric.Timestamp {
	if c.order == rawdata.ByMicrosecond {
		return 1
	}
	return metric.Millisecond
}

func (c *Cursor) isInstant(from, to metric.Timestamp) bool {
	return from == to || (c.order != rawdata.ByMicrosecond && from.MillisecondEnd() >= to)
}

// prefersSeries reports whether samples that span so much time are divided by series rather than by time.
func (c *Cursor) prefersSeries(width metric.Timestamp) bool {
	return c.order == rawdata.BySeries || (c.order == rawdata.AnyOrder && width < day)
}

// cut divides a part before the instants of those times that lie inside it, if possible between milliseconds.
func (c *Cursor) cut(p part, times ...metric.Timestamp) (parts []part) {
	for _, at := range times {
		if start := at.MillisecondStart(); start > p.from || c.order != rawdata.ByMicrosecond {
			at = start
		}
		if p.from < at && at <= p.to {
			head := p
			head.to, p.from = at-1, at
			parts = append(parts, head)
		}
	}
	return append(parts, p)
}

// bounds returns the times of a summary within the part, or those of the part if the summary is empty.
func (p part) bounds(s rawdata.Summary) (first, last metric.Timestamp) {
	if s.Samples == 0 {
		return p.from, p.to
	}
	first = min(max(metric.Timestamp(s.First), p.from), p.to)
	return first, min(max(metric.Timestamp(s.Last), first), p.to)
}

// cutSeries divides a part after so many of its series.
func (p part) cutSeries(n int) []part {
	head := p
	head.series, p.series = p.series[:n], p.series[n:]
	p.after = head.series[n-1].key
	return []part{head, p}
}

// fitting returns how many of the part's series one page takes.
func (p part) fitting(size Size) int {
	samples, bytes := 0, 0
	for i, e := range p.series {
		samples += e.samples
		bytes += len(e.key)
		if i > 0 && (i >= size.Series || samples > size.Samples || bytes > keyBytesMax) {
			return i
		}
	}
	return len(p.series)
}

// plan cuts the time of one page off a part: as if the expected samples were evenly spread, or where storage suggests.
func (c *Cursor) plan(ctx context.Context, p part, size Size) (_ []part, err error) {
	samples := max(1, size.Samples*2/3) * c.scale
	first, last := p.bounds(p.expected)
	page := rawdata.OnePage
	switch {
	case p.expected.Samples > samples:
		page.End = first + metric.Timestamp(float64(last-first)*float64(samples)/float64(p.expected.Samples))
		p.expected.Samples -= samples
	case p.expected.Samples == 0 && len(c.selector.Keys) == 0 && !c.isInstant(p.from, p.to):
		page, err = outbound.Read(ctx, c.reader, c.target, reads.PlanPage{PageQuery: rawdata.PageQuery{
			Selector: c.selectorOf(p), Samples: samples, Series: size.Series * c.scale,
			Unordered: c.order == rawdata.AnyOrder,
		}})
	}
	parts := []part{p}
	if page.End < p.to {
		parts = c.cut(p, max(page.End, first+c.unit()))
	}
	parts[0].step, parts[0].estimated = try, true
	if page.Crowded {
		parts[0].step = list
	}
	return parts, err
}

// list returns a part with the next series of p, and one for the others.
func (c *Cursor) list(ctx context.Context, p part, size Size) (parts []part, _ error) {
	isRead := func(key string) bool { return key <= p.after }
	keys := slices.DeleteFunc(slices.Compact(slices.Sorted(slices.Values(c.selector.Keys))), isRead)
	more := len(c.selector.Keys) == 0
	if more {
		limit := 2*size.Series - 1
		spec := metric.ListingSpec{
			Kind: metric.ListSeries, Metric: c.selector.Metric, Matchers: c.selector.Matchers, Limit: limit,
			Since: p.from, After: cmp.Or(p.after, beforeAllKeys),
		}
		if p.to < metric.TimestampMax {
			spec.Before = p.to + 1
		}
		l, err := metric.NewListing(spec)
		if err == nil {
			keys, err = outbound.Read(ctx, c.reader, c.target, reads.List{Listing: l.Needing(p.from, p.to)})
		}
		if err != nil {
			return nil, err
		}
		more = len(keys) > limit
	}
	if len(keys) > 0 {
		head := part{step: try, from: p.from, to: p.to, after: p.after, series: make([]entry, len(keys))}
		for i, key := range keys {
			head.series[i].key = key
		}
		// Few series in a crowded time mean that the matchers select far less than storage has estimated.
		head.estimated = p.estimated && p.after == "" && len(keys) < size.Series
		parts = append(parts, head)
	}
	if more {
		p.after = keys[len(keys)-1]
		parts = append(parts, p)
	}
	return parts, nil
}

// divideDeferred returns the series of a read that can be a page although some are deferred, and a part for the others.
func (c *Cursor) divideDeferred(p part, found []rawdata.Series, size Size) (page []rawdata.Series, rest part) {
	var all rawdata.Summary
	for i := range found {
		all.Add(found[i].Summary())
	}
	if len(p.series) == 1 {
		p.series = []entry{{key: p.series[0].key}} // The summary replaces the estimate.
	}
	p.step = readWhole
	first, last := p.bounds(all)
	if all.Samples <= size.Samples || c.isInstant(first, last) { // Each node had only a share of the limit.
		return nil, p
	}
	c.scale, p.estimated = 1, false
	if len(p.series) == 1 || (p.series == nil && !c.prefersSeries(last-first)) {
		p.step, p.expected = plan, all
		return nil, p
	}
	p.series = nil
	for _, s := range found {
		if !s.IsDeferred() && (c.order == rawdata.AnyOrder || p.series == nil) {
			page = append(page, s)
		} else {
			p.series = append(p.series, entry{key: strings.Clone(s.Series.Key()), samples: s.Summary().Samples})
		}
	}
	return page, p
}

// divideOverflow returns parts that need less memory than one that has exceeded it. starts is that of its
// rawdata.OverflowError, and empty if the memory was another node's.
func (c *Cursor) divideOverflow(p part, starts rawdata.Summary) []part {
	// To defer series, the archive holds all that span the time, however short that is. No division by time would help.
	if p.step == try && !c.prefersSeries(0) && !c.isInstant(p.from, p.to) {
		p.step = readWhole
		return []part{p}
	}
	c.scale, p.estimated = 1, false
	first, last := p.bounds(starts)
	switch {
	case len(p.series) > 1:
		return p.cutSeries(len(p.series) / 2)
	case p.series == nil && (c.isInstant(p.from, p.to) || c.prefersSeries(p.to-first)):
		p.step = list
		return []part{p}
	}
	// The first instant is set apart, since halving would take long to find that it has all these series. It
	// would also take long to come back from an open end.
	middle := min(first+(p.to-first)/2, last+day)
	return c.cut(p, first.MillisecondStart(), first, first+c.unit(), first+(last-first)/2, middle)
}
