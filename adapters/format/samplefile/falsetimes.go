package samplefile

import (
	"regexp"
	"slices"
	"strconv"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/guess"
)

// averageNames matches names of columns with averages, which are never the times of their rows.
var averageNames = regexp.MustCompile(`(?i)(^|[^\pL])(avg|average|mean|median)`)

// clockCourse summarizes the times of day in a column, in the order of the rows.
type clockCourse struct {
	last, latest time.Duration
	rises, falls int
}

func (c *clockCourse) add(clock time.Duration) {
	switch {
	case clock > c.last:
		c.rises++
	case clock < c.last:
		c.falls++
	}
	c.last = clock
	c.latest = max(c.latest, clock)
}

// isWithinFirstHour reports whether the times of day of a column never reach 01:00, and are not all midnight.
func (k columnStats) isWithinFirstHour() bool {
	return k.course.latest > 0 && k.course.latest < time.Hour
}

// mayBeDuration reports whether a column that could be the time of day of some dates seems to hold durations instead.
// The beginning of a log does not: it has many rows a day, whose times rise.
func (c *columns) mayBeDuration(stats []columnStats, at, dates int) bool {
	const risesPerFallMin = 10
	k, name := stats[at], c.names[at]
	if clockNames.MatchString(name) || likelyClockNames.MatchString(name) {
		return false
	}
	isLog := k.course.rises >= risesPerFallMin*(k.course.falls+1) && k.course.rises >= 2*len(stats[dates].distinct)
	return averageNames.MatchString(name) || (k.isWithinFirstHour() && !isLog)
}

// doubtfulClockOf returns the column that would be the time of day of some dates unless it holds durations, or -1.
func (c *columns) doubtfulClockOf(stats []columnStats, dates int) int {
	if clocks := c.clocksOf(stats, dates); len(clocks) > 0 && c.mayBeDuration(stats, clocks[0], dates) {
		return clocks[0]
	}
	return -1
}

// checkDoubtfulClock stops at a column that may hold durations or times of day. A revised row with another duration
// would get another time, and count twice.
func (c *columns) checkDoubtfulClock(stats []columnStats, o Options) error {
	dates := c.times[0]
	if len(o.Times) > 0 || !isDateOnly(stats[dates]) {
		return nil
	}
	at := c.doubtfulClockOf(stats, dates)
	if at < 0 {
		return nil
	}
	name := quote(c.names[at])
	keep := guess.NewChoice("if "+name+" is a duration", "time", c.namesOf(c.times)...)
	if _, isStored := c.storedTags(o); isStored {
		keep.Meaning += " (first delete any earlier import that took it for the time of day)"
	}
	join := guess.NewChoice("if "+name+" is the time of day", "time", c.namesOf([]int{dates, at})...)
	return doubt([]guess.Choice{keep, join}, name, " may be a duration or the time of day")
}

var (
	// hourWords matches names that mention an hour, such as Delivery Hour and OPR_HR. Hours are a quantity.
	hourWords = regexp.MustCompile(
		`(?i:(^|[^\pL])(hour|hr|hora|heure|ora|uur)|stunde)([^\pL]|$)|\p{Ll}Hour([^s]|$)|^Hour\p{Lu}`,
	)
	// perHour matches names of rates.
	perHour = regexp.MustCompile(`(?i)(per|pro|par|por|/)[ _]?(h|stunde)`)
)

// numbersHours reports whether a column seems to number the hours of the rows' dates, although hourNames lacks its
// name. It must tell rows apart, and either be named after an hour or count through a whole day.
func (c *columns) numbersHours(stats []columnStats, at int, o Options, rows [][]string) bool {
	k, name := stats[at], c.names[at]
	given := slices.Concat(except(o.Tags, o.advisedTags), except(o.Values, o.advisedValues))
	isOnlyValue := len(c.values) == 1 && c.isValue(at)
	if !k.isHours(name) || len(k.distinct) < 2 || isOnlyValue || columnOf(given, name) >= 0 {
		return false
	}
	otherTags := slices.DeleteFunc(slices.Clone(c.tags), func(i int) bool { return i == at })
	if areUnique(rows, slices.Concat(c.times, otherTags)) {
		return false
	}
	if hourWords.MatchString(name) && !perHour.MatchString(name) {
		return true
	}
	keys, _ := c.storedTags(o)
	identifies := k.isID(name) || numberNames.MatchString(name) || identifierNames.MatchString(name) ||
		locationNames.MatchString(name) || rowNumbers.MatchString(name)
	return !identifies && !slices.Contains(keys, name) && hasWholeDay(rows, c.times[0], at)
}

// hasWholeDay reports whether some date has each hour from 1 to 24, or from 0 to 23, equally often and no other.
func hasWholeDay(rows [][]string, dates, hours int) bool {
	const hoursPerDay = 24
	counts := map[string][hoursPerDay + 2]int{} // isHours allows 0 to 25
	for _, cells := range rows {
		date, hour := joinCells(cells, []int{dates}), joinCells(cells, []int{hours})
		day := counts[date]
		if number, err := strconv.Atoi(hour); err == nil && number >= 0 && number < len(day) {
			day[number]++
			counts[date] = day
		}
	}
	for _, day := range counts {
		first := 1
		if day[0] > 0 {
			first = 0
		}
		whole, later := day[first:first+hoursPerDay], day[first+hoursPerDay:]
		if slices.Min(whole) > 0 && slices.Min(whole) == slices.Max(whole) && slices.Max(later) == 0 {
			return true
		}
	}
	return false
}
