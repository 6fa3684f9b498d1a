package samplefile

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/guess"
)

// partsTopic names the doubt about further parts of the time in guess.Choice.Decides.
const partsTopic = "parts"

var (
	// hourPartNames, minuteNames and secondNames match the names of columns with one part of a time of day.
	hourPartNames = regexp.MustCompile(`(?i)^hh$`)
	minuteNames   = regexp.MustCompile(`(?i)^(mins?|minut(es?|en|os?|i)|minuut|mm|mn)$`)
	secondNames   = regexp.MustCompile(`(?i)^(secs?|second(s|es?|o)?|ss|sek(unden?)?|segundos?)$`)
	// pluralNames matches those of them that more often name a duration.
	pluralNames = regexp.MustCompile(`(?i)([^s]s|en|i)$`)
	// halfDayCell matches the cells of a column that tells morning from afternoon.
	halfDayCell = regexp.MustCompile(`(?i)^[ap]m$`)
	// separatedClock matches times of day with other separators than colons, such as 17h50, 17.50 and 17-50-00.
	separatedClock = regexp.MustCompile(`^(\d\d?)(?:[hH.-](\d\d)(?:[m.-](\d\d)s?)?|h)?( ?[AaPp][Mm])?$`)
)

// clockDigits returns the length of hhmm or hhmmss if a column has only integers, and otherwise 0.
func (k columnStats) clockDigits() int {
	switch {
	case k.integers < k.filled || k.isHours(""):
		return 0
	case k.long > 0:
		return len("150405")
	}
	return len("1504")
}

// respellClock returns a cell of a column that the user has named as the time of day, written with colons. digits is
// that of clockDigits, since spreadsheets drop leading zeros.
func respellClock(cell string, digits int) string {
	if cell != "" && len(cell) <= digits && leadingDigits(cell) == len(cell) {
		return expandClock(strings.Repeat("0", digits-len(cell)) + cell)
	}
	parts := separatedClock.FindStringSubmatch(cell)
	if parts == nil {
		return cell
	}
	return parts[1] + ":" + cmp.Or(parts[2], "00") + ":" + cmp.Or(parts[3], "00") + parts[4]
}

// joinTime returns the time of a row whose columns the user has named: a date and a time of day, or its parts.
func (c *columns) joinTime(cells []string) string {
	text, parts := strings.TrimSpace(cells[c.times[0]]), c.times[1:]
	if !c.continuesClock {
		clock := strings.TrimSpace(cells[parts[0]])
		if len(parts) == 1 && !strings.Contains(clock, ":") {
			clock = respellClock(clock, c.clockDigits)
		}
		text, parts = dayOf(text)+" "+clock, parts[1:]
	}
	for _, at := range parts {
		switch cell := strings.TrimSpace(cells[at]); {
		case cell == "" || isDigit(cell[0]):
			text += ":" + cell
		case strings.Contains(text, ":"):
			text += " " + cell
		default:
			text += ":00 " + cell
		}
	}
	return text
}

// writtenParts returns how many of hour, minute and second the cells of a column have at most, and whether they tell
// morning from afternoon.
func (k columnStats) writtenParts() (parts int, hasHalfDay bool) {
	for cell := range k.distinct {
		m, ok := parseMoment(cell)
		if !ok || m.zoned || (m.timed && !strings.Contains(cell, ":")) {
			return 3, true // such as a Unix time
		}
		if m.timed {
			parts = max(parts, 1+strings.Count(cell, ":"))
		}
		hasHalfDay = hasHalfDay || m.clock >= 13*time.Hour || strings.HasSuffix(strings.ToLower(cell), "m")
	}
	return parts, hasHalfDay
}

