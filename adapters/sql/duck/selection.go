package duck

import (
	"cmp"
	"reflect"
	"slices"

	"github.com/raftmetrics/raftmetrics/adapters/sql/wire"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// period is a range of microseconds that includes both ends.
type period struct{ from, to int64 }

var always = period{from: int64(metric.TimestampMin), to: int64(metric.TimestampMax)}

// selection is a set of a metric's samples. The zero value is empty.
type selection struct {
	periods []period // ascending and disjoint
	tags    []wire.Match
}

var everything = selection{periods: []period{always}}

// Each period costs a query, so a union includes its short gaps, and more if it has too many periods.
const (
	periodsMax = 16
	gapMin     = minute
)

// during selects at least the samples of some periods.
func during(periods ...period) (s selection) {
	slices.SortFunc(periods, func(p, q period) int { return cmp.Compare(p.from, q.from) })
	for gap := int64(gapMin); ; gap *= 2 {
		s.periods = nil
		for _, p := range periods {
			if last := len(s.periods) - 1; last >= 0 && p.from-s.periods[last].to <= gap {
				s.periods[last].to = max(s.periods[last].to, p.to)
			} else if p.from <= p.to {
				s.periods = append(s.periods, p)
			}
		}
		if len(s.periods) <= periodsMax {
			return s
		}
	}
}

// and selects at least the samples that are in both selections. Its times are exact.
func (s selection) and(other selection) selection {
	both := selection{tags: slices.Clone(s.tags)}
	for _, p := range s.periods {
		for _, q := range other.periods {
			if from, to := max(p.from, q.from), min(p.to, q.to); from <= to {
				both.periods = append(both.periods, period{from, to})
			}
		}
	}
	for _, m := range other.tags {
		known := slices.ContainsFunc(both.tags, func(o wire.Match) bool { return reflect.DeepEqual(m, o) })
		if !known && len(both.tags) < metric.MatchersMax-metric.PartMatchersMax {
			both.tags = append(both.tags, m)
		}
	}
	return both
}

// or selects at least the samples that are in either selection.
func (s selection) or(other selection) selection {
	switch {
	case len(s.periods) == 0:
		return other
	case len(other.periods) == 0:
		return s
	}
	either := during(slices.Concat(s.periods, other.periods)...)
	for _, m := range s.tags {
		i := slices.IndexFunc(other.tags, func(o wire.Match) bool { return o.Key == m.Key && o.Pattern == m.Pattern })
		if i >= 0 && len(m.Values)+len(other.tags[i].Values) <= matchedValuesMax {
			m.Values = slices.Compact(slices.Concat(m.Values, other.tags[i].Values))
			either.tags = append(either.tags, m)
		}
	}
	return either
}

// lacks reports whether any part of p is not selected.
func (s selection) lacks(p period) bool {
	return !slices.ContainsFunc(s.periods, func(q period) bool { return q.from <= p.from && p.to <= q.to })
}

// lacksLowerBound also holds for a bound that comes from shifting the beginning of all time.
func (s selection) lacksLowerBound() bool {
	return len(s.periods) > 0 && s.periods[0].from < always.from/2
}

// reads returns what to request of a metric.
func (s selection) reads(name string) (reads []wire.Select) {
	for _, p := range s.periods {
		reads = append(reads, wire.Select{Metric: name, From: p.from, To: p.to, Tags: s.tags})
	}
	return reads
}
