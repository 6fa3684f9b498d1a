package aggregate

import "math"

// Compensated is a compensated sum like that of Partial, as two plain numbers, but without overflow scaling: a sum that
// overflowed is not finite.
type Compensated struct{ High, Low float64 } //nolint:recvcheck // small value: read by copy, added to in place

// Add adds another sum.
func (s *Compensated) Add(o Compensated) { s.add(o.High, o.Low) }

func (s *Compensated) add(hi, lo float64) {
	sum, err := twoSum(s.High, hi)
	s.High = sum
	s.Low += err + lo
}

// Value returns the sum, or ErrOverflow.
func (s Compensated) Value() (float64, error) { return finite(s.High + s.Low) }

func finite(v float64) (float64, error) {
	if math.IsNaN(v) || math.IsInf(v, 0) {
		return 0, ErrOverflow
	}
	return v, nil
}

// Steps holds what Increase, Delta and Rate need for a cell. Each field is a sum over series.
type Steps struct {
	Increase Compensated // of the steps that end in the cell, adjusted for resets
	Delta    Compensated // of the steps that end in the cell, unadjusted
	// Slope sums, over the series whose last sample in the range lies in the cell, the increase over the whole range
	// divided by the seconds between the first and last sample. A series with no time between them adds nothing.
	Slope Compensated
}

func (s *Steps) merge(o Steps) {
	s.Increase.add(o.Increase.High, o.Increase.Low)
	s.Delta.add(o.Delta.High, o.Delta.Low)
	s.Slope.add(o.Slope.High, o.Slope.Low)
}

// step adds the steps of a series from the value base to the value last; resets is the sum of the values before each
// counter reset in between. Steps telescope between resets, and a reset from a to b counts as b, which is a more than
// the difference. step adds the series' increase to grown.
func (s *Steps) step(base, last float64, resets Compensated, grown *Compensated) {
	delta, err := twoSum(last, -base)
	s.Delta.add(delta, err)
	resets.add(delta, err)
	s.Increase.add(resets.High, resets.Low)
	grown.add(resets.High, resets.Low)
}

// slope returns the growth per second of a series between its edges, or 0 if they have the same time.
func (e *Edge) slope() float64 {
	if e.Last.At == e.First.At {
		return 0
	}
	return (e.Increase.High + e.Increase.Low) / seconds(e.Last.At-e.First.At)
}

func increase(_ *Query, c *Cell, _ []Compensated) (float64, error) {
	return c.Partial.more.Steps.Increase.Value()
}

func delta(_ *Query, c *Cell, _ []Compensated) (float64, error) {
	return c.Partial.more.Steps.Delta.Value()
}

// rateOfSteps is the rate without a timeline: the increase over the window's whole width, or the sum of the slopes.
func rateOfSteps(q *Query, c *Cell, _ []Compensated) (float64, error) {
	if q.window.IsZero() {
		return c.Partial.more.Steps.Slope.Value()
	}
	grown, err := c.Partial.more.Steps.Increase.Value()
	if err != nil {
		return 0, err
	}
	return finite(grown / seconds(q.window.End(c.Start)-c.Start))
}
