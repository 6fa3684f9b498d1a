package aggregate

import (
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// HasNeighbours reports whether folds need the Neighbours of their series, instead of Fold.Lead and Fold.Continue. A
// series may then count without a sample in the range, and its group have no cells.
func (q Query) HasNeighbours() bool { return q.detail&DetailNeighbours != 0 }

// ActiveFrom returns a time such that series whose last sample is earlier add nothing to the table.
func (q Query) ActiveFrom() metric.Timestamp {
	from := q.span.From()
	switch {
	case q.HasHolds() && !q.OnlyNewest():
		from -= metric.Timestamp(q.hold.Limit)
	case q.HasNeighbours() && q.NeedsLead():
		from = min(from, q.hold.Now-metric.Timestamp(q.hold.Lookback))
	}
	return max(from, metric.TimestampMin)
}

// LeadsFrom returns the time before which no lead is needed.
func (q Query) LeadsFrom() metric.Timestamp {
	if q.HasHolds() {
		return q.ActiveFrom()
	}
	return metric.TimestampMin
}

// IsLead reports whether a sample with this value can be a lead, or a newest sample.
func (q Query) IsLead(value float64) bool {
	if q.HasHolds() {
		return isFinite(value) || endsValue(value)
	}
	return q.isCounted(value)
}

// Later returns a query for the samples after the range of q. It returns false if folds of q need none of them.
func (q Query) Later() (Query, bool) {
	switch to := q.span.To(); {
	case q.HasNeighbours() && to < q.hold.Now:
	case q.HasHolds() && !q.OnlyNewest() && to < metric.TimestampMax:
		q.where = Where{}
	default:
		return Query{}, false
	}
	q.span = calendar.Between(q.span.To()+1, metric.TimestampMax)
	q.window, q.detail = calendar.Window{}, 0
	return q, true
}

// Neighbours is what a rate needs of the samples of one series outside the range. Storage adds them, from the range
// outwards, and passes the result to Fold.Surround. The zero value has none.
type Neighbours struct {
	Sequel
	IsLed        bool
	lead, oldest Point // the first and the last that AddEarlier has accepted
	steps        OuterSteps
}

// AddEarlier adds the next older sample before the range of q, and reports whether it is the last that is needed. That
// is sooner if the series is already known to continue.
func (n *Neighbours) AddEarlier(q *Query, p Point) (isEnough bool) {
	if !q.isCounted(p.Value) {
		n.addMarker(q, p)
		return false
	}
	if n.IsLed {
		n.steps.prepend(stepBetween(p, n.oldest))
	} else {
		n.IsLed, n.lead = true, p
	}
	n.oldest = p
	return (n.Continues || n.steps.isSettled()) && !q.hold.IsRecent(p.At)
}

// Sequel is what follows the last sample that a counter has up to the end of the range.
type Sequel struct {
	// Next is a sample after the range. It must be the first one if the series has an earlier sample, or if the end of
	// the range IsRecent.
	Next Point
	// Stale is the time of the newest stale marker up to now. It means nothing if the last sample is not older.
	Stale              metric.Timestamp
	Continues, IsStale bool // whether there is such a sample, and such a marker
}

// AddLater adds a sample after the range of q, and reports whether it has become Next.
func (s *Sequel) AddLater(q *Query, p Point) bool {
	if !q.isCounted(p.Value) {
		s.addMarker(q, p)
		return false
	}
	s.Next, s.Continues = p, true
	return true
}

// addMarker records p if it is a stale marker.
func (s *Sequel) addMarker(q *Query, p Point) {
	if metric.IsStale(p.Value) && p.At <= q.hold.Now && q.HasNeighbours() {
		s.merge(Sequel{Stale: p.At, IsStale: true})
	}
}

// merge adds what other samples of the series show.
func (s *Sequel) merge(o Sequel) {
	if o.Continues && (!s.Continues || o.Next.At <= s.Next.At) {
		s.Next, s.Continues = o.Next, true
	}
	if o.IsStale && (!s.IsStale || o.Stale > s.Stale) {
		s.Stale, s.IsStale = o.Stale, true
	}
}

// isCounted reports whether partials and rates use a sample with this value.
func (q *Query) isCounted(value float64) bool { return isFinite(value) && q.where.Passes(value) }

// NeighboursIn returns the Neighbours of a series of which the caller has all samples, in order.
func NeighboursIn(q *Query, times []int64, values []float64) *Neighbours {
	first, _ := slices.BinarySearch(times, int64(q.span.From()))
	end, _ := slices.BinarySearch(times, int64(q.span.To())+1)
	n := &Neighbours{}
	_, needsMore := q.Later()
	for i := end; i < len(times) && needsMore; i++ {
		needsMore = !n.AddLater(q, Point{At: metric.Timestamp(times[i]), Value: values[i]})
	}
	needsMore = q.NeedsLead()
	for i := first - 1; i >= 0 && needsMore; i-- {
		needsMore = !n.AddEarlier(q, Point{At: metric.Timestamp(times[i]), Value: values[i]})
	}
	return n
}
