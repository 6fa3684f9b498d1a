package rangefunc

import "github.com/raftmetrics/raftmetrics/domain/aggregate"

// shortMax is the longest window whose samples are read anew at each step, in the order in which PromQL adds them.
const shortMax = 64

// slide computes sums and extremes of windows that only move forward, without reading each sample at each step. A window
// consists of a part before middle, of which it has the result from each sample on, and the rest, whose result grows.
// Subtracting samples that leave would lose digits.
type slide struct {
	apart       bool // windows do not overlap
	started     bool
	begin       int // of suffixes
	middle, end int

	suffixes []aggregate.Compensated // from begin+i to before middle
	rest     aggregate.Compensated   // from middle to before end
	least    []float64               // the same for extremes
	restMost float64
}

// reset prepares for another series.
func (s *slide) reset(apart bool) { s.apart, s.started = apart, false }

// turn makes the window [first, next) the part before middle. It returns false if that need not be.
func (s *slide) turn(first, next int) bool {
	if s.started && first < s.middle {
		return false
	}
	s.started, s.begin, s.middle, s.end = true, first, next, next
	return true
}

// sum returns the sum of values[first:next].
func (s *slide) sum(values []float64, first, next int) (sum aggregate.Compensated) {
	switch {
	case next-first <= shortMax:
		return sumOf(values[first:next])
	case s.apart:
		var all aggregate.Partial // which adds many values faster
		all.AddAll(values[first:next])
		parts := all.Parts()
		return aggregate.Compensated{High: parts.Sum, Low: parts.Compensation}
	}
	return s.long(values, first, next)
}

func sumOf(values []float64) (sum aggregate.Compensated) {
	sum.High = values[0]
	for _, v := range values[1:] {
		sum.Add(aggregate.Compensated{High: v})
	}
	return sum
}

// long is sum for long windows that overlap.
func (s *slide) long(values []float64, first, next int) aggregate.Compensated {
	if s.turn(first, next) {
		s.suffixes, s.rest = append(s.suffixes[:0], make([]aggregate.Compensated, next-first)...), aggregate.Compensated{}
		sum := aggregate.Compensated{}
		for i := next - 1; i >= first; i-- {
			sum.Add(aggregate.Compensated{High: values[i]})
			s.suffixes[i-first] = sum
		}
	}
	for ; s.end < next; s.end++ {
		s.rest.Add(aggregate.Compensated{High: values[s.end]})
	}
	sum := s.suffixes[first-s.begin]
	sum.Add(s.rest)
	return sum
}

// extreme returns the greatest of values[first:next], or the least.
func (s *slide) extreme(values []float64, first, next int, greatest bool) float64 {
	if s.apart || next-first <= shortMax {
		return extremeOf(values[first:next], greatest)
	}
	if s.turn(first, next) {
		s.least = append(s.least[:0], values[first:next]...)
		for i := len(s.least) - 2; i >= 0; i-- {
			s.least[i] = further(s.least[i], s.least[i+1], greatest)
		}
	}
	for ; s.end < next; s.end++ {
		if s.end == s.middle {
			s.restMost = values[s.end]
		}
		s.restMost = further(s.restMost, values[s.end], greatest)
	}
	if s.end == s.middle {
		return s.least[first-s.begin]
	}
	return further(s.least[first-s.begin], s.restMost, greatest)
}

func extremeOf(values []float64, greatest bool) float64 {
	v := values[0]
	for _, other := range values[1:] {
		v = further(v, other, greatest)
	}
	return v
}

// further returns the greater of two values, or the less.
func further(a, b float64, greatest bool) float64 {
	if greatest == (b > a) && a != b {
		return b
	}
	return a
}
