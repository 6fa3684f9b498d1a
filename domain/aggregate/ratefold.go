package aggregate

import "github.com/raftmetrics/raftmetrics/domain/metric"

// rateFold adds the steps of one counter to a timeline.
type rateFold struct {
	timeline   timelineBuilder
	opening    float64 // the first value in the current window
	Neighbours         // its steps and stale marker go on to include the samples in the range
}

// addWithin adds the growth between the samples of the window at start, which needs no spreading. The other arguments
// are those of Steps.step.
func (f *rateFold) addWithin(start metric.Timestamp, base, last float64, resets Compensated) {
	growth := resets
	if f.opening < base { // that reset belongs to the step into the window
		growth.add(-base, 0)
	}
	growth.add(twoSum(last, -f.opening))
	if total := growth.High + growth.Low; total != 0 {
		f.timeline.cell(start).Area.add(float64(total*float64(microsPerSecond)), 0)
	}
}

// addDeltas adds the sum of a delta series in the window at start.
func (f *rateFold) addDeltas(start metric.Timestamp, sum Compensated) {
	if !f.timeline.b.query.window.IsZero() {
		f.timeline.cell(start).Deltas.Add(sum)
	}
}

// addStep spreads the growth between two samples at different times evenly over that time.
func (f *rateFold) addStep(from, to Point) {
	q := &f.timeline.b.query
	inside := period{start: max(from.At, q.span.From()), end: to.At}
	if to.At > q.span.To() {
		inside.end = q.rangeEnd()
	}
	f.timeline.addSegment(segment{period: inside, value: stepBetween(from, to).speed(), passes: true})
}

// endDeltas completes the rate of a whole delta series.
func (f *rateFold) endDeltas(e *Edge) {
	if f.timeline.b.query.window.IsZero() {
		f.timeline.cell(e.Last.At).Deltas.add(e.slope(), 0)
	}
}

// end completes the rate of a whole counter, whose edge includes its lead.
func (f *rateFold) end(e *Edge) {
	t, q := f.timeline, &f.timeline.b.query
	t.b.hasNewSeries = t.b.hasNewSeries || f.isNew(e)
	if e.IsEmpty {
		return
	}
	switch {
	case !e.Continues:
	case q.window.IsZero() && f.isFirstBurst(e):
		// The range can still shrink to the burst, so only the gateway knows how much of the next step counts.
		t.addTail(Tail{At: e.Last.At, Reach: q.hold.Now, Value: stepBetween(e.Last, e.Next).speed()})
	default:
		f.addStepOut(e)
		e.Steps.add(stepBetween(e.Last, e.Next))
		e.Last = e.Next
	}
	if e.Last.At >= q.span.From() {
		t.Series++
		t.Samples = t.Samples.Hull(metric.Between(e.First.At, e.Last.At))
	}
	if e.Steps.First.Micros == 0 {
		return
	}
	f.keepHead(Head{At: e.First.At, Reach: e.First.At - e.Steps.First.reach(), Value: e.Steps.First.speed()})
	if !e.Continues {
		f.keepTail(e.tail())
	}
}

// isFirstBurst reports whether the counter has both begun and fallen silent within the range.
func (f *rateFold) isFirstBurst(e *Edge) bool {
	span := f.timeline.b.query.span
	return e.First.At >= span.From() && e.Steps.Last.Micros > 0 && e.Last.At+e.Steps.Last.reach() < span.To()
}

// isNew reports whether the counter has just begun.
func (f *rateFold) isNew(e *Edge) bool {
	q := &f.timeline.b.query
	switch {
	case f.IsLed:
		return q.hold.isNew(f.oldest.At)
	case e.IsEmpty:
		return e.Continues && q.hold.IsRecent(q.span.To()) && q.hold.isNew(e.Next.At)
	}
	return q.hold.isNew(e.First.At)
}

// addStepOut adds the step across the end of the range. A last window that has only an instant gets it as a tail.
func (f *rateFold) addStepOut(e *Edge) {
	f.addStep(e.Last, e.Next)
	q := &f.timeline.b.query
	to := q.span.To()
	if !q.window.IsZero() && q.rangeEnd() == to && to == max(q.window.Start(to), q.span.From(), e.First.At) {
		f.timeline.addTail(Tail{At: to, Reach: q.hold.Now, Value: stepBetween(e.Last, e.Next).speed()})
	}
}

// tail returns the tail of a counter that has a step, and no sample after its edge.
func (e *Edge) tail() Tail {
	tail := Tail{At: e.Last.At, Reach: e.Last.At + e.Steps.Last.reach(), Value: e.Steps.Last.speed()}
	if e.IsStale && e.Stale > tail.At {
		tail.Reach = min(tail.Reach, e.Stale)
	} else {
		tail.Grace = e.Steps.grace()
	}
	return tail
}

// keepHead keeps a head for the gateway, unless it cannot count.
func (f *rateFold) keepHead(h Head) {
	t, q := f.timeline, &f.timeline.b.query
	if h.At > q.span.From() && h.Reach <= t.Samples.First() {
		t.Heads = append(t.Heads, h)
		t.b.fail(t.b.charge(tailBytes))
	}
}

// keepTail is keepHead for a tail.
func (f *rateFold) keepTail(tail Tail) {
	t, q := f.timeline, &f.timeline.b.query
	isAlive := tail.At >= q.ActiveFrom() && tail.isAlive(q.hold.Now)
	if isAlive || (tail.At >= q.span.From() && tail.Reach >= t.Samples.Last()) {
		t.addTail(tail)
	}
}
