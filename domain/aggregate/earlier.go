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

// awaitedGroups returns the keys of the groups for which FillPrevious needs values from before the range.
func (s *Search) awaitedGroups() (keys []string) {
	q := &s.request.Query
	if s.request.Fill != FillPrevious || s.request.WithoutLead || q.window.IsZero() ||
		q.span.From() == metric.TimestampMin {
		return nil
	}
	if len(q.groupBy) == 0 && len(s.kept) == 0 {
		return []string{groupKey(nil)}
	}
	first := q.window.Start(q.span.From())
	for _, g := range s.kept {
		if g.Cells[0].Start > first {
			keys = append(keys, groupKey(g.Tags))
		}
	}
	return keys
}

// newestBefore returns the query for the newest sample of each group before the range of q.
func (q Query) newestBefore(awaited []string) Query {
	q = q.Earlier()
	q.detail, q.awaited = DetailEnds|DetailNewest, awaited
	return q
}

// IsSettledBy reports whether the table of the later part of q's range makes the earlier part needless: q looks for the
// newest samples of some groups, and the table has them all.
func (q Query) IsSettledBy(later Table) bool {
	if len(q.awaited) == 0 {
		return false
	}
	found := make(map[string]bool, len(later.Groups))
	for _, g := range later.Groups {
		found[groupKey(g.Tags)] = true
	}
	return !slices.ContainsFunc(q.awaited, func(key string) bool { return !found[key] })
}

// newEarlier starts with the table of newestBefore.
func newEarlier(request Request, newest Table) *earlier {
	e := &earlier{request: request, windows: map[string]metric.Timestamp{}, values: map[string][]Value{}}
	e.request.Fill, e.request.Ranking, e.request.Limit = FillNone, nil, 0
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
			end := min(query.Query.window.End(start), query.Query.span.From()) - 1
			query.Query.span = TimeRange{times: metric.Between(max(start, metric.TimestampMin), end), given: true}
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
