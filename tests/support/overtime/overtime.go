// Package overtime computes rates and time-weighted values from whole series, as docs/api/query.md defines them, and by
// the simplest means. It shares no code with the product.
package overtime

import (
	"math"
	"math/big"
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
	Fills            bool  // the request has fill
	Hold             int64 // how long a value holds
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

// end returns To, or the end of its millisecond if To is the last instant of that.
func (q Query) end() int64 {
	if (q.To+1)%1000 == 0 {
		return q.To + 1
	}
	return q.To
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
	end := q.heldEnd(w)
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
func (q Query) heldEnd(w Window) int64 {
	const minute = 60 * second
	if q.OpenTo && q.From < q.Now {
		q.To = q.Now
		return q.end()
	}
	if missing := (minute - q.To%minute) % minute; (missing == second || missing == second/1000) &&
		q.From%minute == 0 && (w.End-w.Start)%minute == 0 {
		return q.To + missing
	}
	return q.end()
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
	until = min(until, p.At+q.Hold)
	return until, isLast
}
