package aggregate

import (
	"cmp"
	"slices"
	"sort"

	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// Timeline is the mergeable integral over time of a group's series, by window. Each series is a sequence of segments,
// in each of which a quantity is constant: the speed between two samples with DetailRates, and the value with
// DetailHolds.
//
// A segment changes at most three cells, however long it is: those of its first and last window get their parts, and
// the windows in between get a change of the Level. A reader carries the level from window to window.
type Timeline struct {
	Cells []TimeCell // in a Table, ascending by Start
	// Heads and Tails may count, depending on where the range begins and ends, which only the merged table shows.
	Heads []Head
	Tails []Tail
	// Samples reaches from the first to the last sample. With DetailRates it includes the lead and the next sample of
	// each series, and omits delta series.
	Samples metric.Interval
	Series  uint64      // with DetailRates: the number of series, without delta series
	Held    Compensated // with DetailHolds: the part of the cells' time that lies after series' last samples

	period  period                   // of a closed rate: the part of the range by which it is divided
	certain period                   // of a closed rate: windows that reach beyond it are partial
	recent  int                      // index of the last cell looked up
	byStart map[metric.Timestamp]int // index by start; nil while cells are ascending
}

// period is the time from start to end, which is exclusive.
type period struct{ start, end metric.Timestamp }

// rangeEnd returns where the time of the range ends. An instant has no duration, so the range from 11:00 to 12:00 has an
// hour. So does the one to 11:59:59.999999, which is how the end of a period is given.
func (q *Query) rangeEnd() metric.Timestamp {
	to := q.span.To()
	if to == to.MillisecondEnd() {
		return to + 1
	}
	return to
}

// TimeCell is the part of a Timeline in one window.
type TimeCell struct {
	Start metric.Timestamp // metric.TimestampMin without windows
	// Area is the sum of quantity × microseconds, and Micros that of the time, of the segments that begin or end in the
	// window and pass the query's condition.
	Area, Micros Compensated
	// Deltas is the growth that is divided by the window's whole width: that of delta series. Without windows it is
	// the sum of their rates.
	Deltas Compensated
	// Change is added to the level at the window's start.
	Change Level

	end metric.Timestamp
}

// Level is the sum of the segments that cover a whole window, and neither begin nor end in it.
type Level struct {
	Value           Compensated // of those that pass the query's condition
	Passing, Series int64       // how many of them pass, and how many there are
}

func (l *Level) add(o Level) {
	l.Value.Add(o.Value)
	l.Passing += o.Passing
	l.Series += o.Series
}

// Head is the first speed of a counter, which may be extended from its first sample, At, back to Reach.
type Head struct {
	At, Reach metric.Timestamp
	Value     float64
}

// Tail is the last speed or value of a series, which may be extended from its last sample, At, up to Reach.
type Tail struct {
	At, Reach metric.Timestamp
	Value     float64
	Grace     metric.Timestamp // how much later than Reach it may be now, for a counter that is merely late
}

// segment is a quantity that is constant for a period. One that fails the query's condition only shows that its series
// has a value.
type segment struct {
	period
	value  float64
	passes bool
}

// level returns the change of the level by s: where it begins with the sign 1, and where it ends with -1.
func (s *segment) level(sign int64) Level {
	if !s.passes {
		return Level{Series: sign}
	}
	return Level{Value: Compensated{High: float64(s.value * float64(sign))}, Passing: sign, Series: sign}
}

// addPart adds the part of s that lies in the cell's window.
func (c *TimeCell) addPart(s *segment) {
	if s.passes {
		micros := float64(min(s.end, c.end) - max(s.start, c.Start))
		c.Area.add(float64(s.value*micros), 0)
		c.Micros.add(micros, 0)
	}
}

// find returns the index of the cell of a window.
func (t *Timeline) find(start metric.Timestamp) (i int, found bool) {
	if t.byStart != nil {
		i, found = t.byStart[start]
		return i, found
	}
	if n := len(t.Cells); n == 0 || start > t.Cells[n-1].Start {
		return 0, false
	}
	return sort.Find(len(t.Cells), func(i int) int { return cmp.Compare(start, t.Cells[i].Start) })
}

// append adds a cell that find did not find.
func (t *Timeline) append(c TimeCell) {
	n := len(t.Cells)
	if t.byStart == nil && n > 0 && c.Start < t.Cells[n-1].Start {
		t.byStart = make(map[metric.Timestamp]int, 2*n)
		for i := range t.Cells {
			t.byStart[t.Cells[i].Start] = i
		}
	}
	if t.byStart != nil {
		t.byStart[c.Start] = n
	}
	t.Cells = append(t.Cells, c)
}

// sort puts the cells in order.
func (t *Timeline) sort() {
	if t.byStart != nil {
		slices.SortFunc(t.Cells, func(a, b TimeCell) int { return cmp.Compare(a.Start, b.Start) })
	}
	t.byStart, t.recent = nil, 0
}

// isEmpty reports whether t, which may be nil, has neither a segment nor a sample.
func (t *Timeline) isEmpty() bool {
	return t == nil || (len(t.Cells) == 0 && len(t.Tails) == 0 && t.Samples.IsEmpty())
}

// bytes estimates the memory of t, which may be nil.
func (t *Timeline) bytes() int64 {
	if t == nil {
		return 0
	}
	return timelineBytes + int64(len(t.Cells))*timeCellBytes + int64(len(t.Heads)+len(t.Tails))*tailBytes
}

// HasTimeline reports whether each group of q's table has a Timeline.
func (q Query) HasTimeline() bool { return q.detail&(DetailRates|DetailHolds) != 0 }

// ReserveTimelines reserves the memory for timelines that were built elsewhere, with so many parts in all.
func (q Query) ReserveTimelines(timelines, cells, headsAndTails int) error {
	return q.reserve(int64(timelines)*timelineBytes + int64(cells)*timeCellBytes + int64(headsAndTails)*tailBytes)
}

// RestoreTimeline completes a timeline of which an adapter has set the exported fields. It returns Corrupt unless the
// cells are ascending windows of q, and all times are valid.
func (q Query) RestoreTimeline(t *Timeline) error {
	if t.Samples != metric.NoTime && (t.Samples.IsEmpty() || !metric.AllTime.Covers(t.Samples)) {
		return errParts
	}
	for i := range t.Cells {
		c := &t.Cells[i]
		if c.Start < metric.TimestampMin-metric.Timestamp(2*calendar.WindowWidthMax) || c.Start > metric.TimestampMax {
			return errParts
		}
		start, end := q.window.Bounds(c.Start)
		if start != c.Start || (i > 0 && start <= t.Cells[i-1].Start) {
			return errParts
		}
		c.end = end
	}
	active := metric.Between(q.ActiveFrom(), q.span.To())
	if slices.ContainsFunc(t.Heads, func(h Head) bool { return !q.span.Contains(h.At) }) ||
		slices.ContainsFunc(t.Tails, func(tail Tail) bool { return !active.Contains(int64(tail.At)) }) {
		return errParts
	}
	return nil
}
