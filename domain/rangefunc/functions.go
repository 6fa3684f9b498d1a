package rangefunc

import (
	"math"
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// value returns the value of the function in the window, and whether it has one.
func (w *window) value() (v float64, ok bool) {
	n := w.next - w.first + w.omitted
	if n == 0 {
		return 0, false
	}
	last := w.values[w.next-1]
	switch w.function {
	case Newest:
		return last, !metric.IsStale(last)
	case LastOverTime:
		return last, true
	case PresentOverTime:
		return 1, true
	case CountOverTime:
		return float64(n), true
	case SumOverTime:
		sum := w.slide.sum(w.values, w.first, w.next)
		return sum.High + sum.Low, true
	case AvgOverTime:
		sum := w.slide.sum(w.values, w.first, w.next)
		return sum.High/float64(n) + sum.Low/float64(n), true
	case MinOverTime, MaxOverTime:
		return w.slide.extreme(w.values, w.first, w.next, w.function == MaxOverTime), true
	case QuantileOverTime:
		return w.quantile(), true
	case StdvarOverTime:
		return variance(w.values[w.first:w.next]), true
	case StddevOverTime:
		return math.Sqrt(variance(w.values[w.first:w.next])), true
	case Changes, Resets:
		first, next := w.events.between(w.first, w.next)
		return float64(next - first), true
	default:
		if n == 1 {
			return 0, false
		}
		return w.trend(), true
	}
}

// trend returns the value of a function that needs two samples or more.
func (w *window) trend() float64 {
	last, before := w.values[w.next-1], w.values[w.next-2]
	switch w.function {
	case IDelta:
		return last - before
	case IRate:
		if last >= before {
			last -= before
		}
		return last / seconds(millis(w.times[w.next-1])-millis(w.times[w.next-2]))
	case Deriv:
		slope, _ := w.regression(millis(w.times[w.first]))
		return slope
	case PredictLinear:
		slope, intercept := w.regression(w.at)
		return slope*w.part.Parameter + intercept // fused wherever PromQL's is
	default:
		return w.extrapolated()
	}
}

func seconds(milliseconds int64) float64 { return float64(milliseconds) / 1000 }

// extrapolated returns a rate, increase or delta, extrapolated to the ends of the range as PromQL does.
func (w *window) extrapolated() float64 {
	first, counter := w.values[w.first], w.function != Delta
	v := w.values[w.next-1] - first
	if counter {
		v = w.withResets(v)
	}
	firstAt, lastAt := millis(w.times[w.first]), millis(w.times[w.next-1])
	toStart, toEnd, sampled := seconds(firstAt-(w.at-w.width)), seconds(w.at-lastAt), seconds(lastAt-firstAt)
	average := sampled / float64(w.next-w.first+w.omitted-1)
	far := average * 1.1 // a larger gap means that the series starts or ends inside the range
	if toStart >= far {
		toStart = average / 2
	}
	if counter && v > 0 && first >= 0 {
		toStart = min(toStart, sampled*(first/v)) // a counter cannot be extrapolated below zero
	}
	if toEnd >= far {
		toEnd = average / 2
	}
	factor := (sampled + toStart + toEnd) / sampled
	if w.function == Rate {
		factor /= w.part.Range.Seconds()
	}
	return v * factor
}

// withResets adjusts an increase for the counter resets in the window.
func (w *window) withResets(increase float64) float64 {
	first, next := w.events.between(w.first, w.next)
	if !w.slide.disjoint && next-first > shortMax {
		lost := w.slide.longSum(w.events.before, first, next)
		lost.Add(aggregate.Compensated{High: increase})
		return lost.High + lost.Low
	}
	for _, lost := range w.events.before[first:next] {
		increase += lost
	}
	return increase
}

// events are the samples of a series that differ from their predecessor, or only the decreases, which are counter
// resets.
type events struct {
	indexes  []int     // ascending
	before   []float64 // the value before each
	from, to int       // the last result of between
}

// find finds the events that a function counts or adds up.
func (e *events) find(values []float64, f Function) {
	*e = events{indexes: e.indexes[:0], before: e.before[:0]}
	if len(values) == 0 || f != Rate && f != Increase && f != Resets && f != Changes {
		return
	}
	before := values[0]
	for i, v := range values {
		if v < before || f == Changes && v > before {
			e.indexes, e.before = append(e.indexes, i), append(e.before, before)
		}
		before = v
	}
}

// between returns the events between any two of the samples [first, next). The arguments must not decrease from call to
// call.
func (e *events) between(first, next int) (from, to int) {
	for e.from < len(e.indexes) && e.indexes[e.from] <= first {
		e.from++
	}
	for e.to < len(e.indexes) && e.indexes[e.to] < next {
		e.to++
	}
	return e.from, e.to
}

// quantile interpolates between the two values around the rank of the quantile. The expressions are those of PromQL,
// so that the compiler fuses the same products and sums in both.
func (w *window) quantile() float64 {
	w.scratch = append(w.scratch[:0], w.values[w.first:w.next]...)
	rank := w.part.Parameter * float64(len(w.scratch)-1)
	weight := rank - math.Floor(rank)
	lower := aggregate.SelectRank(w.scratch, int(rank)+1)
	if weight == 0 {
		return lower
	}
	upper := extremeOf(w.scratch[int(rank)+1:], false)
	if math.Float64bits(lower) == math.Float64bits(upper) { // Interpolating could round or underflow.
		return lower
	}
	return lower*(1-weight) + upper*weight
}

// variance returns the population variance by Welford's method with compensated sums. PromQL uses the same method;
// another one would round differently where the values are large and close together.
func variance(values []float64) float64 {
	var mean, squares aggregate.Compensated
	for i, v := range values {
		distance := v - (mean.High + mean.Low)
		mean.Add(aggregate.Compensated{High: distance / float64(i+1)})
		squares.Add(aggregate.Compensated{High: float64(distance * (v - (mean.High + mean.Low)))})
	}
	return (squares.High + squares.Low) / float64(len(values))
}

// regression returns the least-squares line through the window: its slope per second, and its value at a millisecond.
func (w *window) regression(origin int64) (slope, intercept float64) {
	values := w.values[w.first:w.next]
	if !slices.ContainsFunc(values, func(v float64) bool { return v != values[0] }) {
		return 0, values[0]
	}
	var xs, ys, products, squares aggregate.Compensated
	for i, at := range w.times[w.first:w.next] {
		x := seconds(millis(at) - origin)
		xs.Add(aggregate.Compensated{High: x})
		ys.Add(aggregate.Compensated{High: values[i]})
		products.Add(aggregate.Compensated{High: float64(x * values[i])}) // the conversion forbids a fused multiply-add
		squares.Add(aggregate.Compensated{High: float64(x * x)})
	}
	n, x, y := float64(len(values)), xs.High+xs.Low, ys.High+ys.Low
	slope = (products.High + products.Low - x*y/n) / (squares.High + squares.Low - x*x/n)
	return slope, y/n - slope*x/n
}
