package rawdata

import "math"

// Windows are time ranges of equal Width that start every Step, one of them at Start; all in microseconds. A query
// such as rate(x[5m]) at every hour needs only the samples in them. Windows without gaps between them, such as the zero
// value, cover all time.
type Windows struct{ Start, Step, Width int64 }

// HaveGaps reports whether some times are in no window.
func (w Windows) HaveGaps() bool { return w.Width > 0 && w.Step > w.Width }

// Next returns the first window that ends at or after a time. Both ends belong to it.
func (w Windows) Next(at int64) (from, to int64) {
	if !w.HaveGaps() {
		return math.MinInt64, math.MaxInt64
	}
	into := (at - w.Start) % w.Step
	if into < 0 {
		into += w.Step
	}
	from = at - into
	if into >= w.Width {
		from += w.Step
	}
	return from, from + w.Width - 1
}

// Overlap reports whether a window has one of the times between from and to, both included.
func (w Windows) Overlap(from, to int64) bool {
	next, _ := w.Next(from)
	return next <= to
}
