package duck

import (
	"errors"
	"slices"
	"strconv"

	"github.com/raftmetrics/raftmetrics/adapters/sql/wire"
	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// search is a request for the newest samples that has narrowed a table.
type search struct {
	table   *table
	request wire.Newest
	filled  []wire.FilledGroup
}

// errUnconfirmed restarts a statement. After searchAttemptsMax attempts it runs without searches.
var errUnconfirmed = errors.New("the newest samples are not confirmed")

const searchAttemptsMax = 2

// confirmSearches reads the narrowed tables into memory, and checks that they have the samples that their searches have
// counted. If some were deleted in the meantime, older ones take their place, which the tables lack.
func (p *planner) confirmSearches() error {
	for _, s := range p.searches {
		rows := s.table.partials
		if s.table.scanned {
			if err := p.run.load(s.table); err != nil {
				return err
			}
			rows = s.table
		}
		if rows != nil && !s.isConfirmedBy(rows) {
			return errUnconfirmed
		}
	}
	return nil
}

// load reads the samples of a table into memory.
func (r *run) load(t *table) error {
	s := newScan(r, t)
	defer s.close()
	s.keptBytesMax = r.heldBytesLeft.Load()
	for len(s.mu.reads) > 0 {
		if err := s.nextPage(); err != nil {
			return err
		}
		if s.mu.bytes > s.keptBytesMax {
			return errUnconfirmed
		}
	}
	return nil
}

// isConfirmedBy reports whether a table in memory has enough samples of each filled group that is still selected.
func (s *search) isConfirmedBy(rows *table) bool {
	groups := s.request.Groups
	since, lacking := map[string]int64{}, map[string]int{}
	for _, g := range s.filled {
		if s.isSelected(g) {
			since[groupKey(g.Values)], lacking[groupKey(g.Values)] = g.Since, s.request.Samples
		}
	}
	var held []wire.Series
	if loaded := rows.held.Load(); loaded != nil {
		held = *loaded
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
			lacking[key] -= s.count(rows, series, metric.Interval{From: since[key], To: groups.Select.To})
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
func (s *search) isSelected(g wire.FilledGroup) bool {
	selected := s.table.selected
	return selected.periods.Contains(g.Since) && mayMatch(selected.tags, func(key string) (string, bool) {
		if i := slices.Index(s.request.Groups.GroupBy, key); i >= 0 {
			return g.Values[i], true
		}
		return "", false
	})
}

// count returns how many of the searched samples a series has in some times. A partial has at least its last one.
func (s *search) count(rows *table, series *wire.Series, times metric.Interval) (samples int) {
	if rows != s.table {
		last := slices.IndexFunc(rows.columns, func(c column) bool {
			return c.measure > 0 && c.name == measurePrefix+string(wire.LastTime)
		})
		if last >= 0 && slices.ContainsFunc(series.Measures[rows.columns[last].measure-1], func(at uint64) bool {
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
