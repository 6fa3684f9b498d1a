package samplefile

import (
	"regexp"
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/guess"
)

var (
	// durations matches cells that are too large for a time of day, such as 25:30, or the 59.8 beside 1:02.5.
	durations = regexp.MustCompile(`^((2[4-9]|[3-9]\d|\d{3,}):[0-5]?\d([:.,]\d+)*|(2[5-9]|[3-9]\d)([.,]\d+)?)$`)
	// likelyClockNames matches further names that suggest a time of day. They suffice for a stop, but not for a guess.
	likelyClockNames = regexp.MustCompile(
		`(?i)^((utc|gmt|gps|rtc|log|sample|clock)[ _.-]?time|time[ _.-]?(utc|gmt|local|stamp|of[ _-]?day)|clock|utc|` +
			`hh:?mm(:?ss)?|hour([ _-]?(ending|of[ _-]?day))?|stunde|uur|horário|horario|orario|czas|saat|时间|時間|時刻)` +
			`( ?[(\[].*[)\]])?$`,
	)
	// clockWords matches names that may be qualified clocks, such as Time EST, but also quantities, such as Screen Time.
	clockWords = regexp.MustCompile(`(?i)time|zeit|tijd|(^|[^\pL])(h?ora|heure|tid|aika)([^\pL]|$)`)
	// clockSpellings matches times of day with any separator or none, such as 08h10 and 0810, and hours such as 5 pm.
	clockSpellings = regexp.MustCompile(
		`(?i)^(([01]?\d|2[0-4])(\D{0,3}[0-5]\d){1,2}([.,]\d+)?\D{0,4}|1?\d ?[ap]\.?m\.?)$`,
	)
	// placeNames matches the names of time-of-day columns that also suit places and people.
	placeNames = regexp.MustCompile(`(?i)^(from|von|start)$`)
)

// isMostlyClock reports whether most cells of a column are times of day, and the others may be typos. Durations are
// none, and neither are words such as DNF.
func (k columnStats) isMostlyClock() bool {
	for cell := range k.distinct {
		if durations.MatchString(cell) && !isTimeOfDay(cell) {
			return false
		}
	}
	return k.words == 0 && 2*k.clocks > k.filled
}

// isTimeOfDay is isClock for a column that is known to have times of day, in which loose forms are no labels.
func isTimeOfDay(cell string) bool {
	m, ok := parseMoment(cell)
	return ok && m.parts == 0
}

// checkMidnight stops at a column that seems to have the times of day that the dates lack.
func (c *columns) checkMidnight(stats []columnStats, o Options, rows [][]string) error {
	if len(o.Times) > 0 || len(c.times) > 1 || !isDateOnly(stats[c.times[0]]) ||
		slices.ContainsFunc(c.values, func(v valueColumn) bool { return v.clock != "" }) {
		return nil
	}
	for i, k := range stats {
		name, dates := c.names[i], c.names[c.times[0]]
		if i == c.times[0] || (!k.suggestsClock(name) && !c.numbersHours(stats, i, o, rows)) {
			continue
		}
		problem := "all rows would be at midnight, because " + quote(name) + " is not read as the time of day"
		keep := guess.NewChoice("if the rows have no time of day", "time", dates)
		if keys, isStored := c.storedTags(o); isStored && !slices.Contains(keys, name) && c.isTag(i) {
			keep.Meaning = "only if no row of this file is stored, and the rows have no time of day"
		}
		if unread := unreadCell(rows, i, k.clockDigits()); unread != "" && !k.isHours(name) {
			return doubt([]guess.Choice{keep}, problem, ". If cells such as ", quote(unread),
				" are times of day, write them like 17:50")
		}
		return doubt([]guess.Choice{c.joining("if "+quote(name)+" is the time of day", c.withParts(stats, i)), keep},
			problem)
	}
	return nil
}

// suggestsClock reports whether the name or the cells of a column suggest times of day.
func (k columnStats) suggestsClock(name string) bool {
	switch {
	case k.filled == 0, k.isTimed() && !k.isNumeric(): // checkTimeColumn compares other dates
		return false
	case placeNames.MatchString(name):
		return 2*k.words < k.filled
	case clockNames.MatchString(name) || likelyClockNames.MatchString(name):
		return true
	case k.isClock() || otherClocks.MatchString(name):
		return false
	case clockWords.MatchString(name) && k.isSpelledLikeClock():
		return true
	}
	return k.clocks > 0 && 2*(k.clocks+k.looseClocks) > k.filled // Alone, loose forms are scores or shifts.
}

// isSpelledLikeClock reports whether nearly all different cells could be times of day. Of other numbers, 40 % cannot.
func (k columnStats) isSpelledLikeClock() bool {
	spelled := 0
	for cell := range k.distinct {
		if clockSpellings.MatchString(cell) || isTimeOfDay(cell) {
			spelled++
		}
	}
	return 10*spelled >= 9*len(k.distinct)
}

// unreadCell returns the first cell of a column that is no time of day even if the user names the column, or "".
func unreadCell(rows [][]string, at, digits int) string {
	for _, cells := range rows {
		if cell := joinCells(cells, []int{at}); !isGap(cell) && !isTimeOfDay(respellClock(cell, digits)) {
			return cell
		}
	}
	return ""
}

// checkEarlierMidnight stops if an earlier import has stored a part of the time as a tag or a metric, as releases did
// with the spellings that they could not read. The rows of this file may then be stored at other times.
func (c *columns) checkEarlierMidnight(o Options) error {
	keys, isStored := c.storedTags(o)
	if !isStored || o.Adds {
		return nil
	}
	for _, name := range c.namesOf(c.times[1:]) {
		role := "tag"
		if !slices.Contains(keys, name) {
			if _, isMetric := o.TagsOf(name); !isMetric {
				continue
			}
			role = "metric"
		}
		return doubt([]guess.Choice{guess.NewChoice("only if no row of this file is stored with "+quote(name)+" as a "+
			role+" (otherwise delete that import first)", "add", "true")},
			"an earlier import has stored ", quote(name), " as a ", role, " instead of a part of the time, so rows ",
			"that this file repeats would count twice. Delete the samples of all such files with rm, and then import ",
			"them again")
	}
	return nil
}
