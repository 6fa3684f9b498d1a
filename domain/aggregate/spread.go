package aggregate

import "math"

// Spread holds what the standard deviation needs besides count and sum: the sum of the squared values in twice the
// precision of float64 (a fused multiply-add makes each square exact, and the sum is compensated). This keeps
// Σv²−(Σv)²/n accurate despite cancellation, in any order of adding and merging, whereas running means (Welford) lose
// digits with each merge. As in BLAS' dnrm2 (Blue, TOMS 4, 1978), values whose squares would overflow or underflow are
// summed in scaled form, so a Spread is three sums.
type Spread [3]Compensated

const (
	squaresSmall = iota // of values below 2^-400, times 2^600
	squaresUsual
	squaresLarge // of values above 2^400, times 2^-600
)

var spread = Measure{Detail: DetailSpread, Sums: 3, add: func(sums []Compensated, values []float64) {
	(*Spread)(sums).addAll(values)
}}

func deviation(_ *Query, c *Cell, sums []Compensated) (float64, error) {
	return finite((*Spread)(sums).deviation(c.Partial))
}

const (
	spreadMin    = 0x1p-400
	spreadMax    = 0x1p400
	spreadFactor = 0x1p600
)

func (s *Spread) add(v float64) {
	switch a := math.Abs(v); {
	case a >= spreadMin && a <= spreadMax:
		addSquare(&s[squaresUsual], v)
	case a > spreadMax:
		addSquare(&s[squaresLarge], v/spreadFactor)
	default:
		addSquare(&s[squaresSmall], v*spreadFactor)
	}
}

// addAll is add for many values. Two independent sums keep the CPU's pipeline full.
func (s *Spread) addAll(values []float64) {
	var one, two Compensated
	i := 0
	for ; i+1 < len(values); i += 2 {
		a, b := values[i], values[i+1]
		if !usual(a) || !usual(b) {
			s.add(a)
			s.add(b)
			continue
		}
		square, other := float64(a*a), float64(b*b)
		one.add(square, math.FMA(a, a, -square))
		two.add(other, math.FMA(b, b, -other))
	}
	if i < len(values) {
		s.add(values[i])
	}
	s[squaresUsual].add(one.High, one.Low)
	s[squaresUsual].add(two.High, two.Low)
}

func usual(v float64) bool { return math.Abs(v) >= spreadMin && math.Abs(v) <= spreadMax }

func addSquare(s *Compensated, v float64) {
	square := float64(v * v)
	s.add(square, math.FMA(v, v, -square))
}

// deviation returns the standard deviation of the population that p and s describe.
func (s *Spread) deviation(p Partial) float64 {
	if p.min == p.max {
		return 0 // exactly, without rounding noise
	}
	// The largest class that has values sets the scale; the squares of the next smaller are added in it.
	squares, next, factor := s[squaresUsual], s[squaresSmall], 1.0
	switch {
	case s[squaresLarge].High != 0:
		squares, next, factor = s[squaresLarge], s[squaresUsual], 1/spreadFactor
	case s[squaresUsual].High == 0:
		squares, next, factor = s[squaresSmall], Compensated{}, spreadFactor
	}
	squares.add(float64(next.High/spreadFactor/spreadFactor), float64(next.Low/spreadFactor/spreadFactor))
	n := float64(p.Count())
	hi, lo := p.scaledSum(factor)
	// (hi+lo)²/n subtracted in double precision: first the exact square of hi, then the rest.
	square := float64(hi * hi)
	rest := math.FMA(hi, hi, -square) + float64(2*hi*lo)
	quotient := square / n
	rest = (math.FMA(-quotient, n, square) + rest) / n
	squares.add(-quotient, -rest)
	return math.Sqrt(max(0, squares.High+squares.Low)/n) / factor
}
