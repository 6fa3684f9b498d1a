package rangefunc

import "github.com/raftmetrics/raftmetrics/domain/aggregate"

// shortMax is the longest window whose samples are reread at each step, in the order in which PromQL adds them.
const shortMax = 64

// slide computes sums and extremes of windows that only move forward, without reading each sample at each step. A
// window consists of the samples before middle, for which it stores the result of every suffix, and the rest, for which
// it keeps a running result. Subtracting the samples that leave would lose precision.
type slide struct {
	disjoint    bool // windows do not overlap
	started     bool
	begin       int // of suffixes
	middle, end int

	suffixes       []aggregate.Compensated // from begin+i to before middle
	rest           aggregate.Compensated   // from middle to before end
	suffixExtremes []float64               // the same for extremes
	restExtreme    float64
}

// reset prepares for another series.
func (s *slide) reset(disjoint bool) { s.disjoint, s.started = disjoint, false }

// rebase makes the window [first, next) the part before middle. It returns false if the stored suffixes are still
// usable.
func (s *slide) rebase(first, next int) bool {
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
	case s.disjoint:
		var all aggregate.Partial // which adds many values faster
		all.AddAll(values[first:next])
		parts := all.Parts()
		return aggregate.Compensated{High: parts.Sum, Low: parts.Compensation}
	}
	return s.longSum(values, first, next)
}

func sumOf(values []float64) (sum aggregate.Compensated) {
	sum.High = values[0]
	for _, v := range values[1:] {
		sum.Add(aggregate.Compensated{High: v})
	}
	return sum
}

// longSum is sum for long windows that overlap.
func (s *slide) longSum(values []float64, first, next int) aggregate.Compensated {
	if s.rebase(first, next) {
		s.suffixes, s.rest = append(s.suffixes[:0],
			make([]aggregate.Compensated, next-first)...), aggregate.Compensated{}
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
	if s.disjoint || next-first <= shortMax {
		return extremeOf(values[first:next], greatest)
	}
	if s.rebase(first, next) {
		s.suffixExtremes = append(s.suffixExtremes[:0], values[first:next]...)
		for i := len(s.suffixExtremes) - 2; i >= 0; i-- {
			s.suffixExtremes[i] = moreExtreme(s.suffixExtremes[i], s.suffixExtremes[i+1], greatest)
		}
	}
	for ; s.end < next; s.end++ {
		if s.end == s.middle {
			s.restExtreme = values[s.end]
		}
		s.restExtreme = moreExtreme(s.restExtreme, values[s.end], greatest)
	}
	if s.end == s.middle {
		return s.suffixExtremes[first-s.begin]
	}
	return moreExtreme(s.suffixExtremes[first-s.begin], s.restExtreme, greatest)
}

func extremeOf(values []float64, greatest bool) float64 {
	v := values[0]
	for _, other := range values[1:] {
		v = moreExtreme(v, other, greatest)
	}
	return v
}

// moreExtreme returns the greater of two values if greatest is set, and otherwise the lesser.
func moreExtreme(a, b float64, greatest bool) float64 {
	if greatest == (b > a) && a != b {
		return b
	}
	return a
}
