package samplefile

import (
	"strconv"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/guess"
)

// The values of Options.RepeatedHour, which say what a local time means that clocks show twice.
const (
	hourBoth   = "both" // the first row of a series with that time has the earlier instant, and later rows the other
	hourFirst  = "first"
	hourSecond = "second"
	hourOrder  = "order" // as without a value, but the earlier instant in a series' direction if the order does not tell
)

// RepeatedHours has the values of Options.RepeatedHour. Without one, the order of the rows decides.
var RepeatedHours = []string{hourBoth, hourFirst, hourSecond, hourOrder}

// cellAt is a cell and its line.
type cellAt struct {
	text string
	line int
}

// repeatedHour is what the rows of one series show about the hours that repeat.
type repeatedHour struct {
	first       cellAt // the first time in such an hour
	seen        map[time.Time]bool
	repeats     int  // rows with one of these times that an earlier row has
	ahead, back int  // steps between two of these times
	isInside    bool // whether the previous row has such a time
}

// observe inspects a row in the first pass. step is the time since the previous one.
func (h *repeatedHour) observe(row cellAt, step time.Duration, isInside, isRepeat bool) {
	isWithin := isInside && h.isInside && step.Abs() < time.Hour
	switch {
	case isWithin && step > 0:
		h.ahead++
	case isWithin && step < 0:
		h.back++
	}
	if isInside && h.first.line == 0 {
		h.first = row
	}
	h.isInside = isInside
	if isRepeat {
		h.repeats++
	}
}

// see reports whether the series has had a time of a repeated hour before, in this pass.
func (h *repeatedHour) see(wallTime time.Time) (isRepeat bool) {
	if h.seen == nil {
		h.seen = map[time.Time]bool{}
	}
	isRepeat = h.seen[wallTime]
	h.seen[wallTime] = true
	return isRepeat
}

// isUndecided reports whether the order of a series leaves open which instants its times in a repeated hour are. It
// decides if the rows are in order and the clock steps back, or if an hourly series has that hour twice.
func (w *wallClock) isUndecided() bool {
	against := (w.steps - max(w.ahead, -w.ahead)) / 2
	isShuffled := against > 2 && 4*against > w.steps
	stepsBack := w.repeated.back > 0
	if w.ahead < 0 {
		stepsBack = w.repeated.ahead > 0
	}
	isTold := stepsBack || (w.isHourly() && w.repeated.repeats > 0)
	return w.repeated.first.line > 0 && (isShuffled || !isTold)
}

// checkRepeatedHour stops at times that clocks have shown twice, if the order of the rows does not decide them.
func (t *table) checkRepeatedHour() error {
	var first cellAt
	for _, w := range t.times.bySeries {
		if t.options.RepeatedHour != "" || !w.isUndecided() {
			continue
		}
		if first.line == 0 || w.repeated.first.line < first.line {
			first = w.repeated.first
		}
	}
	if first.line == 0 {
		return nil
	}
	return doubt([]guess.Choice{
		guess.NewChoice("if a time is the earlier one in its first row, and then the later one",
			"repeated-hour", hourBoth),
		guess.NewChoice("if all are before the clocks change", "repeated-hour", hourFirst),
		guess.NewChoice("if all are after it", "repeated-hour", hourSecond),
		guess.NewChoice("to follow the order of the rows as far as it tells, as for a growing log",
			"repeated-hour", hourOrder),
	}, "line ", strconv.Itoa(first.line), ": clocks in ", t.times.zone.String(), " have shown ", quote(first.text),
		" twice, and the order of the rows does not tell which is meant")
}
