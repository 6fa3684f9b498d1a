package samplefile

import (
	"regexp"
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/guess"
)

var (
	// durations matches cells that are too large for a time of day, such as 25:30, or the 59.8 beside 1:02.5.
	durations = regexp.MustCompile(`^((2[4-9]|[3-9]\d|\d{3,}):[0-5]?\d([:.,]\d+)*|(2[5-9]|[3-9]\d)([.,]\d+)?)$`)
	// unpadded matches minutes or seconds without their leading zero.
	unpadded = regexp.MustCompile(`:\d(\D|$)`)
	// likelyClockNames matches further names that suggest a time of day. They suffice for a warning, but not for a guess.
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

// checkMidnight warns of a column that seems to have the times of day that the dates lack. It stops if that column
// would be a new tag of a stored metric, as when a log has gained a bad row: its other rows would count twice.
func (c *columns) checkMidnight(stats []columnStats, o Options, rows [][]string) error {
	if len(o.Times) > 0 || len(c.times) > 1 || !isDateOnly(stats[c.times[0]]) ||
		slices.ContainsFunc(c.values, func(v valueColumn) bool { return v.clock != "" }) {
		return nil
	}
	for i, k := range stats {
		name := c.names[i]
		if i == c.times[0] || !k.suggestsClock(name) {
			continue
		}
		unread := unreadCell(rows, i)
		if keys, isStored := c.storedTags(o); isStored && !slices.Contains(keys, name) && c.isTag(i) &&
			unread != "" && 2*k.clocks > k.filled {
			return stop(invalid("%s has the cell %s, so all rows would be at midnight, and those that are stored "+
				"with their time of day would count twice; expected a time such as 17:50", quote(name), quote(unread)),
				guess.NewChoice("only if no row of this file is stored, and the rows have no time of day",
					"time", c.names[c.times[0]]))
		}
		c.warnings = append(c.warnings, c.midnightDoubt(name, unread))
		break
	}
	return nil
}

// midnightDoubt describes a column that is not read as the time of day. unread is "" if all its cells could be.
func (c *columns) midnightDoubt(name, unread string) guess.Doubt {
	problem := "all rows are at midnight, because " + quote(name) + " is not read as the time of day"
	dates := c.names[c.times[0]]
	keep := guess.NewChoice("if the rows have no time of day", "time", dates)
	keep.IsCurrent = true
	if unread != "" {
		return doubt([]guess.Choice{keep}, problem, ". If cells such as ", quote(unread), " are times of day, write "+
			"them like 17:50, and delete the samples of this file with rm before you import it again")
	}
	join := guess.NewChoice("if "+quote(name)+" is the time of day", "time", dates, name)
	if !c.hasIDs { // Naming the tags would change which events are the same.
		join = join.With(c.used().WithoutTags(name).Choice("").Flags...)
	}
	return doubt([]guess.Choice{join, keep}, problem)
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

// unreadCell returns the first cell of a column that is no time of day, or "".
func unreadCell(rows [][]string, at int) string {
	for _, cells := range rows {
		if cell := joinCells(cells, []int{at}); !isGap(cell) && !isTimeOfDay(cell) {
			return cell
		}
	}
	return ""
}

// checkEarlierMidnight detects an earlier import that has stored the time of day as a tag or a metric. Releases did
// that with every file that lacks leading zeros, so such a file is probably stored already, and stops.
func (c *columns) checkEarlierMidnight(stats []columnStats, o Options) error {
	if len(c.times) < 2 {
		return nil
	}
	name, role := c.names[c.times[1]], "tag"
	keys, isStored := c.storedTags(o)
	if !isStored {
		return nil
	}
	if !slices.Contains(keys, name) {
		if _, isMetric := o.TagsOf(name); !isMetric {
			return nil
		}
		role = "metric"
	}
	d := doubt(nil, "an earlier import has stored ", quote(name), " as a ", role, ", with its rows at midnight, so "+
		"rows that this file repeats count twice. Delete the samples of all such files with rm, and then import them "+
		"again")
	for cell := range stats[c.times[1]].distinct {
		if len(o.Times) == 0 && role == "tag" && unpadded.MatchString(cell) {
			return stop(
				d.Problem,
				guess.NewChoice("only if no row of this file is stored", "time", c.namesOf(c.times)...),
			)
		}
	}
	c.warnings = append(c.warnings, d)
	return nil
}
