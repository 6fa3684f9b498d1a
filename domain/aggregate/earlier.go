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

// earlier finds each group's values in its last non-empty window before the range, for FillPrevious.
type earlier struct {
	request Request                         // for the aggregations that need all samples of such a window
	places  []int                           // of those among the result's aggregations
	groups  map[metric.Timestamp][][]string // the tags of the groups, by the start of that window
	starts  []metric.Timestamp              // of windows still to be computed, the newest first
	search  *Search                         // of the first of them, or nil
	values  map[string][]Value              // by key of the group
	omitted int                             // groups whose windows are over the limit
}

// awaitedGroups returns the tags of the groups for which FillPrevious needs values from before the range.
func (s *Search) awaitedGroups() (groups [][]string) {
	req, q := &s.request, &s.request.Query
	if req.Fill != FillPrevious || req.WithoutLead || q.window.IsZero() || req.beginsWithSamples() ||
		!slices.ContainsFunc(req.Aggregations, Aggregation.repeats) {
		return nil
	}
	if len(q.groupBy) == 0 && len(s.kept) == 0 {
		return [][]string{nil}
	}
	first := q.window.Start(q.span.From())
	for _, g := range s.kept {
		if len(g.Cells) == 0 || g.Cells[0].Start > first {
			groups = append(groups, g.Tags)
		}
	}
	return groups
}

// newestBefore returns the query for the newest sample of some groups before the range of q.
func (q Query) newestBefore(groups [][]string) Query {
	q = q.OfGroups(groups).Earlier()
	q.detail = DetailEnds | DetailNewest
	return q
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

// newEarlier starts with the table of newestBefore for the awaited groups.
func newEarlier(request Request, awaited [][]string, newest Table) *earlier {
	e := &earlier{groups: map[metric.Timestamp][][]string{}, values: map[string][]Value{}}
	e.request = Request{Query: request.Query}
	for i, f := range request.Aggregations {
		if f.repeats() && f != Last {
			e.request.Aggregations, e.places = append(e.request.Aggregations, f), append(e.places, i)
		}
	}
	for _, g := range inOrderOf(awaited, newest.Groups) {
		last := g.Cells[0].Partial.Details().Ends.Last
		values := make([]Value, len(request.Aggregations))
		for i, f := range request.Aggregations {
			values[i] = Value{Aggregation: f, Null: true}
			if f == Last {
				values[i] = Value{Aggregation: f, Number: last.Value}
			}
		}
		e.values[groupKey(g.Tags)] = values
		if start := request.Query.window.Start(last.At); len(e.places) > 0 {
			e.groups[start] = append(e.groups[start], g.Tags)
		}
	}
	e.starts = slices.Sorted(maps.Keys(e.groups))
	slices.Reverse(e.starts)
	computed := min(len(e.starts), EarlierWindowsMax)
	for _, start := range e.starts[computed:] {
		e.omitted += len(e.groups[start])
	}
	e.starts = e.starts[:computed]
	return e
}

// next returns the next query, as Search.Next does.
func (e *earlier) next() (q Query, more bool, err error) {
	for ; len(e.starts) > 0; e.search, e.starts = nil, e.starts[1:] {
		start := e.starts[0]
		if e.search == nil {
			request := e.request
			request.Query = request.Query.OfGroups(e.groups[start])
			end := min(request.Query.window.End(start), request.Query.span.From()) - 1
			request.Query.span = calendar.Between(max(start, metric.TimestampMin), end)
			e.search = NewSearch(request)
		}
		if q, more, err = e.search.Next(); more || err != nil {
			return q, more, err
		}
		result, err := e.search.Result()
		if err != nil {
			return Query{}, false, err
		}
		for r := result.Read(); r.NextGroup(); {
			if key := groupKey(r.group.Tags); r.NextWindow() && !result.Query.omits(key) {
				for i, place := range e.places {
					e.values[key][place] = r.Values[i]
				}
			}
		}
	}
	return Query{}, false, nil
}

// warnings says what the values lack.
func (e *earlier) warnings() []string {
	if e.omitted == 0 {
		return nil
	}
	return []string{fmt.Sprintf("fill=previous looks up at most %d different windows before the range, so the %d "+
		"groups with the oldest ones begin with null; select fewer groups, use wider windows, or request only last",
		EarlierWindowsMax, e.omitted)}
}
