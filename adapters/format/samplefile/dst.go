package samplefile

import (
	"fmt"
	"time"
)

// dstResolver tracks the wall-clock times of each series in a file. When an hour repeats at the end of daylight saving
// time, the preceding times of the series determine which instant is meant.
type dstResolver struct {
	hasTransitions bool // whether the zone has transitions at all
	bySeries       map[string]*wallClock
	current        *wallClock // of the current row
	row            cellAt     // its time, in the first pass
	repeatedHour   string     // see Options
}

type wallClock struct {
	last     time.Time // the last instant read
	wallTime time.Time // its wall-clock time
	same     int       // consecutive rows with that wall-clock time
	repeated repeatedHour

	// Statistics over all rows.
	observed    bool
	rows, steps int // steps are rows whose time differs from the previous row
	hours       int // steps of about an hour
	shorter     int // steps that are shorter
	ahead       int // forward steps minus backward steps
}

func newDSTResolver(zone *time.Location) dstResolver {
	_, end := time.Time{}.In(zone).ZoneBounds()
	return dstResolver{hasTransitions: !end.IsZero(), bySeries: map[string]*wallClock{}, current: &wallClock{}}
}

// selectSeries selects the clock of a series. Beyond seriesCachedMax series, all share one.
func (w *dstResolver) selectSeries(key []byte) {
	if !w.hasTransitions {
		return
	}
	if len(w.bySeries) >= seriesCachedMax {
		key = nil
	}
	w.current = w.bySeries[string(key)]
	if w.current == nil {
		w.current = &wallClock{}
		w.bySeries[string(key)] = w.current
	}
}

// restart rewinds to the first row and keeps the statistics.
func (w *dstResolver) restart() {
	for _, one := range w.bySeries {
		one.last, one.wallTime, one.same, one.observed = time.Time{}, time.Time{}, 0, true
		one.repeated.seen = nil
	}
}

// advance records the wall-clock time of the next row.
func (w *wallClock) advance(wallTime time.Time) {
	const half = 30 * time.Minute
	step := wallTime.Sub(w.wallTime)
	isFirst := w.wallTime.IsZero()
	w.same++
	if isFirst || step != 0 && (step.Abs() >= half || !w.isHourly()) {
		w.same = 1
	}
	w.wallTime = wallTime
	if w.observed {
		return
	}
	w.rows++
	if isFirst || step == 0 {
		return
	}
	w.steps++
	w.ahead++
	if step < 0 {
		w.ahead -= 2
	}
	if step.Abs() <= half {
		w.shorter++
	} else if step.Abs() < 3*half {
		w.hours++
	}
}

// isHourly reports whether the series has one sample per hour, so that a repeated time is an hour later.
func (w *wallClock) isHourly() bool { return w.shorter*10 <= w.hours && (w.hours > 0 || w.steps == 0) }

// choose returns which of two instants the current wall-clock time denotes.
func (w *wallClock) choose(earlier, later time.Time) time.Time {
	alike := 1 // rows per timestamp
	if w.steps > 0 {
		alike = w.rows / (w.steps + 1)
	}
	again := w.isHourly() && w.same > alike
	if w.ahead < 0 {
		if again || later.After(w.last) && earlier.Sub(w.last) < time.Hour {
			return earlier
		}
		return later
	}
	if again || earlier.Before(w.last) && w.last.Sub(later) < time.Hour {
		return later
	}
	return earlier
}

// local converts a wall-clock time to an instant.
func (t *timeParser) local(wallTime time.Time, zone string) (time.Time, error) {
	t.unzoned = true
	var candidates []time.Time
	for _, near := range []time.Duration{-24 * time.Hour, 24 * time.Hour} {
		_, offset := wallTime.Add(near).In(t.zone).Zone()
		at := wallTime.Add(-time.Duration(offset) * time.Second)
		name, is := at.In(t.zone).Zone()
		if is == offset && (zone == "" || zone == name) && (len(candidates) == 0 || !candidates[0].Equal(at)) {
			candidates = append(candidates, at)
		}
	}
	switch {
	case len(candidates) == 0 && zone != "":
		return wallTime,
			fmt.Errorf(
				"an offset such as +01:00, or --time-zone with a place whose clocks show %s then, such as Europe/Rome",
				zone,
			)
	case len(candidates) == 0:
		return wallTime,
			fmt.Errorf(
				"a time that clocks in %s have shown; if the file's did not change for summer, "+
					"use --time-zone with their offset, such as +01:00", t.zone,
			)
	}
	isTwice := len(candidates) == 2 // daylight saving time comes first
	isRepeat := isTwice && t.current.repeated.see(wallTime)
	if !t.current.observed {
		t.current.repeated.observe(t.row, wallTime.Sub(t.current.wallTime), isTwice, isRepeat)
	}
	t.current.advance(wallTime)
	at := candidates[0]
	switch {
	case !isTwice:
	case t.repeatedHour == hourSecond, t.repeatedHour == hourBoth && isRepeat:
		at = candidates[1]
	case t.repeatedHour == "", t.repeatedHour == hourOrder:
		at = t.current.choose(candidates[0], candidates[1])
	}
	t.current.last = at
	return at, nil
}
