package rangefunc

import (
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// Middle has the few points that stand for all samples of a series in a span, for one function and any range that
// covers the span. For a counter they are the first and the last sample, and the two around each reset.
type Middle struct {
	Span    metric.Interval // whole hours where there are rollups, so that it splits none
	times   []int64
	values  []float64
	samples int // for which the points stand
}

// RestoreMiddle returns the middle of a whole range that has these Points, and charges it to the memory budget of q. It
// keeps the slices.
func (q Query) RestoreMiddle(times []int64, values []float64, samples int) (*Middle, error) {
	m := &Middle{Span: metric.AllTime, times: times, values: values, samples: samples}
	return m, q.reserve(m.Bytes())
}

// Points returns the points, which callers must not change, and the number of samples for which they stand.
func (m *Middle) Points() (times []int64, values []float64, samples int) {
	return m.times, m.values, m.samples
}

// HasMiddle reports whether a Middle can stand for samples of the function.
func (f Function) HasMiddle() bool {
	switch f {
	case Rate, Increase, Delta, Resets,
		SumOverTime, AvgOverTime, MinOverTime, MaxOverTime, CountOverTime, LastOverTime, PresentOverTime:
		return true
	default:
		return false
	}
}

// HasMiddles reports whether a part has a single range, and a function for which a Middle can stand for samples.
func (q Query) HasMiddles(part int) bool { return q.steps == 1 && q.parts[part].Function.HasMiddle() }

// IsEmpty reports whether the series has no sample in the span.
func (m *Middle) IsEmpty() bool { return m.samples == 0 }

// isFinite reports false if a sum has overflowed.
func (m *Middle) isFinite() bool {
	return !slices.ContainsFunc(m.values, func(v float64) bool { return !metric.IsFinite(v) })
}

// middleBytes is the memory of a middle in a map, without its points.
const middleBytes = 112

// Bytes returns the memory in use.
func (m *Middle) Bytes() int64 { return int64(middleBytes + 8*cap(m.times) + 8*cap(m.values)) }

// fill appends what stands for the points of a series. With areCounts each value is a number of samples.
func (m *Middle) fill(p *points, f Function, areCounts bool) {
	first, next := p.within(m.Span)
	times, values := p.times[first:next], p.values[first:next]
	if len(values) == 0 {
		return
	}
	m.samples = len(values)
	if areCounts {
		m.samples = int(sumOf(values).High)
	}
	keep := func(i int, v float64) {
		m.times = append(m.times, times[i])
		m.values = append(m.values, v)
	}
	switch last := len(values) - 1; f {
	case CountOverTime, LastOverTime, PresentOverTime:
		keep(last, values[last])
	case MinOverTime, MaxOverTime:
		keep(last, extremeOf(values, f == MaxOverTime))
	case SumOverTime, AvgOverTime:
		sum := sumOf(values)
		keep(0, sum.High)
		if sum.Low != 0 {
			keep(last, sum.Low)
		}
	default:
		for i, v := range values {
			if i == 0 || i == last || (f != Delta && (v < values[i-1] || values[i+1] < v)) {
				keep(i, v)
			}
		}
	}
}

// extend adds the points of a series that follow those of the middle, and come before a time.
func (m *Middle) extend(p *points, f Function, before int64) {
	m.Span.To = before - 1
	samples := m.samples + len(p.values)
	m.fill(p, f, false)
	m.samples = samples
	m.condense(f)
}

// join adds the middle of the times that follow.
func (m *Middle) join(next *Middle, f Function) {
	isShort := len(m.values) < condenseSamplesMin // A long one has many resets, which would be copied again and again.
	m.times = append(m.times, next.times...)
	m.values = append(m.values, next.values...)
	m.samples += next.samples
	if isShort {
		m.condense(f)
	}
}

// condense replaces the points by those that stand for them.
func (m *Middle) condense(f Function) {
	all, samples := points{times: m.times, values: m.values}, m.samples
	m.times, m.values = nil, nil
	m.fill(&all, f, false)
	m.samples = samples
}

// insertMiddle replaces the points in the span of a middle by its own. It returns how many samples these omit.
func (p *points) insertMiddle(m *Middle) (omitted int) {
	first, next := p.within(m.Span)
	p.ownTimes = slices.Replace(append(p.ownTimes[:0], p.times...), first, next, m.times...)
	p.ownValues = slices.Replace(append(p.ownValues[:0], p.values...), first, next, m.values...)
	p.times, p.values = p.ownTimes, p.ownValues
	return m.samples - len(m.values)
}

// within returns the indexes [first, next) of the points in a span.
func (p *points) within(span metric.Interval) (first, next int) {
	first = after(p.times, 0, span.From-1)
	return first, after(p.times, first, span.To)
}
