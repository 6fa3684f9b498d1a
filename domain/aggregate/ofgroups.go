package aggregate

import (
	"maps"
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// OfGroups returns q for only the groups with these values of its GroupBy keys, of which there is at least one. Its
// matchers exclude most other series, so that their samples are not read.
func (q Query) OfGroups(groups [][]string) Query {
	var matchers []metric.Matcher
	for i, key := range q.groupBy {
		values := map[string]bool{}
		for _, tags := range groups {
			values[tags[i]] = true
		}
		matchers = appendAnyOf(matchers, key, values)
	}
	q = q.narrowedBy(matchers)
	return q.listing(groups)
}

// listing returns q with a table that omits all other groups.
func (q Query) listing(groups [][]string) Query {
	q.listed = make(map[string][]string, len(groups))
	for _, tags := range groups {
		q.listed[groupKey(tags)] = tags
	}
	return q
}

// ListedGroups returns the groups of OfGroups for other nodes, in no particular order. It returns none if they are too
// many to send.
func (q Query) ListedGroups() [][]string {
	if len(q.groupBy) == 0 || len(q.listed) > metric.ShortValuesMax {
		return nil
	}
	return slices.Collect(maps.Values(q.listed))
}

// omits reports whether the table has no group with this key.
func (q *Query) omits(key string) bool {
	_, isListed := q.listed[key]
	return q.listed != nil && !isListed
}

// appendAnyOf appends a matcher for the values of a tag, unless a series may lack it or they are too many.
func appendAnyOf(matchers []metric.Matcher, key string, values map[string]bool) []metric.Matcher {
	if values[""] || len(values) > metric.ShortValuesMax {
		return matchers
	}
	return append(matchers, metric.Matcher{Key: key, Op: metric.MatchAnyOf, Values: slices.Sorted(maps.Keys(values))})
}

// narrowedBy returns q with further matchers, or without them if they exceed a limit.
func (q Query) narrowedBy(matchers []metric.Matcher) Query {
	further, err := metric.NewSelection(matchers)
	if err != nil {
		return q
	}
	if narrow, err := q.matchers.And(further); err == nil {
		q.matchers = narrow
	}
	return q
}
