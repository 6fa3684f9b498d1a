package aggregate

import (
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// holdFold adds the values of one series to a timeline, each for the time that it holds.
type holdFold struct {
	timeline timelineBuilder
	holding  Holding // of the samples so far
	window   period  // the last one that was looked up
}

// addAll adds the next samples.
func (f *holdFold) addAll(times []int64, values []float64) error {
	t := f.timeline
	for len(times) > 0 && t.b.err == nil {
		first := Point{At: metric.Timestamp(times[0]), Value: values[0]}
		f.join(holdingOf(first))
		n := 1
		if isFinite(first.Value) {
			n = f.addInWindow(times, values)
			t.Samples = t.Samples.Hull(metric.Interval{From: times[0], To: times[n-1]})
		}
		times, values = times[n:], values[n:]
	}
	return t.b.err
}

// addInWindow adds the values from the first sample on that hold until the next one, within one window. It returns
// the number of samples that the fold now has.
func (f *holdFold) addInWindow(times []int64, values []float64) (n int) {
	q, first := &f.timeline.b.query, metric.Timestamp(times[0])
	if first < f.window.start || first >= f.window.end {
		f.window.start, f.window.end = q.window.Bounds(first)
	}
	end, limit := int64(f.window.end), q.hold.Limit
	var area Compensated
	var passing int64
	for n = 1; n < len(times) && times[n] <= end && isFinite(values[n]); n++ {
		micros := times[n] - times[n-1]
		if micros > limit {
			break
		}
		if value := values[n-1]; q.where.op == 0 || q.where.Passes(value) {
			area.add(float64(value*float64(micros)), 0)
			passing += micros
		}
	}
	f.holding.Last = Point{At: metric.Timestamp(times[n-1]), Value: values[n-1]}
	if f.holding.Last.At > first {
		c := f.timeline.cell(first)
		c.Area.Add(area)
		c.Micros.add(float64(passing), 0)
	}
	return n
}

// join extends the series by the time that follows it, and adds the value that ends there.
func (f *holdFold) join(next Holding) {
	t, h := f.timeline, &f.holding
	if next.HasValue {
		if h.HasValue {
			t.addSegment(t.b.query.heldSegment(h.Last, min(h.Stale, next.Begin)))
		}
		h.HasValue, h.Last, h.Stale = true, next.Last, next.Stale
	} else {
		h.Stale = min(h.Stale, next.Stale)
	}
	h.Begin = min(h.Begin, next.Begin)
	h.Continues = h.Continues || next.Continues
}

// end adds the last value that the series has up to the end of the range.
func (f *holdFold) end() {
	t, h := f.timeline, &f.holding
	q := &t.b.query
	switch {
	case !h.HasValue:
		return
	case h.Continues:
		t.addSegment(q.heldSegment(h.Last, h.Stale))
		return
	}
	s := q.heldSegment(h.Last, min(h.Stale, q.hold.Now))
	t.addSegment(s)
	if s.passes && s.end > s.start {
		t.Held.add(float64(s.end-s.start), 0)
	}
}

// heldSegment returns the part of the range in which the value of a sample holds, at most until a time.
func (q *Query) heldSegment(p Point, until metric.Timestamp) segment {
	until = min(until, p.At+metric.Timestamp(q.hold.Limit))
	inside := period{start: max(p.At, q.span.From()), end: min(until, q.rangeEnd())}
	return segment{period: inside, value: p.Value, passes: q.where.Passes(p.Value)}
}
