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
	// placeNames matches the names of time-of-day columns that also suit places and people.
	placeNames = regexp.MustCompile(`(?i)^(from|von|start)$`)
)

// isMostlyClock reports whether most cells of a column are times of day, and none shows that they are durations.
func (k columnStats) isMostlyClock() bool {
	for cell := range k.distinct {
		if durations.MatchString(cell) && !isTimeOfDay(cell) {
			return false
		}
	}
	return 2*k.clocks > k.filled
}

// isTimeOfDay is isClock for a column that is known to have times of day, in which loose forms are no labels.
func isTimeOfDay(cell string) bool {
	m, ok := parseMoment(cell)
	return ok && m.parts == 0
}

// warnOfMidnight names a column that seems to have the times of day that the dates lack.
func (c *columns) warnOfMidnight(stats []columnStats, o Options, rows [][]string) {
	if len(o.Times) > 0 || len(c.times) > 1 || !isDateOnly(stats[c.times[0]]) ||
		slices.ContainsFunc(c.values, func(v valueColumn) bool { return v.clock != "" }) {
		return
	}
	for i, k := range stats {
		if i != c.times[0] && k.suggestsClock(c.names[i]) {
			c.warnings = append(c.warnings, midnightDoubt(c.names[c.times[0]], c.names[i], unreadCell(rows, i)))
			return
		}
	}
}

// midnightDoubt describes a column that is not read as the time of day. unread is "" if all its cells could be.
func midnightDoubt(dates, clocks, unread string) guess.Doubt {
	problem := "all rows are at midnight, because " + quote(clocks) + " is not read as the time of day"
	keep := guess.NewChoice("if the rows have no time of day", "time", dates)
	keep.IsCurrent = true
	if unread == "" {
		join := guess.NewChoice("if "+quote(clocks)+" is the time of day", "time", dates, clocks)
		return doubt([]guess.Choice{join, keep}, problem)
	}
	return doubt([]guess.Choice{keep}, problem, ". If cells such as ", quote(unread), " are times of day, write them "+
		"like 17:50, and delete the samples of this file with rm before you import it again")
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
	}
	clocks := k.clocks
	if clocks > 0 { // Alone, loose forms are labels: scores, or shifts.
		clocks += k.looseClocks
	}
	return !k.isClock() && 2*clocks > k.filled && !otherClocks.MatchString(name)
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

// checkClockTag detects an earlier import that has stored the time of day as a tag. Releases did that with every file
// that lacks leading zeros, so such a file is probably stored already, and stops.
func (c *columns) checkClockTag(stats []columnStats, o Options) error {
	if len(c.times) < 2 {
		return nil
	}
	name := c.names[c.times[1]]
	if keys, _ := c.storedTags(o); !slices.Contains(keys, name) {
		return nil
	}
	d := doubt(nil, "an earlier import has stored ", quote(name), " as a tag, with its rows at midnight, so rows that "+
		"this file repeats count twice. Delete the samples of all such files with rm, and then import them again")
	for cell := range stats[c.times[1]].distinct {
		if len(o.Times) == 0 && unpadded.MatchString(cell) {
			return stop(
				d.Problem,
				guess.NewChoice("only if no row of this file is stored", "time", c.namesOf(c.times)...),
			)
		}
	}
	c.warnings = append(c.warnings, d)
	return nil
}
