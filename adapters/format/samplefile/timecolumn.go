package samplefile

import (
	"cmp"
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
// many series, or for one day's orders.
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
	change := guess.NewChoice("if "+quote(other)+" is the time", "time", other)
	hardlyVaries := (len(own) == 1 && others > 1) || 4*len(own) <= others
	collides := c.hasIDs || !areUnique(rows, slices.Concat(c.times, c.tags))
	switch {
	case hardlyVaries && (collides || !isNamed):
		choices := []guess.Choice{keep, change}
		if c.hasIDs && !isNamed {
			slices.Reverse(choices)
		}
		return doubt(choices, "the time column ", quote(name), " hardly varies, but ", quote(other), " does")
	case c.hasIDs && !isNamed:
		return doubt([]guess.Choice{keep, change}, "both ", quote(name), " and ", quote(other), " may be the time")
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

// findGaplessTimes lists the other columns that have a time in as many rows as the chosen one, or more.
func (c *columns) findGaplessTimes(stats []columnStats) {
	for _, i := range c.timeCandidates(stats) {
		if !slices.Contains(c.times, i) && !c.isValue(i) && stats[i].timed >= stats[c.times[0]].timed {
			c.gaplessTimes = append(c.gaplessTimes, i)
		}
	}
	most := 0
	for _, i := range c.gaplessTimes {
		most = max(most, stats[i].timed)
	}
	c.gaplessTimes = slices.DeleteFunc(c.gaplessTimes, func(i int) bool { return stats[i].timed < most })
}

// otherTimesOf offers the columns without gaps that have a time in a row that lacks its own.
func (c *columns) otherTimesOf(cells []string) (choices []guess.Choice) {
	for _, i := range c.gaplessTimes {
		if isTime(joinCells(cells, []int{i})) && len(choices) < choicesMax {
			choice := guess.NewChoice("if "+quote(c.names[i])+" is the time", "time", c.names[i])
			choices = append(choices, choice.Deciding(guess.OtherTime))
		}
	}
	return choices
}

// checkUntimed stops at a row with values that lacks its time, if another column has one. It is no total then.
// Below the first row, the stop waits for the end of the table, since only the last rows can be skipped.
func (t *table) checkUntimed(cells []string, line int) error {
	choices := t.otherTimesOf(cells)
	if len(choices) == 0 || !t.hasValue(cells) || (len(t.options.Times) > 0 && t.begun) {
		return nil
	}
	if !t.begun {
		return stop(t.noTimeError(line), choices...)
	}
	skip := guess.NewChoice("to skip the last rows, which have no "+quote(t.times.name),
		"time", t.namesOf(t.columns.times)...)
	t.lastGap = cmp.Or(t.lastGap, stop(t.noTimeError(line), append(choices, skip)...))
	return nil
}

// untimedError is the error for a row without a time between those with data.
func (t *table) untimedError() error {
	r := t.untimed
	if joinCells(r.cells, t.columns.times[:1]) == t.times.name {
		return secondTableError(r.line, "each table in a file of its own")
	}
	if choices := t.otherTimesOf(r.cells); len(choices) > 0 {
		return stop(t.noTimeError(r.line), choices...)
	}
	return t.offerSkipping(r.cells, t.noTimeError(r.line))
}

func (t *table) noTimeError(line int) error {
	return invalid("line %d has no time; expected one in %s", line, quote(t.times.name))
}
