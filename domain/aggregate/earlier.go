package aggregate

import (
	"fmt"
	"maps"
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// EarlierWindowsMax bounds the distinct windows before a range that FillPrevious computes. The newest take priority.
// Last needs none.
const EarlierWindowsMax = 1000

// readEarlier finds each group's values in its last non-empty window before the range, for FillPrevious.
func (c *computation) readEarlier() error {
	awaited := c.awaitedGroups()
	if len(awaited) == 0 {
		return nil
	}
	q := c.request.Query.OfGroups(awaited).Earlier()
	q.detail = DetailEnds | DetailNewest
	newest, err := c.read(q)
	if err != nil {
		return err
	}
	c.before = map[string][]Value{}
	byWindow := map[metric.Timestamp][][]string{}
	for _, g := range inOrderOf(awaited, newest.Groups) {
		last := g.Cells[0].Partial.Details().Ends.Last
		values := make([]Value, len(c.request.Aggregations))
		for i, f := range c.request.Aggregations {
			values[i] = Value{Aggregation: f, Null: true}
			if f == Last {
				values[i] = Value{Aggregation: f, Number: last.Value}
			}
		}
		c.before[groupKey(g.Tags)] = values
		start := c.request.Query.window.Start(last.At)
		byWindow[start] = append(byWindow[start], g.Tags)
	}
	return c.computeEarlier(byWindow)
}

// computeEarlier computes the aggregations that need all samples of such a window. byWindow has the tags of the groups,
// by the start of theirs.
func (c *computation) computeEarlier(byWindow map[metric.Timestamp][][]string) error {
	all := c.request.Aggregations
	wanted := slices.DeleteFunc(slices.Clone(all), func(f Aggregation) bool { return !f.repeats() || f == Last })
	if len(wanted) == 0 {
		return nil
	}
	omitted := 0
	for i, start := range slices.Backward(slices.Sorted(maps.Keys(byWindow))) {
		if len(byWindow)-i > EarlierWindowsMax {
			omitted += len(byWindow[start])
			continue
		}
		q := c.request.Query.OfGroups(byWindow[start])
		q.span = calendar.Between(max(start, metric.TimestampMin), min(q.window.End(start), q.span.From())-1)
		result, err := Compute(Request{Query: q, Aggregations: wanted}, c)
		if err != nil {
			return err
		}
		c.samplesRead += result.SamplesRead
		for r := result.Read(); r.NextGroup(); {
			if key := groupKey(r.group.Tags); r.NextWindow() && !q.omits(key) {
				for _, v := range r.Values {
					c.before[key][slices.Index(all, v.Aggregation)] = v
				}
			}
		}
	}
	if omitted > 0 {
		c.warn(fmt.Sprintf("fill=previous looks up at most %d different windows before the "+
			"range, so the %d groups with the oldest ones begin with null; select fewer groups, use wider windows, or "+
			"request only last", EarlierWindowsMax, omitted))
	}
	return nil
}

// awaitedGroups returns the tags of the groups for which FillPrevious needs values from before the range.
func (c *computation) awaitedGroups() (groups [][]string) {
	req, q := &c.request, &c.request.Query
	if req.Fill != FillPrevious || req.WithoutLead || q.window.IsZero() || req.beginsWithSamples() ||
		!slices.ContainsFunc(req.Aggregations, Aggregation.repeats) {
		return nil
	}
	if len(q.groupBy) == 0 && len(c.kept) == 0 {
		return [][]string{nil}
	}
	first := q.window.Start(q.span.From())
	for _, g := range c.kept {
		if len(g.Cells) == 0 || g.Cells[0].Start > first {
			groups = append(groups, g.Tags)
		}
	}
	return groups
}

// IsSettledBy reports whether the table of the later part of q's range makes the earlier part needless: q looks for the
// newest samples of some groups, and the table has them all.
func (q Query) IsSettledBy(later Table) bool {
	if !q.OnlyNewest() || q.listed == nil {
		return false
	}
	found := 0
	for _, g := range later.Groups {
		if !q.omits(groupKey(g.Tags)) {
			found++
		}
	}
	return found == len(q.listed)
}
