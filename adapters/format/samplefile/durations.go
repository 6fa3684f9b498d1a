package samplefile

import (
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/guess"
)

var (
	// stopwatchDuration matches h:mm:ss and m:ss.f. A plain 1:30 is none, since it may be hours or minutes.
	stopwatchDuration = regexp.MustCompile(`^(-?)(?:(\d+):([0-5]\d):([0-5]\d(?:[.,]\d+)?)|(\d+):([0-5]\d[.,]\d+))$`)
	// unitDuration matches durations with units, such as 9.6ms and 1h 30min.
	unitDuration = regexp.MustCompile(`^-?(\d+(\.\d+)? ?(h|m|min|s|sec|ms|us|µs|μs|ns) ?)+$`)
	// goSpelling turns those into what time.ParseDuration reads.
	goSpelling = strings.NewReplacer(" ", "", "min", "m", "sec", "s", ",", ".")
	// durationNames matches names of columns that evidently hold durations.
	durationNames = regexp.MustCompile(`(?i)^dur$|duration|dauer|elapsed|uptime|laufzeit`)
	// endNames matches names of columns with the time of day at which something ended.
	endNames = regexp.MustCompile(`(?i)^(ende?|stop|finish|to|bis)(\b|_|time)`)
)

// parseDuration returns the seconds of a duration.
func parseDuration(cell string) (seconds float64, ok bool) {
	switch parts := stopwatchDuration.FindStringSubmatch(cell); {
	case parts != nil:
		cell = parts[1] + "0" + parts[2] + "h" + parts[3] + parts[5] + "m" + parts[4] + parts[6] + "s"
	case cell != "0" && !unitDuration.MatchString(cell):
		return 0, false
	}
	duration, err := time.ParseDuration(goSpelling.Replace(cell))
	return float64(duration) / float64(time.Second), err == nil // Seconds would round twice.
}

func isDuration(cell string) bool {
	_, ok := parseDuration(strings.TrimSpace(cell))
	return ok
}

// read returns the value of a cell that has one.
func (v valueColumn) read(cell string, line int) (float64, error) {
	if !v.isDuration {
		return v.numberParser.read(cell, line)
	}
	seconds, ok := parseDuration(cell)
	if !ok {
		return 0, v.reject(cell, line, "a duration with hours, minutes and seconds, such as 0:01:30, or with units, "+
			"such as 1m30s or 9.6ms")
	}
	return seconds, nil
}

// withDurationsAsValues returns the options in which Values also has the columns of Durations.
func (o Options) withDurationsAsValues() Options {
	o.Values = slices.Concat(ColumnsExcept(o.Values, o.Durations), o.Durations)
	return o
}

// hasOnlyDurations reports whether a column has durations, and no other values.
func (k columnStats) hasOnlyDurations() bool {
	found := false
	for cell := range k.distinct {
		if !hasNoValue(cell) && !isDuration(cell) {
			return false
		}
		found = found || (!hasNoValue(cell) && cell != "0")
	}
	return found
}

// durationChoice returns the choice that adds some columns of durations to the values.
func (c *columns) durationChoice(o Options, at ...int) guess.Choice {
	names := c.namesOf(at)
	meaning := "to store the durations in " + quoteNames(names) + " as seconds"
	if c.isStoredAsValue(o, at) {
		meaning += " (if the stored samples have another unit, use another --metric)"
	}
	durationColumns := slices.Concat(o.Durations, names)
	numberColumns := ColumnsExcept(c.namesOf(c.valueIndexes()), durationColumns)
	return c.namingValues(meaning, slices.Concat(numberColumns, durationColumns)).With(
		guess.Flag{Name: "value", Values: numberColumns}, guess.Flag{Name: "duration", Values: durationColumns})
}

// isStoredAsValue reports whether one of some columns has the values of a metric that exists.
func (c *columns) isStoredAsValue(o Options, at []int) bool {
	return slices.ContainsFunc(c.values, func(v valueColumn) bool {
		if o.TagsOf == nil || v.metric == "" || !slices.Contains(at, v.at) {
			return false
		}
		_, isStored := o.TagsOf(v.metric)
		return isStored
	})
}

// durationChoices offers each column of durations as the only value of a table without numbers.
func (c *columns) durationChoices(stats []columnStats, o Options) (choices []guess.Choice) {
	for i, k := range stats {
		name := c.names[i]
		isNamed := columnOf(slices.Concat(o.Times, o.Tags), name) >= 0 || clockNames.MatchString(name) ||
			endNames.MatchString(name)
		if k.hasOnlyDurations() && !isNamed && !unnamed.MatchString(name) && len(choices) < choicesMax {
			choices = append(choices, c.durationChoice(o, i))
		}
	}
	return choices
}

// isSkippedDuration reports whether the durations of a column without a role are evidently no times of day.
func (k columnStats) isSkippedDuration(name string) bool {
	return k.hasOnlyDurations() && !k.isNumeric() &&
		(!k.isClock() || k.isWithinFirstHour() || durationNames.MatchString(name))
}

// checkDurationValues stops at value columns whose durations are no numbers. They become seconds only by a flag, since
// a file in which all of them happen to have one unit is read in that unit.
func (c *columns) checkDurationValues(stats []columnStats, o Options) error {
	var unread []int
	for _, v := range c.values {
		if !v.mayBeDuration {
			continue
		}
		for cell := range stats[v.at].distinct {
			if !hasNoValue(cell) && !isNumber(cell) {
				unread = append(unread, v.at)
				break
			}
		}
	}
	if len(unread) == 0 {
		return nil
	}
	return doubt([]guess.Choice{c.durationChoice(o, unread...)},
		"the cells of ", quoteNames(c.namesOf(unread)), " are durations instead of numbers")
}