// withParts returns the time columns, some further ones, and then those that are named like the next parts of the time
// of day and whose cells fit them.
func (c *columns) withParts(stats []columnStats, further ...int) []int {
	times := slices.Concat(c.times, further)
	parts, hasHalfDay := 0, false
	for i, at := range times {
		written, tellsHalf := stats[at].writtenParts()
		switch {
		case i > 0 && stats[at].isSixtieths():
			written, tellsHalf = parts+1, parts == 0 && !stats[at].isBetween(1, 12)
		case i == 0 && isDateOnly(stats[at]):
			written, tellsHalf = 0, false
		}
		parts, hasHalfDay = written, hasHalfDay || tellsHalf
	}
	next := func(fits func(at int) bool) bool {
		for at := range c.names {
			isOnlyValue := len(c.values) == 1 && c.isValue(at)
			if !slices.Contains(times, at) && !isOnlyValue && fits(at) {
				times = append(times, at)
				return true
			}
		}
		return false
	}
	for _, names := range []*regexp.Regexp{hourPartNames, minuteNames, secondNames}[min(parts, 3):] {
		if !next(func(at int) bool { return names.MatchString(c.names[at]) && c.isPart(stats[at], at) }) {
			break
		}
		parts++
	}
	if parts > 0 && !hasHalfDay {
		next(func(at int) bool { return stats[at].isHalfDays() })
	}
	return times
}

// isPart reports whether a column that is named like a part of a time has such cells. Beside max, min is none.
func (c *columns) isPart(k columnStats, at int) bool {
	isMinimum := strings.EqualFold(c.names[at], "min") && columnOf(c.names, "max") >= 0
	return k.isSixtieths() && !isMinimum && (!hourPartNames.MatchString(c.names[at]) || k.isHours(""))
}

// isSixtieths reports whether all cells are integers from 0 to 59.
func (k columnStats) isSixtieths() bool {
	for cell := range k.distinct {
		if len(cell) > 2 || leadingDigits(cell) < len(cell) || atoi(cell) > 59 {
			return false
		}
	}
	return k.filled > 0
}

func (k columnStats) isHalfDays() bool {
	for cell := range k.distinct {
		if !halfDayCell.MatchString(cell) {
			return false
		}
	}
	return k.filled > 0
}

// checkClockParts stops at a column that seems to continue the time of day, unless the user has given it a role.
func (c *columns) checkClockParts(stats []columnStats, o Options, rows [][]string) error {
	times := c.withParts(stats)
	if len(times) == len(c.times) {
		return nil
	}
	at := times[len(c.times)]
	name := c.names[at]
	tags := except(o.Tags, o.advisedTags)
	isNamed := columnOf(slices.Concat(tags, except(o.Values, o.advisedValues)), name) >= 0
	isOmitted := len(o.Times) > 0 && (len(tags) > 0 || (c.hasIDs && !o.keepsSeries))
	others := slices.DeleteFunc(slices.Clone(c.tags), func(i int) bool { return i == at })
	isDuration := pluralNames.MatchString(name) && areUnique(rows, slices.Concat(c.times, others))
	if slices.Contains(o.decided, partsTopic) || isDuration || isNamed || isOmitted {
		return nil
	}
	keep := guess.NewChoice("if it is none", "time", c.namesOf(c.times)...).Deciding(partsTopic)
	if !c.hasIDs { // Naming the tags would change which events are the same.
		keep = keep.With(c.used().Choice("").Flags...)
	}
	join := c.joining("if the time includes "+quoteNames(c.namesOf(times[len(c.times):])), times)
	return doubt([]guess.Choice{join, keep},
		quote(name), " seems to be a part of the time of day that ", quoteNames(c.namesOf(c.times)), " lacks")
}

// joining returns the choice that reads the time from some columns, which then are neither tags nor values.
func (c *columns) joining(meaning string, times []int) guess.Choice {
	names := c.namesOf(times)
	join := guess.NewChoice(meaning, "time", names...)
	if c.hasIDs { // Naming the tags would change which events are the same.
		return join
	}
	used := c.used().WithoutTags(names...)
	if values := except(used.Values, names); len(values) < len(used.Values) {
		used = used.WithValues(values...)
	}
	return join.With(used.Choice("").Flags...)
}
