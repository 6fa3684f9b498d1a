package rangefunc

import (
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
)

// points are the samples of a series as PromQL sees them.
type points struct {
	times  []int64 // microseconds since 1970, ascending; may be the memory of a column
	values []float64

	ownTimes  []int64
	ownValues []float64
}

// filter removes the stale markers unless f needs them. It returns false if there are values that only the PromQL
// engine can handle, or if f would have to drop some, of which only the engine warns.
func (p *points) filter(f Function) bool {
	i := nextSpecial(p.times, p.values, 0)
	if i == len(p.times) {
		return true
	}
	// The kept samples are copied in long runs, since dropped ones are rare.
	times, values := slices.Grow(p.ownTimes[:0], len(p.times)), slices.Grow(p.ownValues[:0], len(p.times))
	first := 0
	for ; i < len(p.times); i = nextSpecial(p.times, p.values, i+1) {
		v := p.values[i]
		isID := metric.IsEventIDPart(v)
		if !metric.IsFinite(v) && !metric.IsStale(v) && !isID {
			return false
		}
		shadowed := !isID && i+1 < len(p.times) && millis(p.times[i+1]) == millis(p.times[i])
		if shadowed && f.needsDistinctTimes() {
			return false
		}
		if isID || (shadowed && f == LastOverTime) || (v != v && f != Newest) {
			times, values, first = append(times, p.times[first:i]...), append(values, p.values[first:i]...), i+1
		}
	}
	times, values = append(times, p.times[first:]...), append(values, p.values[first:]...)
	p.times, p.values, p.ownTimes, p.ownValues = times, values, times, values
	return true
}

// gather sets times and values to all samples in columns. It copies them unless one column has them in that form.
func (p *points) gather(columns []rawdata.Column) {
	if len(columns) == 1 {
		if _, regular := columns[0].Step(); !regular {
			p.times, p.values = columns[0].Times(0, columns[0].Len(), nil), columns[0].Values()
			return
		}
	}
	n := rawdata.LenOf(columns)
	times, values := slices.Grow(p.ownTimes[:0], n), slices.Grow(p.ownValues[:0], n)
	for i := range columns {
		c := &columns[i]
		times = append(times, c.Times(0, c.Len(), times[len(times):])...)
		values = append(values, c.Values()...)
	}
	p.times, p.values, p.ownTimes, p.ownValues = times, values, times, values
}

// denseSamples is the number of samples per step beyond which searching the newest costs less than visiting all.
const denseSamples = 8

// gatherNewest is gather for a plain selector. It takes only the last sample that each column has up to each step.
func (p *points) gatherNewest(columns []rawdata.Column, q *Query, part *Part) {
	times, values := p.ownTimes[:0], p.ownValues[:0]
	first, stride := 0, 0 // the next sample of columns[0], and how far it last moved
	for step := 0; step < q.steps && len(columns) > 0; {
		c := &columns[0]
		end := (part.First + int64(step)*q.step + 1) * microsPerMilli
		next := first + stride
		if next == 0 || next >= c.Len() || c.At(next-1) >= end || c.At(next) < end {
			next = c.From(first, end)
		}
		if next > first {
			times, values = append(times, c.At(next-1)), append(values, c.Values()[next-1])
		}
		first, stride = next, next-first
		if next == c.Len() {
			columns, first = columns[1:], 0
		} else {
			step++
		}
	}
	p.times, p.values, p.ownTimes, p.ownValues = times, values, times, values
}

// nextSpecial returns the first index from i on whose value is not finite, or whose time is less than a millisecond
// before the next one; len(times) if there is none.
func nextSpecial(times []int64, values []float64, i int) int {
	values = values[:len(times)]
	for ; i < len(times)-1; i++ {
		if v := values[i]; v-v != 0 || times[i+1]-times[i] < microsPerMilli {
			return i
		}
	}
	if i < len(times) && metric.IsFinite(values[i]) {
		i++
	}
	return i
}

// millis returns the millisecond of a time in microseconds.
func millis(at int64) int64 { return metric.Timestamp(at).UnixMilli() }
