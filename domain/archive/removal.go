package archive

import (
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// Removal spans the times of one reopened day at which events of a metric were deleted by ID. It explains why the
// shards lack them. It hides nothing in the former version, because a tombstone cannot spare the other events.
type Removal struct {
	Metric string           `json:"metric"`
	From   metric.Timestamp `json:"from"`
	To     metric.Timestamp `json:"to"`
}

// HasRemoval reports whether an event of a former version may have been deleted by its ID.
func (s State) HasRemoval(name string, at metric.Timestamp) bool {
	return slices.ContainsFunc(s.Removals, func(r Removal) bool { return r.Metric == name && r.From <= at && at <= r.To })
}

// withRemovals adds those that concern former versions. Each metric and day keeps one, which bounds their number.
func (s State) withRemovals(list []Removal) (_ State, changed bool) {
	before := s.Removals
	s.Removals = slices.Clone(before)
	for _, r := range list {
		i := slices.IndexFunc(s.Removals, func(o Removal) bool {
			return o.Metric == r.Metric && DayOf(o.From) == DayOf(r.From)
		})
		if i >= 0 {
			s.Removals[i].From = min(s.Removals[i].From, r.From)
			s.Removals[i].To = max(s.Removals[i].To, r.To)
		} else if s.hasFormer(DayOf(r.From)) {
			s.Removals = append(s.Removals, r)
		}
	}
	return s, !slices.Equal(s.Removals, before)
}

// neededRemovals omits those whose days have been written again.
func (s State) neededRemovals() (needed []Removal) {
	for _, r := range s.Removals {
		if s.hasFormer(DayOf(r.From)) {
			needed = append(needed, r)
		}
	}
	return needed
}

func (s State) hasFormer(day Day) bool {
	return slices.ContainsFunc(s.Former, func(v Version) bool { return v.Day == day })
}
