package aggregate

import (
	"maps"
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// earlierMax bounds the distinct windows before a range that FillPrevious computes. The newest take priority.
const earlierMax = 32

// earlier finds each group's values in its last non-empty window before the range, for FillPrevious.
type earlier struct {
	request Request
	windows map[string]metric.Timestamp // starts of these windows, by key of the group
	starts  []metric.Timestamp          // of windows still to be computed, the newest first
	search  *Search                     // of the first of them, or nil
	values  map[string][]Value          // by key of the group
}

// needsLookback reports whether FillPrevious needs values from before the range.
func (s *Search) needsLookback() bool {
	q := &s.request.Query
	if s.request.Fill != FillPrevious || s.request.WithoutLead || q.window.IsZero() ||
		q.span.from == metric.TimestampMin {
		return false
	}
	first := q.window.Start(q.span.from)
	return len(q.groupBy) == 0 && len(s.kept) == 0 || slices.ContainsFunc(s.kept, func(g Group) bool {
		return g.Cells[0].Start > first
	})
}

// newestBefore returns the query for the newest sample of each group before the range of q.
func (q Query) newestBefore() Query {
	q = q.Earlier()
	q.detail = DetailEnds | DetailNewest
	return q
}

// newEarlier starts with the table of newestBefore.
func newEarlier(request Request, newest Table) *earlier {
	e := &earlier{request: request, windows: map[string]metric.Timestamp{}, values: map[string][]Value{}}
	e.request.Fill, e.request.Ranking, e.request.Limit = FillNone, nil, GroupsComputedMax
	for _, g := range newest.Groups {
		last := g.Cells[0].Partial.Details().Ends.Last
		e.windows[groupKey(g.Tags)] = request.Query.window.Start(last.At)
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
			query, start := e.request, e.starts[0]
			end := min(query.Query.window.End(start), query.Query.span.from) - 1
			query.Query.span = TimeRange{from: max(start, metric.TimestampMin), to: end, given: true}
			e.search = NewSearch(query)
		}
		if q, more, err = e.search.Next(); more || err != nil {
			return q, more, err
		}
		result, err := e.search.Result()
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
