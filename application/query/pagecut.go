package query

import (
	"slices"
	"sort"

	"github.com/raftmetrics/raftmetrics/application/query/cursor"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// cutPage returns the first limit finite samples of found, which begins at the time from, after the first skip ones.
// What comes first is decided by time, and at one time by series key.
func cutPage(found []rawdata.Series, from metric.Timestamp, skip, limit int) (page inbound.Page) {
	cursor.SortByKey(found)
	page.Omitted = rawdata.CountMarked(found)
	stored := slices.Clone(found)
	for i := range found {
		found[i].Columns = finite(found[i].Columns)
	}
	c := pageCut{begin: int64(from), skip: skip, end: int64(metric.TimestampMax) + 1}
	if end, atEnd, more := placeOf(found, skip+limit); more {
		c.end, c.atEnd = end, atEnd
		page.More, page.Next, page.Skip = true, metric.Timestamp(end), atEnd
	}
	for i := range found {
		skip := c.skip
		columns := c.of(found[i].Columns)
		if len(columns) == 0 {
			continue
		}
		if stored[i].Len() > found[i].Len() {
			columns = withIDs(stored[i].Columns, skip-c.skip, rawdata.LenOf(columns))
		}
		page.Series = append(page.Series, rawdata.Series{Series: found[i].Series, Columns: columns})
	}
	return page
}

// placeOf returns the time of the sample that has so many before it, and how many of these are at the same time. exists
// is false if there are no more.
func placeOf(found []rawdata.Series, before int) (at int64, same int, exists bool) {
	first, last, samples := int64(metric.TimestampMax), int64(metric.TimestampMin), 0
	for i := range found {
		for k := range found[i].Columns {
			c := &found[i].Columns[k]
			first, last, samples = min(first, c.At(0)), max(last, c.At(c.Len()-1)), samples+c.Len()
		}
	}
	if samples <= before {
		return 0, 0, false
	}
	at = first + int64(sort.Search(int(last-first), func(i int) bool {
		return countBefore(found, first+int64(i)+1) > before
	}))
	return at, before - countBefore(found, at), true
}

// countBefore returns the number of samples before a time.
func countBefore(found []rawdata.Series, at int64) (samples int) {
	for i := range found {
		for k := range found[i].Columns {
			samples += found[i].Columns[k].From(0, at)
		}
	}
	return samples
}

// pageCut cuts a page out of series, one after the other.
type pageCut struct {
	begin, end int64
	skip       int // samples at begin still to be skipped
	atEnd      int // samples at end still to be taken
}

// of returns what the page has of the next series' columns.
func (p *pageCut) of(columns []rawdata.Column) (cut []rawdata.Column) {
	for i := range columns {
		c := &columns[i]
		lo := min(p.skip, c.From(0, p.begin+1))
		hi := c.From(0, p.end)
		more := min(p.atEnd, c.From(hi, p.end+1)-hi)
		p.skip, p.atEnd = p.skip-lo, p.atEnd-more
		hi += more
		if lo < hi {
			cut = append(cut, c.Slice(lo, hi))
		}
	}
	return cut
}

// withIDs returns count finite values of columns, after the first skip ones, each with its event ID.
func withIDs(columns []rawdata.Column, skip, count int) []rawdata.Column {
	var kept rawdata.Run
	passed := 0
	for _, c := range columns {
		for i, value := range c.Values() {
			if passed >= skip && passed < skip+count && (metric.IsFinite(value) || metric.IsEventIDPart(value)) {
				kept.Times, kept.Values = append(kept.Times, c.At(i)), append(kept.Values, value)
			}
			if metric.IsFinite(value) {
				passed++
			}
		}
	}
	return []rawdata.Column{rawdata.NewColumn(kept.Times, kept.Values)}
}

// finite returns columns without the values that are not finite, and without empty columns. It changes none of them.
func finite(columns []rawdata.Column) []rawdata.Column {
	other := func(value float64) bool { return !metric.IsFinite(value) }
	if !slices.ContainsFunc(columns, func(c rawdata.Column) bool {
		return c.Len() == 0 || slices.ContainsFunc(c.Values(), other)
	}) {
		return columns
	}
	var kept []rawdata.Column
	for i := range columns {
		var times []int64
		var values []float64
		for k, value := range columns[i].Values() {
			if metric.IsFinite(value) {
				times, values = append(times, columns[i].At(k)), append(values, value)
			}
		}
		if len(values) > 0 {
			kept = append(kept, rawdata.NewColumn(times, values))
		}
	}
	return kept
}
