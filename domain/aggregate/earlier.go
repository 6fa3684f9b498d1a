package aggregate

import (
	"maps"
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// earlierMax bounds the different windows before a range that FillPrevious computes. The newest come first.
const earlierMax = 32

// earlier finds what groups had in their last window with samples before the range, for FillPrevious.
type earlier struct {
	query   Request
	windows map[string]metric.Timestamp // starts of these windows, by key of the group
	starts  []metric.Timestamp          // of windows still to be computed, the newest first
	search  *Search                     // of the first of them, or nil
	values  map[string][]Value          // by key of the group
}

// looksBack reports whether FillPrevious needs what was before the range.
func (s *Search) looksBack() bool {
	q := &s.query.Query
	if s.query.Fill != FillPrevious || s.query.WithoutLead || q.window.IsZero() || q.span.from == metric.TimestampMin {
		return false
	}
	first := q.window.Start(q.span.from)
	return len(q.groupBy) == 0 && len(s.kept) == 0 || slices.ContainsFunc(s.kept, func(g Group) bool { return g.Cells[0].Start > first })
}

// newestBefore returns the query for the newest sample of each group before the range of q.
func (q Query) newestBefore() Query {
	q = q.Earlier()
	q.detail = DetailEnds | DetailNewest
	return q
}

// newEarlier starts with the table of newestBefore.
func newEarlier(query Request, newest Table) *earlier {
	e := &earlier{query: query, windows: map[string]metric.Timestamp{}, values: map[string][]Value{}}
	e.query.Fill, e.query.Ranking, e.query.Limit = FillNone, nil, GroupsComputedMax
	for _, g := range newest.Groups {
		last := g.Cells[0].Partial.Details().Ends.Last
		e.windows[groupKey(g.Tags)] = query.Query.window.Start(last.At)
	}
	e.starts = slices.Compact(slices.Sorted(maps.Values(e.windows)))
	slices.Reverse(e.starts)
	e.starts = e.starts[:min(len(e.starts), earlierMax)]
	return e
}

// next returns the next query, as Search.Next does.
func (e *earlier) next() (q Query, more bool, err error) {
	for {
		if e.search == nil {
			if len(e.starts) == 0 {
				return Query{}, false, nil
			}
			query, start := e.query, e.starts[0]
			end := min(query.Query.window.End(start), query.Query.span.from) - 1
			query.Query.span = TimeRange{from: max(start, metric.TimestampMin), to: end, given: true}
			e.search = NewSearch(query)
		}
		if q, more, err = e.search.Next(); more || err != nil {
			return q, more, err
		}
		result, err := e.search.Answer()
		if err != nil {
			return Query{}, false, err
		}
		for r := result.Read(); r.NextGroup(); {
			if key := groupKey(r.group.Tags); r.NextWindow() && e.windows[key] == e.starts[0] {
				e.values[key] = slices.Clone(r.Values)
			}
		}
		e.search, e.starts = nil, e.starts[1:]
	}
}
