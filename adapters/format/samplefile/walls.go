package samplefile

import (
	"fmt"
	"time"
)

// walls are clocks on the wall, one for each series, which show the times of a file. Where they show an hour twice, as they do
// when summer time ends, the times of a series before it decide which one is meant.
type walls struct {
	change   bool // whether the clocks are changed at all
	bySeries map[string]*wall
	wall     *wall // of the row that is read
}

type wall struct {
	last  time.Time // the latest time that was read
	shown time.Time // what the clock showed then
	same  int       // how many times in a row it has shown that

	// What all rows have shown.
	learnt      bool
	rows, steps int // steps are rows with another time than the one before
	hours       int // steps of about an hour
	shorter     int // steps that are shorter
	ahead       int // how many more steps go from old to new than back
}

func newWalls(zone *time.Location) walls {
	_, end := time.Time{}.In(zone).ZoneBounds()
	return walls{change: !end.IsZero(), bySeries: map[string]*wall{}, wall: &wall{}}
}

// follow chooses the clock of a series. Behind seriesHeldMax of them, all others share one.
func (w *walls) follow(key []byte) {
	if !w.change {
		return
	}
	if len(w.bySeries) >= seriesHeldMax {
		key = nil
	}
	if w.wall = w.bySeries[string(key)]; w.wall == nil {
		w.wall = &wall{}
		w.bySeries[string(key)] = w.wall
	}
}

// restart goes back to the first row. What the clocks have learnt stays.
func (w *walls) restart() {
	for _, one := range w.bySeries {
		one.last, one.shown, one.same, one.learnt = time.Time{}, time.Time{}, 0, true
	}
}

// show has the clock show another row's time.
func (w *wall) show(shown time.Time) {
	const half = 30 * time.Minute
	step := shown.Sub(w.shown)
	isFirst := w.shown.IsZero()
	if w.same++; isFirst || step != 0 && (step.Abs() >= half || !w.isHourly()) {
		w.same = 1
	}
	w.shown = shown
	if w.learnt {
		return
	}
	w.rows++
	if isFirst || step == 0 {
		return
	}
	w.steps++
	if w.ahead++; step < 0 {
		w.ahead -= 2
	}
	if step.Abs() <= half {
		w.shorter++
	} else if step.Abs() < 3*half {
		w.hours++
	}
}

// isHourly reports whether the series has one time an hour, so that the same one again is an hour later.
func (w *wall) isHourly() bool { return w.shorter*10 <= w.hours && (w.hours > 0 || w.steps == 0) }

// choose returns which of two times, the earlier one first, the clock shows.
func (w *wall) choose(earlier, later time.Time) time.Time {
	alike := 1 // rows of one time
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

// local returns when a clock on the wall showed a time.
func (t *times) local(shown time.Time, zone string) (time.Time, error) {
	t.unzoned = true
	var could []time.Time
	for _, near := range []time.Duration{-24 * time.Hour, 24 * time.Hour} {
		_, offset := shown.Add(near).In(t.zone).Zone()
		at := shown.Add(-time.Duration(offset) * time.Second)
		name, is := at.In(t.zone).Zone()
		if is == offset && (zone == "" || zone == name) && (len(could) == 0 || !could[0].Equal(at)) {
			could = append(could, at)
		}
	}
	switch {
	case len(could) == 0 && zone != "":
		return shown, fmt.Errorf("an offset such as +01:00, or --time-zone with a place whose clocks show %s then, such as Europe/Rome", zone)
	case len(could) == 0:
		return shown, fmt.Errorf("a time that clocks in %s have shown; if the file's did not change for summer, use --time-zone with their offset, such as +01:00", t.zone)
	}
	t.wall.show(shown)
	at := could[0]
	if len(could) == 2 { // summer time is the first of them
		at = t.wall.choose(could[0], could[1])
	}
	t.wall.last = at
	return at, nil
}
