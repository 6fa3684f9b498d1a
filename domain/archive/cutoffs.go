package archive

import (
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// Cutoffs are the highest cut-offs of one retention policy, in a State.
type Cutoffs metric.Cutoffs

// Equal reports whether both are the same cut-offs of the same policy.
func (c Cutoffs) Equal(d Cutoffs) bool { return metric.Cutoffs(c).Equal(metric.Cutoffs(d)) }

// Map returns the cut-offs with f applied to each.
func (c Cutoffs) Map(f func(metric.Timestamp) metric.Timestamp) Cutoffs {
	c.Default, c.Rules = f(c.Default), slices.Clone(c.Rules)
	for i := range c.Rules {
		c.Rules[i].Before = f(c.Rules[i].Before)
	}
	return c
}

func (c Cutoffs) samePolicy(d Cutoffs) bool {
	return c.Epoch == d.Epoch &&
		slices.EqualFunc(c.Rules, d.Rules, func(a, b metric.CutoffRule) bool { return a.Pattern == b.Pattern })
}

// highest combines two cut-offs of the same policy.
func (c Cutoffs) highest(d Cutoffs) Cutoffs {
	c.Default, c.Rules = max(c.Default, d.Default), slices.Clone(c.Rules)
	for i := range c.Rules {
		c.Rules[i].Before = max(c.Rules[i].Before, d.Rules[i].Before)
	}
	return c
}
