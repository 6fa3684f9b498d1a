// Package overtime computes rates and time-weighted values from whole series, as docs/api/query.md defines them, and by
// the simplest means. It shares no code with the product.
package overtime

import (
	"math"
	"math/big"
	"slices"
	"time"
)

// Point is a sample, with its time in microseconds.
type Point struct {
	At    int64
	Value float64
}

// Series is all samples of a series, ascending by time, and in the order of writing within one time.
type Series []Point

// Query is a request without its windows and groups.
type Query struct {
	From, To         int64 // both included
	OpenFrom, OpenTo bool  // the request has no such end
	Now              int64
	EndsNow          bool  // from is relative
	Hold             int64 // 0: the default
	Passes           func(value float64) bool
	Selected         []Series // of all groups
}

// Window is the time from Start to End, which is exclusive. The zero Window stands for a query without windows.
type Window struct{ Start, End int64 }

const (
	second    = 1e6
	staleBits = 0x7ff0000000000002
	nanBits   = 0x7ff8000000000001
)

func isFinite(value float64) bool { return !math.IsNaN(value) && !math.IsInf(value, 0) }

func (w Window) overlap(start, end int64) int64 {
	if w != (Window{}) {
		start, end = max(start, w.Start), min(end, w.End)
	}
	return max(0, end-start)
}

// sum adds products without rounding, and keeps the largest factor.
type sum struct {
	total   big.Rat
	largest float64
}

func (s *sum) add(value float64, micros int64) {
	s.largest = max(s.largest, math.Abs(value))
	if micros > 0 {
		var product big.Rat
		s.total.Add(&s.total, product.Mul(new(big.Rat).SetFloat64(value), big.NewRat(micros, 1)))
	}
}

func (s *sum) over(micros int64) float64 {
	quotient, _ := new(big.Rat).Quo(&s.total, big.NewRat(micros, 1)).Float64()
	return quotient
}

// counters returns those of the series that have samples in the range, with these and the one before them.
func (q Query) counters(all []Series) (cut []Series) {
	for _, s := range all {
		s = slices.DeleteFunc(slices.Clone(s), func(p Point) bool {
			return p.At > q.To || !isFinite(p.Value) || !q.Passes(p.Value)
		})
		if first := slices.IndexFunc(s, func(p Point) bool { return p.At >= q.From }); first >= 0 {
			cut = append(cut, s[max(0, first-1):])
		}
	}
	return cut
}

func extentOf(all []Series) (first, last int64) {
	first, last = math.MaxInt64, math.MinInt64
	for _, s := range all {
		first, last = min(first, s[0].At), max(last, s[len(s)-1].At)
	}
	return first, last
}

// Rate is the growth per second of a group in a window.
type Rate struct {
	Value     float64
	Magnitude float64 // of the numbers that went into it, by which to measure an error
	Known     bool    // the window has a sample, lies between two, or follows one of a series that is still reporting
}

// Rate returns the rate of a group's counters.
func (q Query) Rate(group []Series, w Window) Rate {
	inside := q.counters(group)
	if len(inside) == 0 {
		return Rate{}
	}
	wider, context := q, q.context()
	wider.From -= context
	if q.To < q.Now {
		wider.To += context
	}
	counters := wider.counters(group)
	first, last := extentOf(counters)
	part := Window{Start: max(q.From, first), End: min(q.To+1, last)}
	switch {
	case w != (Window{}):
		part = q.rangeOfWindows()
	case len(counters) == 1 || part.Start == part.End:
		return sumOfSlopes(inside)
	}
	end := part.End
	isInstant := w != (Window{}) && end <= q.To && end == max(part.Start, w.Start)
	if isInstant || (w != Window{} && wider.To > q.To) {
		part.End = min(end, q.To) + 1
	}
	var spread sum
	sudden, known := q.suddenGrowth(inside, w)
	for _, s := range counters {
		for _, step := range q.reachingEnds(stepsOf(s), part, end) {
			overlap := w.overlap(max(step.start, part.Start), min(step.end, part.End))
			spread.add(step.speed, overlap)
			known = known || (overlap > 0 && w.End > first)
		}
	}
	if !known {
		return Rate{}
	}
	micros := w.overlap(part.Start, part.End)
	suddenMicros := micros
	if isInstant {
		suddenMicros = w.End - w.Start
	}
	magnitude := spread.largest + largestOf(counters)*second/float64(micros)
	return Rate{Value: spread.over(micros) + sudden.over(suddenMicros), Magnitude: magnitude, Known: true}
}

// suddenGrowth returns the growth between equal timestamps in a window, and whether that has samples.
func (q Query) suddenGrowth(counters []Series, w Window) (sudden *sum, hasSamples bool) {
	sudden = &sum{}
	for _, s := range counters {
		for i, p := range s {
			if p.At < q.From || w.overlap(p.At, p.At+1) == 0 {
				continue
			}
			hasSamples = true
			if i > 0 && s[i-1].At == p.At {
				sudden.add(growth(s[i-1], p), second)
			}
		}
	}
	return sudden, hasSamples
}

