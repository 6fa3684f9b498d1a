package aggregate

import "github.com/raftmetrics/raftmetrics/domain/metric"

// rateFold adds the steps of one counter to a timeline.
type rateFold struct {
	timeline timelineBuilder
	opening  float64 // the first value in the current window
	steps    OuterSteps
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

// spreadStep spreads the growth between two samples at different times evenly over that time.
func (t timelineBuilder) spreadStep(from, to Point) {
	inside := period{start: max(from.At, t.b.query.span.From()), end: to.At}
	t.addSegment(segment{period: inside, value: stepBetween(from, to).speed(), passes: true})
}

// endRate completes the rate of a whole series. It keeps only margins that may reach an end of the range.
func (t timelineBuilder) endRate(e *Edge, isDelta bool) {
	if isDelta {
		if t.b.query.window.IsZero() {
			t.cell(e.Last.At).Deltas.add(e.slope(), 0)
		}
		return
	}
	t.Series++
	t.Samples = t.Samples.Hull(metric.Between(e.First.At, e.Last.At))
	if e.Steps.First.Micros == 0 {
		return
	}
	frame, _ := t.b.query.window.Frame()
	from := max(t.b.query.span.From(), frame.First())
	if reach := e.First.At - e.Steps.First.reach(); e.First.At > from && reach <= max(from, t.Samples.First()) {
		t.addMargin(Margin{At: e.First.At, Reach: reach, Value: e.Steps.First.speed()})
	}
	silence := min(t.Samples.Last(), t.b.query.hold.Now, frame.Last()) - e.Last.At
	if reach := e.Steps.Last.reach(); silence/lapseMax <= reach {
		t.addMargin(Margin{At: e.Last.At, Reach: e.Last.At + reach, Value: e.Steps.Last.speed()})
	}
}
