package rawdata

import "sort"

// Column has samples of one series, ascending by time, ties in log order. It is immutable and may be shared. The zero
// Column has no samples.
type Column struct {
	first, step int64   // if times is nil, sample i is at first + i*step
	times       []int64 // nil if times are regular, as they mostly are
	values      []float64
}

// NewColumn returns a column of samples, ascending by time. It keeps values, and copies times if they are irregular.
func NewColumn(times []int64, values []float64) Column {
	if len(times) == 0 {
		return Column{}
	}
	c := Column{first: times[0], values: values}
	if len(times) > 1 {
		c.step = times[1] - times[0]
	}
	for i, at := range times {
		if at != c.first+int64(i)*c.step {
			c.times = append(make([]int64, 0, len(times)), times...)
			break
		}
	}
	return c
}

// ColumnOf returns a column of samples, ascending by time, that is valid until times or values change.
func ColumnOf(times []int64, values []float64) Column { return Column{times: times, values: values} }

// NewRegularColumn returns a column of samples at first, first+step and so on. It keeps values.
func NewRegularColumn(first, step int64, values []float64) Column {
	return Column{first: first, step: step, values: values}
}

// Step returns the time between two samples, if it is the same everywhere.
func (c *Column) Step() (step int64, regular bool) { return c.step, c.times == nil }

// Slice returns samples lo to hi, exclusive. They share the memory of c.
func (c *Column) Slice(lo, hi int) Column {
	part := Column{first: c.At(lo), step: c.step, values: c.values[lo:hi:hi]}
	if c.times != nil {
		part.times = c.times[lo:hi:hi]
	}
	return part
}

// Len returns the number of samples.
func (c *Column) Len() int { return len(c.values) }

// At returns the time of sample i, in microseconds.
func (c *Column) At(i int) int64 {
	if c.times != nil {
		return c.times[i]
	}
	return c.first + int64(i)*c.step
}

// Values returns the values; callers must not change them.
func (c *Column) Values() []float64 { return c.values }

// Times returns the times of samples lo to hi, exclusive. It may use scratch for them; callers must not change them.
func (c *Column) Times(lo, hi int, scratch []int64) []int64 {
	if c.times != nil {
		return c.times[lo:hi]
	}
	scratch = scratch[:0]
	for i := lo; i < hi; i++ {
		scratch = append(scratch, c.first+int64(i)*c.step)
	}
	return scratch
}

// From returns the least index from lo on whose sample is at or after time at.
func (c *Column) From(lo int, at int64) int {
	n := len(c.values)
	switch {
	case lo >= n || c.At(lo) >= at:
		return lo
	case c.At(n-1) < at:
		return n
	case c.times != nil:
		return lo + sort.Search(n-lo, func(i int) bool { return c.times[lo+i] >= at })
	case c.step == 0:
		return n
	}
	return int((at-c.first-1)/c.step) + 1
}