// context returns how far around the range samples count. It is for ranges of few samples.
func (q Query) context() (context int64) {
	r, samples := q.rangeOfWindows(), 0
	for _, s := range q.counters(q.Selected) {
		samples += len(s) - slices.IndexFunc(s, func(p Point) bool { return p.At >= q.From })
		steps := stepsOf(s)
		if len(steps) == 0 {
			continue
		}
		last := steps[len(steps)-1]
		reach, silence := (last.end-last.start)*3/2, r.End-last.end
		if !q.OpenFrom && reach > r.End-r.Start {
			context = max(context, reach)
		}
		if q.To < q.Now && silence > reach && silence <= 16*reach {
			context = max(context, 3*silence)
		}
	}
	return int64(min(float64(context), float64(1_000_000/samples)*float64(r.End-r.Start+second)))
}

func largestOf(all []Series) (largest float64) {
	for _, s := range all {
		for _, p := range s {
			largest = max(largest, math.Abs(p.Value))
		}
	}
	return largest
}

// rangeOfWindows returns the time that the windows of a rate divide.
func (q Query) rangeOfWindows() Window {
	first, last := extentOf(q.counters(q.Selected))
	part := Window{Start: q.From, End: min(q.end(), max(q.Now, last))}
	if q.OpenFrom {
		part.Start = first
	}
	if q.OpenTo {
		part.End = last
	}
	return part
}

// end returns To, or the end of its millisecond if To is the last instant of that.
func (q Query) end() int64 {
	if (q.To+1)%1000 == 0 {
		return q.To + 1
	}
	return q.To
}

func growth(from, to Point) float64 {
	if to.Value < from.Value {
		return to.Value
	}
	return to.Value - from.Value
}

func sumOfSlopes(counters []Series) Rate {
	rate := Rate{Known: true}
	for _, s := range counters {
		var grown sum
		for i := 1; i < len(s); i++ {
			grown.add(growth(s[i-1], s[i]), second)
		}
		if micros := s[len(s)-1].At - s[0].At; micros > 0 {
			rate.Value += grown.over(micros)
			rate.Magnitude += largestOf([]Series{s}) * float64(len(s)) * second / float64(micros)
		}
	}
	return rate
}

type step struct {
	start, end int64
	speed      float64
}

// stepsOf returns the steps that have a duration.
func stepsOf(s Series) (steps []step) {
	for i := 1; i < len(s); i++ {
		if micros := s[i].At - s[i-1].At; micros > 0 {
			steps = append(steps, step{s[i-1].At, s[i].At, growth(s[i-1], s[i]) / (float64(micros) / second)})
		}
	}
	return steps
}

// reachingEnds extends the outer steps to the ends of the range that are within one and a half of them.
func (q Query) reachingEnds(steps []step, r Window, end int64) []step {
	if len(steps) == 0 {
		return nil
	}
	first, last := steps[0], steps[len(steps)-1]
	if first.start <= q.To && 2*(first.start-r.Start) <= 3*(first.end-first.start) {
		steps[0].start = min(first.start, r.Start)
	}
	if last.end <= q.Now {
		end = min(end, q.Now)
	}
	if 2*(end-last.end) <= 3*(last.end-last.start) {
		steps[len(steps)-1].end = max(last.end, r.End)
	}
	return steps
}

// Held is the time-weighted result of a group in a window.
type Held struct {
	Integral, Seconds float64
	AfterLast         float64 // the seconds that lie after series' last samples
	Largest           float64 // the largest absolute value of the group, by which to measure an error
	Covered           bool    // a series has a value, whether or not it passes
}

// Held returns the time-weighted result of a group's series.
func (q Query) Held(group []Series, w Window) (h Held) {
	end := q.heldEnd()
	var integral sum
	var passing, afterLast int64
	for _, s := range group {
		for i, p := range s {
			if !isFinite(p.Value) {
				continue
			}
			until, isLast := q.holdsUntil(p, s[i+1:])
			micros := w.overlap(max(p.At, q.From), min(until, end))
			h.Covered = h.Covered || micros > 0
			if q.Passes(p.Value) {
				integral.add(p.Value, micros)
				passing += micros
				if isLast {
					afterLast += micros
				}
			}
		}
	}
	h.Integral, h.Largest = integral.over(second), integral.largest
	h.Seconds, h.AfterLast = float64(passing)/second, float64(afterLast)/second
	return h
}

// heldEnd returns where the range ends.
func (q Query) heldEnd() int64 {
	if !q.OpenTo || q.EndsNow {
		return q.end()
	}
	end := q.From
	for _, s := range q.Selected {
		for _, p := range s {
			if isFinite(p.Value) {
				end = max(end, p.At)
			}
		}
	}
	return end
}

// holdsUntil returns when the value of a sample ends, given the later samples of its series.
func (q Query) holdsUntil(p Point, later Series) (until int64, isLast bool) {
	until, isLast = math.MaxInt64, true
	for _, next := range later {
		if bits := math.Float64bits(next.Value); !math.IsNaN(next.Value) || bits == staleBits || bits == nanBits {
			until = min(until, next.At)
		}
		if isFinite(next.Value) {
			isLast = false
			break
		}
	}
	if isLast {
		until = min(until, q.Now)
	}
	switch {
	case q.Hold > 0:
		until = min(until, p.At+q.Hold)
	case isLast:
		until = min(until, p.At+(24*time.Hour).Microseconds())
	}
	return until, isLast
}
