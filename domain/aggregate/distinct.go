package aggregate

import (
	"maps"
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

const distinctAdvice = "count_distinct takes one for each counted value in a window"

// distinctQuery returns the query that groups by the counted tags as well.
func (req *Request) distinctQuery(span calendar.TimeRange) Query {
	q := req.Query.withDetail(0).Within(span)
	q.groupBy, q.listed = slices.Concat(q.groupBy, req.Of), nil
	return q
}

// followsFromDistinct reports whether the table of samplesQuery can be merged from that of distinctQuery.
func (req *Request) followsFromDistinct() bool {
	return req.Has(CountDistinct) && DetailOf(req.Aggregations) == 0 && req.Query.listed == nil
}

// readSamplesAndDistinct is readSamples and readDistinct in one round, unless its table is too large.
func (c *computation) readSamplesAndDistinct() error {
	span, bytes := c.request.Query.span, c.bytes
	c.composed = newComposition()
	t, err := c.read(c.request.distinctQuery(span))
	if err == nil {
		err = c.takeDistinct(t)
	}
	if err == nil {
		err = c.keepMerged(t)
	}
	if !c.exceedsLimit(err) {
		return err
	}
	c.composed, c.bytes = newComposition(), bytes
	if err := c.readSamples(); err != nil {
		return err
	}
	return c.advise(c.readDistinctHalves(span, err), distinctAdvice)
}

// keepMerged keeps the request's groups, which it merges from those of the counted values.
func (c *computation) keepMerged(t Table) error {
	q := c.request.samplesQuery()
	keys := len(q.groupBy)
	var merged []Group
	partials := map[metric.Timestamp]Partial{} // of one group, whose values are adjacent in the table
	for i, g := range t.Groups {
		for j := range g.Cells {
			partial := partials[g.Cells[j].Start]
			partial.Merge(g.Cells[j].Partial)
			partials[g.Cells[j].Start] = partial
		}
		if i+1 < len(t.Groups) && slices.Equal(t.Groups[i+1].Tags[:keys], g.Tags[:keys]) {
			continue
		}
		cells := make([]Cell, 0, len(partials))
		for _, start := range slices.Sorted(maps.Keys(partials)) {
			cells = append(cells, Cell{Start: start, Partial: partials[start]})
		}
		if err := c.hold(q.tableBytes(1, len(cells))); err != nil {
			return err
		}
		merged = append(merged, Group{Tags: slices.Clone(g.Tags[:keys]), Cells: cells})
		partials = map[metric.Timestamp]Partial{}
	}
	c.kept = merged
	c.extent.addWindows(t)
	return nil
}

// readDistinct groups by the counted tags as well, and counts those groups.
func (c *computation) readDistinct(span calendar.TimeRange) error {
	t, err := c.read(c.request.distinctQuery(span))
	if c.exceedsLimit(err) {
		return c.readDistinctHalves(span, err)
	}
	if err != nil {
		return err
	}
	return c.takeDistinct(t)
}

// readDistinctHalves is readDistinct for a range with too many cells, since windows are independent. For a single
// window it returns errLimit.
func (c *computation) readDistinctHalves(span calendar.TimeRange, errLimit error) error {
	middle, canHalve := c.middleOf(span)
	if !canHalve {
		return errLimit
	}
	if err := c.readDistinct(calendar.Between(span.From(), middle-1)); err != nil {
		return err
	}
	return c.readDistinct(calendar.Between(middle, span.To()))
}

func (c *computation) takeDistinct(t Table) error {
	keys := len(c.request.Query.groupBy)
	counts := map[metric.Timestamp]uint64{} // of one group, whose values are adjacent in the table
	for i, g := range t.Groups {
		if slices.ContainsFunc(g.Tags[keys:], func(value string) bool { return value != "" }) {
			for j := range g.Cells {
				counts[g.Cells[j].Start]++
			}
		}
		if i+1 < len(t.Groups) && slices.Equal(t.Groups[i+1].Tags[:keys], g.Tags[:keys]) {
			continue
		}
		found := make([]tally, 0, len(counts))
		for _, start := range slices.Sorted(maps.Keys(counts)) {
			found = append(found, tally{start: start, distinct: counts[start]})
		}
		if err := c.addTallies(g.Tags[:keys], found); err != nil {
			return err
		}
		counts = map[metric.Timestamp]uint64{}
	}
	return nil
}

// middleOf returns the start of the window that divides the windows with samples in a range, if there are several.
func (c *computation) middleOf(span calendar.TimeRange) (middle metric.Timestamp, exists bool) {
	w, sampled := c.request.Query.window, c.extent.windows
	if w.IsZero() || sampled.IsEmpty() {
		return 0, false
	}
	first, last := w.Start(max(span.From(), sampled.First())), w.Start(min(span.To(), sampled.Last()))
	return w.End(w.Start(first + (last-first)/2)), first < last
}
