package archive

import (
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// Cutoffs are the highest cut-offs of one retention policy, in a State.
type Cutoffs struct {
	metric.Cutoffs
	// Since, if set, is the first day to which they apply: earlier ones were reopened and written again. It needs
	// format level 5.
	Since *Day
}

// First returns the first day to which the cut-offs apply.
func (c Cutoffs) First() Day {
	if c.Since == nil {
		return DayMin
	}
	return *c.Since
}

// Reaches reports whether the cut-offs may hide samples of a day.
func (c Cutoffs) Reaches(day Day) bool { return c.First() <= day && day.Start() < c.Newest() }

// Hides reports whether a metric's samples at a time have expired.
func (c Cutoffs) Hides(name metric.Metric, at metric.Timestamp) bool {
	return c.First().Start() <= at && at < c.Of(name)
}

// Equal reports whether both are the same cut-offs of the same policy.
func (c Cutoffs) Equal(d Cutoffs) bool { return c.First() == d.First() && c.Cutoffs.Equal(d.Cutoffs) }

// Map returns the cut-offs with f applied to each.
func (c Cutoffs) Map(f func(metric.Timestamp) metric.Timestamp) Cutoffs {
	c.Default, c.Rules = f(c.Default), slices.Clone(c.Rules)
	for i := range c.Rules {
		c.Rules[i].Before = f(c.Rules[i].Before)
	}
	return c
}

// until returns the cut-offs limited to the days before end.
func (c Cutoffs) until(end Day) Cutoffs {
	return c.Map(func(before metric.Timestamp) metric.Timestamp { return min(before, end.Start()) })
}

// sameScope reports whether both have the same policy and first day.
func (c Cutoffs) sameScope(d Cutoffs) bool {
	return c.Epoch == d.Epoch && c.First() == d.First() &&
		slices.EqualFunc(c.Rules, d.Rules, func(a, b metric.CutoffRule) bool { return a.Pattern == b.Pattern })
}

// highest combines two cut-offs of the same scope.
func (c Cutoffs) highest(d Cutoffs) Cutoffs {
	c.Default, c.Rules = max(c.Default, d.Default), slices.Clone(c.Rules)
	for i := range c.Rules {
		c.Rules[i].Before = max(c.Rules[i].Before, d.Rules[i].Before)
	}
	return c
}

// withCutoffs returns a copy of a list that also hides what c does.
func withCutoffs(list []Cutoffs, c Cutoffs) []Cutoffs {
	list = slices.Clone(list)
	i := slices.IndexFunc(list, c.sameScope)
	if i < 0 {
		return append(list, c)
	}
	list[i] = c.highest(list[i])
	return list
}

// cutoffsWithin returns the parts of cut-offs from first until before end.
func cutoffsWithin(list []Cutoffs, first, end Day) (parts []Cutoffs) {
	for _, c := range list {
		c.Since = new(max(first, c.First()))
		if c = c.until(end); c.Reaches(c.First()) {
			parts = withCutoffs(parts, c)
		}
	}
	return parts
}
