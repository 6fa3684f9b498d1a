package aggregate

import (
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// Step is the growth of a counter from one sample to the next.
type Step struct {
	Micros int64
	Growth float64
}

func stepBetween(from, to Point) Step {
	if to.Value < from.Value { // a reset to zero
		from.Value = 0
	}
	return Step{Micros: int64(to.At - from.At), Growth: to.Value - from.Value}
}

// speed returns the growth per second of a step with a duration.
func (s Step) speed() float64 { return s.Growth / seconds(metric.Timestamp(s.Micros)) }

// reach returns how far from the end of the range a series with this first or last step counts as reporting up to that
// end: one and a half steps.
func (s Step) reach() metric.Timestamp { return metric.Timestamp(s.Micros + s.Micros/2) }

const microsPerSecond = int64(1_000_000)

func seconds(micros metric.Timestamp) float64 { return float64(micros) / float64(microsPerSecond) }

// OuterSteps are the first and the last step of a series that have a duration. Both are zero if it has none.
type OuterSteps struct{ First, Last Step }

// add adds the next step.
func (o *OuterSteps) add(s Step) {
	if s.Micros == 0 {
		return
	}
	if o.First.Micros == 0 {
		o.First = s
	}
	o.Last = s
}

// addAll adds the steps from a sample to the next ones. It looks only at the outer steps.
func (o *OuterSteps) addAll(before Point, times []int64, values []float64) {
	stepTo := func(i int) Step {
		from := before
		if i > 0 {
			from = Point{At: metric.Timestamp(times[i-1]), Value: values[i-1]}
		}
		return stepBetween(from, Point{At: metric.Timestamp(times[i]), Value: values[i]})
	}
	for i := 0; i < len(times) && o.First.Micros == 0; i++ {
		o.add(stepTo(i))
	}
	for i := range slices.Backward(times) {
		if s := stepTo(i); s.Micros > 0 {
			o.Last = s
			return
		}
	}
}

// closeRates completes the merged timelines. contexts has the groups of Query.withContext, if that was needed. samples
// is the hull of the Samples of all selected groups, without the context.
func (q Query) closeRates(groups, contexts []Group, samples metric.Interval) error {
	b := NewBuilder(q)
	for i := range groups {
		g := &groups[i]
		plain := g.Timeline
		if plain.Samples.IsEmpty() {
			continue
		}
		if wider, found := findGroup(contexts, g.Tags); found {
			g.Timeline = wider.Timeline
			timelineBuilder{Timeline: g.Timeline, b: b}.unframe(plain)
		}
		timelineBuilder{Timeline: g.Timeline, b: b}.closeRate(plain, samples)
	}
	return b.err
}

// closeRate sets the period of a timeline, and adds its margins: a series that reports up to an end of the range keeps
// its speed until there. plain is t, or else the timeline without the context.
func (t timelineBuilder) closeRate(plain *Timeline, samples metric.Interval) {
	q, to := &t.b.query, t.b.query.span.To()
	t.period = period{start: max(q.span.From(), t.Samples.First()), end: min(to+1, t.Samples.Last())}
	end := t.period.end
	if !q.window.IsZero() {
		t.period = q.ratePeriod(samples)
		end = t.period.end
		if end <= to && end == max(t.period.start, q.window.Start(end)) {
			t.addLastInstant(plain)
		}
		if t.Timeline != plain && q.hasEnded() { // steps out of the range have filled all of it
			t.period.end = to + 1
		}
	}
	for _, m := range t.Margins {
		// A series with a fast clock puts the end into the future, which no other can have reached.
		isReporting := m.Reach >= end || (m.At <= q.hold.Now && m.Reach >= q.hold.Now)
		s := segment{value: m.Value, passes: true}
		switch {
		case m.Reach < m.At && m.Reach <= t.period.start && m.At <= to:
			s.period = period{start: t.period.start, end: m.At}
		case m.Reach > m.At && isReporting:
			s.period = period{start: max(m.At, t.period.start), end: t.period.end}
		}
		t.addSegment(s)
	}
	t.Margins = nil
	t.sort()
}

// ratePeriod returns the time by whose parts the growth in windows is divided.
func (q Query) ratePeriod(samples metric.Interval) period {
	p := period{start: q.span.From(), end: samples.Last()}
	if p.start == metric.TimestampMin {
		p.start = samples.First()
	}
	if q.span.To() != metric.TimestampMax {
		p.end = min(q.rangeEnd(), max(q.hold.Now, p.end))
	}
	return p
}

// addLastInstant gives one instant to a last window that would have no part of the range, as when that ends on the
// hour. Without margins and context, all its growth is that of steps without a duration. An instant cannot divide that,
// so the whole window does.
func (t timelineBuilder) addLastInstant(plain *Timeline) {
	if n := len(plain.Cells); n > 0 && plain.Cells[n-1].end > t.period.end {
		sudden, c := plain.Cells[n-1].Area, t.cell(t.period.end)
		c.Area.add(-sudden.High, -sudden.Low)
		c.Deltas.add((sudden.High+sudden.Low)/float64(microsPerSecond), 0)
	}
	t.period.end++
}

// partOf returns the part of a window that lies in the timeline's period.
func (t *Timeline) partOf(w period) metric.Timestamp {
	return min(w.end, t.period.end) - max(w.start, t.period.start)
}

// rateIn returns the rate in a window, given its integrals.
func (t *Timeline) rateIn(w period, in *integrals) (float64, error) {
	rate := in.deltas / seconds(w.end-w.start)
	if in.area != 0 {
		rate += in.area / float64(t.partOf(w))
	}
	return finite(rate)
}

// rateOfRange returns the rate of a query without windows, given its integrals. It returns false where that is the sum
// of the series' own slopes: for a single series, and for samples that all have the same time.
func (t *Timeline) rateOfRange(in *integrals) (rate float64, ok bool) {
	if t.Series < 2 || t.period.end <= t.period.start {
		return 0, false
	}
	return in.deltas + in.area/float64(t.period.end-t.period.start), true
}
