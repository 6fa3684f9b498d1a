package pushdown

import (
	"slices"
	"strconv"

	"github.com/raftmetrics/raftmetrics/adapters/sql/wire"
	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// Search is a request for the newest samples that has narrowed a table.
type Search struct {
	Table   *Table
	request wire.Newest
	filled  []wire.FilledGroup
}

// IsConfirmedBy reports whether the rows that were read have enough samples of each filled group that is still
// selected. They are samples, unless they are the result of partials.
func (s *Search) IsConfirmedBy(held []wire.Series, partials *Partials) bool {
	groups := s.request.Groups
	since, lacking := map[string]int64{}, map[string]int{}
	for _, g := range s.filled {
		if s.isSelected(g) {
			since[groupKey(g.Values)], lacking[groupKey(g.Values)] = g.Since, s.request.Samples
		}
	}
	values := make([]string, len(groups.GroupBy))
	for i := range held {
		series := &held[i]
		if !mayMatch(groups.Select.Tags, func(key string) (string, bool) {
			value, _ := series.Tag(key)
			return value, true
		}) {
			continue
		}
		for k, key := range groups.GroupBy {
			values[k], _ = series.Tag(key)
		}
		if key := groupKey(values); lacking[key] > 0 {
			lacking[key] -= s.count(partials, series, metric.Interval{From: since[key], To: groups.Select.To})
		}
	}
	for _, samples := range lacking {
		if samples > 0 {
			return false
		}
	}
	return true
}

// isSelected reports whether the table still selects a group. A join may have narrowed it after the search.
func (s *Search) isSelected(g wire.FilledGroup) bool {
	selected := s.Table.Selected
	return selected.periods.Contains(g.Since) && mayMatch(selected.tags, func(key string) (string, bool) {
		if i := slices.Index(s.request.Groups.GroupBy, key); i >= 0 {
			return g.Values[i], true
		}
		return "", false
	})
}

// count returns how many of the searched samples a series has in some times. A partial has at least its last one.
func (s *Search) count(partials *Partials, series *wire.Series, times metric.Interval) (samples int) {
	if partials != nil {
		last := slices.Index(partials.Request.Measures, wire.LastTime)
		if last >= 0 && slices.ContainsFunc(series.Measures[last], func(at uint64) bool {
			return times.Contains(int64(at))
		}) {
			return 1
		}
		return 0
	}
	var where aggregate.Where
	if groups := s.request.Groups; groups.Comparison != 0 {
		where, _ = aggregate.NewWhere(groups.Comparison, groups.Constant) // the search has accepted it
	}
	for _, c := range series.Columns {
		for i, value := range c.Values() {
			if times.Contains(c.At(i)) && where.Passes(value) {
				samples++
			}
		}
	}
	return samples
}

// mayMatch reports whether the known tags of a series have values that matchers list.
func mayMatch(matchers []wire.Match, valueOf func(key string) (value string, known bool)) bool {
	return !slices.ContainsFunc(matchers, func(m wire.Match) bool {
		value, known := valueOf(m.Key)
		return known && m.Pattern == "" && !slices.Contains(m.Values, value)
	})
}

func groupKey(values []string) string {
	var key []byte
	for _, value := range values {
		key = strconv.AppendQuote(key, value)
	}
	return string(key)
}
