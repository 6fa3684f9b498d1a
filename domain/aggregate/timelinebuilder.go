package aggregate

import (
	"cmp"

	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// timelineBuilder adds segments to the timeline of one group. It charges their memory to b, which keeps its errors.
type timelineBuilder struct {
	*Timeline
	b *Builder
}

// timeline returns the timeline of the group, and creates it if there is none.
func (h GroupHandle) timeline() timelineBuilder {
	b, g := h.b, h.g
	if g.timeline == nil {
		usual := 1 // Groups mostly have as many cells as the one before.
		if b.newestTimeline != nil {
			usual = max(1, len(b.newestTimeline.Cells))
		}
		g.timeline = b.slabs.timelines.one()
		g.timeline.Cells, g.timeline.Samples = b.slabs.timeCells.alloc(usual), metric.NoTime
		b.newestTimeline = g.timeline
		b.fail(b.charge(timelineBytes))
	}
	return timelineBuilder{Timeline: g.timeline, b: b}
}

// addSegment adds a segment inside the range, unless it is empty.
func (t timelineBuilder) addSegment(s segment) {
	if s.end <= s.start {
		return
	}
	c := t.cell(s.start)
	c.addPart(&s)
	if s.end <= c.end {
		return
	}
	c = t.cell(c.end)
	if s.end > c.end {
		c.Change.add(s.level(1))
		c = t.cell(s.end - 1)
		c.Change.add(s.level(-1))
	}
	c.addPart(&s)
}

// addTail keeps a tail for the gateway.
func (t timelineBuilder) addTail(tail Tail) {
	if t.Tails == nil {
		t.Tails = t.b.slabs.tails.alloc(1)
	}
	t.Tails = append(t.Tails, tail)
	t.b.fail(t.b.charge(tailBytes))
}

// cell returns the cell of the window that contains at, which is valid until the next call. A new cell over a limit
// is created all the same, and the error is deferred.
func (t timelineBuilder) cell(at metric.Timestamp) *TimeCell {
	for i := t.recent; i < min(t.recent+2, len(t.Cells)); i++ {
		if c := &t.Cells[i]; c.Start <= at && at < c.end {
			t.recent = i
			return c
		}
	}
	start, end := t.b.query.window.Bounds(at)
	i, found := t.find(start)
	if !found {
		i = len(t.Cells)
		t.append(TimeCell{Start: start, end: end})
		t.b.timeCells++
		t.b.fail(t.b.query.checkTimeCells(len(t.Cells), t.b.timeCells))
		t.b.fail(t.b.charge(timeCellBytes))
	}
	t.recent = i
	return &t.Cells[i]
}

// checkTimeCells returns an error if a timeline, or all of a table, have more cells than a result may have windows.
// Timelines of rates need no check: they have cells only next to those with samples, and at the ends of the range.
func (q *Query) checkTimeCells(ofGroup, ofTable int) error {
	switch {
	case !q.HasHolds():
		return nil
	case ofGroup > WindowsMax:
		return ErrTooManyWindows.WithDetail("limit", WindowsMax)
	case ofTable > CellsMax:
		return ErrTooManyCells.WithDetail("limit", CellsMax)
	}
	return nil
}

// takeTimeline merges a timeline of other segments, which it may keep, into that of the group.
func (h GroupHandle) takeTimeline(o *Timeline) error {
	b, g := h.b, h.g
	if g.timeline == nil { // the usual case: a group's series are mostly on one node
		g.timeline = o
		b.timeCells += len(o.Cells)
		return cmp.Or(b.query.checkTimeCells(len(o.Cells), b.timeCells), b.charge(o.bytes()))
	}
	t := h.timeline()
	for i := range o.Cells {
		from := &o.Cells[i]
		c := t.cell(from.Start)
		c.Area.Add(from.Area)
		c.Micros.Add(from.Micros)
		c.Deltas.Add(from.Deltas)
		c.Change.add(from.Change)
	}
	t.Heads = append(t.Heads, o.Heads...)
	t.Tails = append(t.Tails, o.Tails...)
	t.Samples = t.Samples.Hull(o.Samples)
	t.Series += o.Series
	t.Held.Add(o.Held)
	return cmp.Or(b.err, b.charge(int64(len(o.Heads)+len(o.Tails))*tailBytes))
}
