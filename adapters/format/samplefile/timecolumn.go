package samplefile

import (
	"slices"
	"strings"

	"github.com/raftmetrics/raftmetrics/domain/guess"
)

// timeCandidates returns the columns with times, without those that evidently identify or describe something.
func (c *columns) timeCandidates(stats []columnStats) (at []int) {
	for i, k := range stats {
		name := c.names[i]
		isNamed := numberNames.MatchString(name) || countNames.MatchString(name) || remarks.MatchString(name) ||
			(partyNames.MatchString(name) && k.isNumeric())
		if k.isTimed() && (!isNamed || timeWords.MatchString(name)) {
			at = append(at, i)
		}
	}
	return at
}

// checkTimeColumn compares an inferred time column with the others. One that hardly varies is right for a snapshot of
// many series, or for one day's orders. It stops only events, whose time is part of their identity.
func (c *columns) checkTimeColumn(stats []columnStats, o Options, rows [][]string) error {
	if len(o.Times) > 0 {
		return nil
	}
	rival := -1
	for _, i := range c.timeCandidates(stats) {
		isRival := !slices.Contains(c.times, i) && !c.isValue(i) && !c.isTag(i) && !c.agreesWith(i, rows)
		if isRival && (rival < 0 || len(stats[i].distinct) > len(stats[rival].distinct)) {
			rival = i
		}
	}
	if rival < 0 {
		return nil
	}
	own := map[string]bool{}
	for _, cells := range rows {
		own[joinCells(cells, c.times)] = true
	}
	name, other, others := c.names[c.times[0]], c.names[rival], len(stats[rival].distinct)
	isNamed := slices.ContainsFunc(timeNames, func(known string) bool { return strings.EqualFold(known, name) })
	keep := guess.NewChoice("if "+quote(name)+" is the time", "time", c.namesOf(c.times)...)
	keep.IsCurrent = true
	change := guess.NewChoice("if "+quote(other)+" is the time", "time", other)
	hardlyVaries := (len(own) == 1 && others > 1) || 4*len(own) <= others
	collides := c.hasIDs || !areUnique(rows, slices.Concat(c.times, c.tags))
	switch {
	case hardlyVaries && (collides || !isNamed):
		d := doubt([]guess.Choice{keep, change},
			"the time column ", quote(name), " hardly varies, but ", quote(other), " does")
		if c.hasIDs && !isNamed {
			d.Choices = []guess.Choice{change, keep}
			return &guess.DoubtError{Doubt: d}
		}
		c.warnings = append(c.warnings, d)
	case c.hasIDs && !isNamed:
		c.warnings = append(c.warnings, doubt([]guess.Choice{keep, change},
			"the times are those of ", quote(name), ", but ", quote(other), " has others"))
	}
	return nil
}

// agreesWith reports whether the cells of a column are the inferred times, perhaps with more or fewer digits.
func (c *columns) agreesWith(at int, rows [][]string) bool {
	return !slices.ContainsFunc(rows, func(cells []string) bool {
		own, other := joinCells(cells, c.times), joinCells(cells, []int{at})
		return !strings.HasPrefix(own, other) && !strings.HasPrefix(other, own)
	})
}
