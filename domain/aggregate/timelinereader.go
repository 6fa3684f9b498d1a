package aggregate

import "github.com/raftmetrics/raftmetrics/domain/metric"

// integrals are the sums of a timeline in one window; see TimeCell.
type integrals struct {
	area, micros, deltas float64
	isCovered            bool // a segment lies in the window
}

// timelineReader computes the integrals of ascending windows. The zero reader is that of an empty timeline.
type timelineReader struct {
	cells []TimeCell // those after the last window
	level Level      // in the last window
}

func readerOf(t *Timeline) timelineReader {
	if t == nil {
		return timelineReader{}
	}
	return timelineReader{cells: t.Cells}
}

// nextCovered returns the start of the next window with a segment, or never. after is the end of the last window.
func (r *timelineReader) nextCovered(after metric.Timestamp) metric.Timestamp {
	switch {
	case len(r.cells) == 0:
		return never
	case r.level.Series > 0:
		return after
	}
	return r.cells[0].Start
}

// read returns the integrals of the window at start, which is later than all that were read before. A segment that
// passes through the window covers width of it.
func (r *timelineReader) read(start, width metric.Timestamp) (in integrals) {
	var area, micros Compensated
	for ; len(r.cells) > 0 && r.cells[0].Start <= start; r.cells = r.cells[1:] {
		c := &r.cells[0]
		r.level.add(c.Change)
		if r.level.Passing == 0 { // what is left is rounding
			r.level.Value = Compensated{}
		}
		if c.Start == start {
			area, micros = c.Area, c.Micros
			in.deltas, in.isCovered = c.Deltas.High+c.Deltas.Low, true
		}
	}
	if r.level.Series > 0 {
		area.add(float64((r.level.Value.High+r.level.Value.Low)*float64(width)), 0)
		micros.add(float64(float64(r.level.Passing)*float64(width)), 0)
		in.isCovered = true
	}
	in.area, in.micros = area.High+area.Low, micros.High+micros.Low
	return in
}
