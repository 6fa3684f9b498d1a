package rangefunc

import (
	"math"
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/rawdata"
)

// points are the samples of a series as PromQL sees them: exact to milliseconds, the last one of each counts.
type points struct {
	times  []int64 // milliseconds since 1970, ascending
	values []float64
	stale  bool // some values are stale markers
}

// load replaces p by the samples in columns. It returns false if they have values for which only the engine has rules.
func (p *points) load(columns []rawdata.Column) bool {
	p.times, p.values, p.stale = p.times[:0], p.values[:0], false
	for i := range columns {
		c := &columns[i]
		if c.Len() == 0 {
			continue
		}
		for _, v := range c.Values() {
			if v-v == 0 {
				continue
			}
			if !metric.IsStale(v) {
				return false
			}
			p.stale = true
		}
		first := metric.Timestamp(c.At(0)).UnixMilli()
		step, regular := c.Step()
		if n := len(p.times); regular && step >= microsPerMilli && step%microsPerMilli == 0 && (n == 0 || p.times[n-1] < first) {
			p.times = slices.Grow(p.times, c.Len())[:n+c.Len()]
			for i := n; i < len(p.times); i++ {
				p.times[i] = first
				first += step / microsPerMilli
			}
			p.values = append(p.values, c.Values()...)
			continue
		}
		p.addEach(c)
	}
	return true
}

// addEach adds samples of which some may be in the same millisecond.
func (p *points) addEach(c *rawdata.Column) {
	n, last := len(p.times), int64(math.MinInt64)
	if n > 0 {
		last = p.times[n-1]
	}
	times, values := slices.Grow(p.times, c.Len())[:n+c.Len()], slices.Grow(p.values, c.Len())[:n+c.Len()]
	for i, v := range c.Values() {
		if at := metric.Timestamp(c.At(i)).UnixMilli(); at != last {
			times[n], last = at, at
			n++
		}
		values[n-1] = v
	}
	p.times, p.values = times[:n], values[:n]
}

// dropStale removes the stale markers: functions of ranges do not see them.
func (p *points) dropStale() {
	if !p.stale {
		return
	}
	kept := 0
	for i, v := range p.values {
		if v == v {
			p.times[kept], p.values[kept] = p.times[i], v
			kept++
		}
	}
	p.times, p.values = p.times[:kept], p.values[:kept]
}
