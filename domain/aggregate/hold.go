package aggregate

import (
	"cmp"
	"math"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

const (
	// HoldAfterLast is how long the last value of a series holds, unless a query has a limit.
	HoldAfterLast = 24 * time.Hour
	// HoldForever is the limit, in microseconds, that no value reaches.
	HoldForever = int64(metric.TimestampMax - metric.TimestampMin)

	// never is later than all samples.
	never = metric.TimestampMax + 1
)

// ErrDeltaNotHeld rejects the time-weighted aggregations of a delta series.
var ErrDeltaNotHeld = fault.New(fault.Unprocessable, "delta_series",
	"time_avg, integral and duration need values that hold until the next sample, but the samples of a delta series "+
		"are increments; use sum or rate, or select only the other series")

// Hold says how long values hold, for a query with DetailHolds. A value always ends with the next sample or stale marker
// of its series.
type Hold struct {
	// Limit bounds the time of every value, in microseconds. If it is 0, only the last value of a series is bounded, by
	// HoldAfterLast.
	Limit int64
	// Now bounds the last value of a series. Rates need it, too.
	Now metric.Timestamp
	// EndsWithSamples lets a range with an open end end at the last selected sample.
	EndsWithSamples bool
}

func (h Hold) isValid() bool {
	return h.Limit >= 0 && h.Limit <= HoldForever && metric.AllTime.Contains(int64(h.Now))
}

// afterLast returns how long the last value of a series holds.
func (h Hold) afterLast() metric.Timestamp {
	return metric.Timestamp(cmp.Or(h.Limit, HoldAfterLast.Microseconds()))
}

// HasHolds reports whether q requests the time for which values hold, instead of partials of samples. Its groups then
// have a Timeline and no cells. Stale markers count, and so do series without a sample in the range.
func (q Query) HasHolds() bool { return q.detail&DetailHolds != 0 }

// Hold returns how long values hold.
func (q Query) Hold() Hold { return q.hold }

// ActiveFrom returns a time such that series whose last sample is earlier add nothing to the table.
func (q Query) ActiveFrom() metric.Timestamp {
	if !q.HasHolds() || q.OnlyNewest() {
		return q.span.From()
	}
	return max(q.span.From()-q.hold.afterLast(), metric.TimestampMin)
}

// LeadsFrom returns the time before which no lead is needed.
func (q Query) LeadsFrom() metric.Timestamp {
	if q.HasHolds() && q.hold.Limit > 0 {
		return q.ActiveFrom()
	}
	return metric.TimestampMin
}

// IsLead reports whether a sample with this value can be a lead, or a newest sample.
func (q Query) IsLead(value float64) bool {
	if q.HasHolds() {
		return isFinite(value) || endsValue(value)
	}
	return isFinite(value) && q.where.Passes(value)
}

// Later returns a query for all samples after the range of q. It returns false unless folds of q need to know whether
// their series has any; see Fold.Continue.
func (q Query) Later() (Query, bool) {
	if !q.HasHolds() || q.OnlyNewest() || q.span.To() == metric.TimestampMax {
		return Query{}, false
	}
	q.span = calendar.Between(q.span.To()+1, metric.TimestampMax)
	q.window, q.where, q.detail = calendar.Window{}, Where{}, 0
	return q, true
}

// Holding is what the samples of a series in some time mean for the values before and after it.
type Holding struct {
	Begin    metric.Timestamp // of the first finite sample or stale marker; after metric.TimestampMax if there is none
	HasValue bool             // there is a finite sample
	Last     Point            // the last of them
	Stale    metric.Timestamp // of the first stale marker after Last; after metric.TimestampMax if there is none
	// Continues says that the series has a finite sample after the query's range.
	Continues bool
}

var noHolding = Holding{Begin: never, Stale: never}

// endsValue reports whether a sample says that its series has no value. A stale marker does, and so do NaN and the
// infinities, which this file treats as one. The other NaNs are parts of payloads.
func endsValue(value float64) bool {
	return metric.IsStale(value) || math.IsInf(value, 0) || math.Float64bits(value) == math.Float64bits(metric.NaN)
}

// holdingOf returns the Holding of one sample.
func holdingOf(p Point) Holding {
	switch {
	case isFinite(p.Value):
		return Holding{Begin: p.At, HasValue: true, Last: p, Stale: never}
	case endsValue(p.Value):
		return Holding{Begin: p.At, Stale: p.At}
	}
	return noHolding
}

// newest returns the last finite sample, or the stale marker after it.
func (h *Holding) newest() Point {
	if h.Stale != never {
		return Point{At: h.Stale, Value: metric.StaleMarker}
	}
	return h.Last
}

// joinHolding extends h by the time that follows it, and adds the value that ends there.
func (b *Builder) joinHolding(t *Timeline, h *Holding, next Holding) {
	if next.HasValue {
		if h.HasValue {
			b.addSegment(t, b.query.heldSegment(h.Last, min(h.Stale, next.Begin)))
		}
		h.HasValue, h.Last, h.Stale = true, next.Last, next.Stale
	} else {
		h.Stale = min(h.Stale, next.Stale)
	}
	h.Begin = min(h.Begin, next.Begin)
	h.Continues = h.Continues || next.Continues
}

// heldSegment returns the part of the range in which the value of a sample holds, at most until a time.
func (q *Query) heldSegment(p Point, until metric.Timestamp) segment {
	if q.hold.Limit > 0 {
		until = min(until, p.At+metric.Timestamp(q.hold.Limit))
	}
	inside := period{start: max(p.At, q.span.From()), end: min(until, q.rangeEnd())}
	return segment{period: inside, value: p.Value, passes: q.where.Passes(p.Value)}
}

// endHolding adds the last value that a series has up to the end of the range.
func (b *Builder) endHolding(t *Timeline, h *Holding) {
	q := &b.query
	switch {
	case !h.HasValue:
		return
	case h.Continues:
		b.addSegment(t, q.heldSegment(h.Last, h.Stale))
		return
	}
	s := q.heldSegment(h.Last, min(h.Stale, h.Last.At+q.hold.afterLast(), q.hold.Now))
	if q.hold.EndsWithSamples && s.end > s.start && s.end > t.Samples.Last() {
		b.addMargin(t, Margin{At: s.start, Reach: s.end, Value: s.value})
		return
	}
	b.addAfterLast(t, s)
}

// addAfterLast adds a segment that lies after the last sample of its series.
func (b *Builder) addAfterLast(t *Timeline, s segment) {
	b.addSegment(t, s)
	if s.passes && s.end > s.start {
		t.Held.add(float64(s.end-s.start), 0)
	}
}

// Continue records that the series has a finite sample after the range; see Query.Later.
func (f *Fold) Continue() { f.holding.Continues = true }

// addHeld is AddAll for a query that HasHolds.
func (f *Fold) addHeld(times []int64, values []float64) error {
	b := f.group.b
	for len(times) > 0 && b.err == nil {
		first := Point{At: metric.Timestamp(times[0]), Value: values[0]}
		b.joinHolding(f.timeline, &f.holding, holdingOf(first))
		n := 1
		if isFinite(first.Value) {
			n = f.addHeldInWindow(times, values)
			f.timeline.Samples = f.timeline.Samples.Hull(metric.Interval{From: times[0], To: times[n-1]})
		}
		times, values = times[n:], values[n:]
	}
	return b.err
}

// addHeldInWindow adds the values from the first sample on that hold until the next one, within one window. It returns
// the number of samples that the fold now has.
func (f *Fold) addHeldInWindow(times []int64, values []float64) (n int) {
	b, first := f.group.b, metric.Timestamp(times[0])
	if first < f.start || first >= f.end {
		f.start, f.end = b.query.window.Bounds(first)
	}
	end, limit := int64(f.end), cmp.Or(b.query.hold.Limit, HoldForever)
	var area Compensated
	var passing int64
	for n = 1; n < len(times) && times[n] <= end && isFinite(values[n]); n++ {
		micros := times[n] - times[n-1]
		if micros > limit {
			break
		}
		if value := values[n-1]; f.where.op == 0 || f.where.Passes(value) {
			area.add(float64(value*float64(micros)), 0)
			passing += micros
		}
	}
	f.holding.Last = Point{At: metric.Timestamp(times[n-1]), Value: values[n-1]}
	if f.holding.Last.At > first {
		c := b.timeCell(f.timeline, first)
		c.Area.Add(area)
		c.Micros.add(float64(passing), 0)
	}
	return n
}

// closeHolds adds the margins of the merged timelines, up to the last selected sample, and returns the groups that then
// have a value or a sample in the range. samples is the hull of the Samples of all selected groups.
func (q Query) closeHolds(groups []Group, samples metric.Interval) ([]Group, error) {
	b := NewBuilder(q)
	kept := groups[:0]
	for _, g := range groups {
		t := g.Timeline
		for _, m := range t.Margins {
			b.addAfterLast(t, q.heldSegment(Point{At: m.At, Value: m.Value}, min(m.Reach, samples.Last())))
		}
		t.Margins = nil
		t.sort()
		if !t.isEmpty() {
			kept = append(kept, g)
		}
	}
	return kept, b.err
}

func timeAverage(in *integrals) (value float64, defined bool) {
	return in.area / in.micros, in.micros > 0
}

func integral(in *integrals) (value float64, defined bool) {
	return in.area / float64(microsPerSecond), in.isCovered
}

func duration(in *integrals) (value float64, defined bool) {
	return in.micros / float64(microsPerSecond), true
}
