package rangefunc

import (
	"errors"
	"math"
	"slices"
)

// errNotFinite stops the evaluation of a series whose result only the PromQL engine can compute.
var errNotFinite = errors.New("a result is not finite")

// checkSamples is roughly how many samples are visited between two cancellation checks.
const checkSamples = 1 << 20

// window is a range that slides over the samples of a series, covering the indexes [first, next). It reuses its memory
// from series to series.
type window struct {
	points
	part        *Part
	function    Function // that of part, unless rollups replace samples
	width       int64    // milliseconds
	at          int64    // its inclusive end
	first, next int
	stride      int // how far next last moved
	omitted     int // samples in the window that are not among its points, see Middle and Outline

	omissions omissions
	slide     slide
	events    events
	scratch   []float64
	row       []float64
}

// Scratch is reusable memory for computing one series after another, also across queries. It is not safe for concurrent
// use.
type Scratch struct{ window window }

// evaluate returns the function's values at the steps from first on, with NaN where there is none. It omits the steps
// before and after the lifetime of the series. The values are valid until the next call.
func (w *window) evaluate(
	q *Query, part *Part, f Function, steps Steps, ended func() error,
) (first int, row []float64, err error) {
	w.part, w.function, w.width, w.first, w.next = part, f, part.Range.Milliseconds(), 0, 0
	first, next := w.liveSteps(q)
	first = max(first, steps.First)
	next = max(first, min(next, steps.Next))
	w.slide.reset(q.step >= w.width || q.steps == 1)
	w.events.find(w.values, f)
	w.row = slices.Grow(w.row[:0], next-first)[:next-first]
	visited := 0
	for i := range w.row {
		w.moveTo(part.First + int64(first+i)*q.step)
		v, ok := w.value()
		switch {
		case !ok:
			v = math.NaN()
		case v-v != 0:
			return 0, nil, errNotFinite
		}
		w.row[i] = v
		visited += w.next - w.first
		if visited > checkSamples {
			if err := ended(); err != nil {
				return 0, nil, err
			}
			visited = 0
		}
	}
	return first, w.row, nil
}

// liveSteps returns the steps [first, next) outside of which no range has a sample.
func (w *window) liveSteps(q *Query) (first, next int) {
	switch {
	case len(w.times) == 0:
		return 0, 0
	case q.steps == 1:
		return 0, 1
	}
	stepOf := func(at int64) int { return int(min(max(0, at-w.part.First)/q.step, int64(q.steps-1))) }
	return stepOf(millis(w.times[0])), stepOf(millis(w.times[len(w.times)-1])+w.width) + 1
}

// moveTo moves the end of the window forward to a millisecond.
func (w *window) moveTo(at int64) {
	end := (at+1)*microsPerMilli - 1
	start := end - w.width*microsPerMilli
	w.at = at
	next := afterWithGuess(w.times, w.next, w.stride, end)
	w.next, w.stride = next, next-w.next
	w.first = afterWithGuess(w.times[:w.next], w.first, w.stride, start)
	w.omitted += w.omissions.moveTo(start, end)
}

// afterWithGuess is like after, but first tries the index i+guess, because with regular samples each step advances
// equally far.
func afterWithGuess(times []int64, i, guess int, at int64) int {
	k := i + guess
	if k > 0 && k < len(times) && times[k-1] <= at && times[k] > at {
		return k
	}
	return after(times, i, at)
}

// after returns the index of the first time after at, which must be i or later. It gallops, so it is fast if the result
// is near i.
func after(times []int64, i int, at int64) int {
	step := 1
	for i+step <= len(times) && times[i+step-1] <= at {
		i += step
		step *= 2
	}
	n, _ := slices.BinarySearch(times[i:min(i+step, len(times))], at+1)
	return i + n
}
