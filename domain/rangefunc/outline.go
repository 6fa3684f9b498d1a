package rangefunc

import (
	"slices"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// Outline has the few samples that stand for consecutive ones of a counter: the first two, the last two, and the two
// around each reset. Unlike a Middle, it also serves ranges that have only its first or its last sample, as those from
// midnight to midnight do.
type Outline struct {
	Times   []int64 // microseconds since 1970, each in a later millisecond
	Values  []float64
	Samples int // for which they stand, without stale markers
}

const (
	// outlineSamplesMin is the number of samples from which an outline is small beside them.
	outlineSamplesMin = 8
	outlineResetsMax  = 4
	// outlineEnd is the number of samples that an outline has of each end.
	outlineEnd = 2

	day = 24 * time.Hour
)

// inner returns the times between which samples are omitted.
func (o *Outline) inner() metric.Interval {
	return metric.Interval{From: o.Times[outlineEnd-1], To: o.Times[len(o.Times)-outlineEnd]}
}

// IsValid reports whether o is well-formed.
func (o *Outline) IsValid() bool {
	n := len(o.Times)
	return n >= 2*outlineEnd && n == len(o.Values) && n <= o.Samples && nextSpecial(o.Times, o.Values, 0) == n
}

// Outliner makes an Outline. The zero value is ready to use.
type Outliner struct {
	outline  Outline
	resets   int
	started  bool
	lastAt   int64 // in milliseconds, also of a stale marker
	declined bool
}

// Add adds the next samples of the series.
func (b *Outliner) Add(times []int64, values []float64) {
	for i := 0; i < len(times) && !b.declined; i++ {
		at, v := millis(times[i]), values[i]
		isTie := b.started && at == b.lastAt
		b.started = true
		b.lastAt = at
		switch {
		case isTie, !metric.IsFinite(v) && !metric.IsStale(v): // Only the PromQL engine handles these.
			b.declined = true
		case !metric.IsStale(v):
			b.add(at*microsPerMilli, v)
		}
	}
}

func (b *Outliner) add(at int64, v float64) {
	o := &b.outline
	if n := len(o.Values); n > 0 && v < o.Values[n-1] {
		b.resets++
		// A counter starts again from 0. What falls by less than half is a gauge, whose outline would only take space.
		b.declined = b.resets > outlineResetsMax || v > o.Values[n-1]/2
	}
	// Sample i is no longer one of the last two, and stays only if it is next to a reset.
	if i := len(o.Values) - outlineEnd; i >= outlineEnd && slices.IsSorted(o.Values[i-1:]) {
		o.Times = slices.Delete(o.Times, i, i+1)
		o.Values = slices.Delete(o.Values, i, i+1)
	}
	o.Times = append(o.Times, at)
	o.Values = append(o.Values, v)
	o.Samples++
}

// Outline returns the outline of the samples, if they are a counter's and not very few.
func (b *Outliner) Outline() (_ Outline, ok bool) {
	return b.outline, !b.declined && b.outline.Samples >= outlineSamplesMin
}

// UsesOutlines reports whether outlines of days are worth reading for a part: it is a function of counters, over a day
// or more, once or at midnights of UTC.
func (q Query) UsesOutlines(part int) bool {
	p := &q.parts[part]
	ofCounters := p.Function == Rate || p.Function == Increase || p.Function == Delta || p.Function == Resets
	atMidnights := q.step%day.Milliseconds() == 0 && p.First%day.Milliseconds() == 0
	return ofCounters && p.Range >= day && (q.steps == 1 || atMidnights)
}

// TakesOutline reports whether AppendOutline gives the result of the samples for which a valid outline stands.
func (s *Stream) TakesOutline(part int, o *Outline) bool {
	q := &s.builder.query
	return q.UsesOutlines(part) && !q.splits(part, o.inner())
}

// AppendOutline is Append for the samples for which an outline stands. They may reach beyond the ranges.
func (s *Stream) AppendOutline(part int, series metric.Series, o *Outline) error {
	q := &s.builder.query
	needed := q.samples.Selectors()[part].Range.Interval()
	first, next := (&points{times: o.Times}).within(needed)
	if s.IsRejected(part) || first == next {
		return nil
	}
	if needed.Covers(o.inner()) {
		s.omit(part, series, omission{at: o.inner().From, samples: o.Samples - len(o.Times)})
	}
	return s.Append(part, series, o.Times[first:next], o.Values[first:next])
}

// omission is samples of a series that are not among its points. A range that has the time at has all of them, and
// another one has none.
type omission struct {
	at      int64
	samples int
}

const omissionBytes = 16

// omit accounts for samples for which the next points of a series stand.
func (s *Stream) omit(part int, series metric.Series, o omission) {
	s.builder.tables[part].SamplesRead += int64(o.samples)
	if t := s.parts[part].of(series); s.builder.query.steps == 1 {
		t.omitted += o.samples
	} else {
		t.omissions = append(t.omissions, o)
	}
}

// omissions follows a window over the omissions of a series.
type omissions struct {
	list        []omission // ascending
	first, next int        // those in the window
}

// moveTo moves the window forward to the times after start up to end. It returns how many more samples it then omits.
func (o *omissions) moveTo(start, end int64) (change int) {
	for ; o.next < len(o.list) && o.list[o.next].at <= end; o.next++ {
		change += o.list[o.next].samples
	}
	for ; o.first < o.next && o.list[o.first].at <= start; o.first++ {
		change -= o.list[o.first].samples
	}
	return change
}
