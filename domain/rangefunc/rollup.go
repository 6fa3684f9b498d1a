package rangefunc

import (
	"time"

	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// Rollup summarizes all samples of a series in one hour. They are finite, none is -0, and no two are in the same
// millisecond.
type Rollup struct {
	Start    int64 // microseconds since 1970
	Count    int64
	Min, Max float64
}

const (
	hourMicros = int64(time.Hour / time.Microsecond)
	// shortestRollupRange is the shortest range and step for which rollups are read. The hours at both ends of each
	// range are read as samples, so with less there is nothing to gain.
	shortestRollupRange = 6 * time.Hour
)

// UsesRollups reports whether rollups give exactly the result of a part, and faster than samples.
func (q Query) UsesRollups(part int) bool {
	p := &q.parts[part]
	exact := p.Function == CountOverTime || p.Function == MinOverTime || p.Function == MaxOverTime ||
		p.Function == PresentOverTime
	return exact && p.Range >= shortestRollupRange && (q.steps == 1 || q.step >= shortestRollupRange.Milliseconds())
}

// SplitsHour reports whether a range of a part covers only some of the hour that begins at start. A rollup cannot
// replace the samples of such an hour.
func (q Query) SplitsHour(part int, start int64) bool {
	return q.splits(part, metric.Interval{From: start, To: start + hourMicros - 1})
}

// splits reports whether a range of a part covers only some of a span.
func (q Query) splits(part int, span metric.Interval) bool {
	p, start := &q.parts[part], span.From
	end := (p.First + 1) * microsPerMilli
	for _, edge := range [...]int64{end - p.Range.Milliseconds()*microsPerMilli, end} {
		if step := q.step * microsPerMilli; q.steps > 1 && edge <= start {
			// the first such edge after start, if there is one
			edge += min((start-edge)/step+1, int64(q.steps-1)) * step
		}
		if edge > start && edge <= span.To {
			return true
		}
	}
	return false
}

// mergeRollups replaces the points in the hours of rollups, which are ascending, by one point for each hour. For
// CountOverTime each value becomes the number of samples that its point stands for. It returns how many samples the
// rollups add.
func (p *points) mergeRollups(rollups []Rollup, f Function) (added int64) {
	times, values := make([]int64, 0, len(p.times)+len(rollups)), make([]float64, 0, len(p.times)+len(rollups))
	next := 0
	addBefore := func(end int) {
		for ; next < end; next++ {
			v := p.values[next]
			if f == CountOverTime {
				v = 1
			}
			times, values = append(times, p.times[next]), append(values, v)
		}
	}
	for _, r := range rollups {
		addBefore(after(p.times, next, r.Start-1))
		end := after(p.times, next, r.Start+hourMicros-1)
		added, next = added+r.Count-int64(end-next), end
		v := float64(r.Count)
		switch f {
		case MinOverTime:
			v = r.Min
		case MaxOverTime:
			v = r.Max
		default:
		}
		times, values = append(times, r.Start), append(values, v)
	}
	addBefore(len(p.times))
	p.times, p.values = times, values
	return added
}
