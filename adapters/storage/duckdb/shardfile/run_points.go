package shardfile

import (
	"github.com/raftmetrics/raftmetrics/adapters/storage/chunk"
	"github.com/raftmetrics/raftmetrics/domain/intmath"
)

// pointWriter writes runs AsPoints.
//
// A sample's time is stored as a number of steps of length unit since the start of its window: t + shift. t continues
// from series to series (see stepCount), and shift corrects that, with one value for all samples of a series. So t has
// no jumps between two series and compresses well.
type pointWriter struct {
	tableWriter
	count  stepCount
	common int64 // the unit of the series with regular times so far; 0 before the first
}

func (w *pointWriter) add(r *Run, at Place, s chunk.Samples) error {
	window := r.span()
	unit := w.unitFor(s.Times, window.From)
	shift := w.count.shift(s.Times, window.From, unit)
	for i, t := range s.Times {
		err := w.row(metricAt(at), int64(SeriesAt(at)), (t-window.From)/unit-shift, double(s.Values[i]), r.Gen,
			window.From, window.To, unit, shift)
		if err != nil {
			return err
		}
	}
	return nil
}

// stepCount counts the steps of all samples that a pointWriter appends, across series. If times are regular, the count
// grows by the same number from each sample to the next, also between two series, and the compressed column takes no
// space.
type stepCount struct{ last int64 }

// stepCountMax is where the count starts again at 0. It is far from the end of int64, since one series may add as many
// steps as a window has microseconds.
const stepCountMax = 1 << 61

// shift counts a series' samples. It returns the difference between their steps since the window's start and the count.
func (c *stepCount) shift(times []int64, since, unit int64) int64 {
	first, last := (times[0]-since)/unit, (times[len(times)-1]-since)/unit
	next := c.last + 1
	if len(times) > 1 {
		next = c.last + max(1, (times[1]-since)/unit-first)
	}
	if next+last-first > stepCountMax {
		next = 0
	}
	c.last = next + last - first
	return first - next
}

// unitFor returns the unit in which a series' times are stored. Series with the same scrape interval get different
// units if each starts at its own millisecond offset. The count would then grow by different amounts per series, and
// its column would take space. Regular series therefore share a unit that divides their own.
func (w *pointWriter) unitFor(times []int64, since int64) int64 {
	unit := unitOf(times, since)
	if !isRegular(times) {
		return unit
	}
	w.common = intmath.GCD(unit, w.common)
	return w.common
}

// isRegular reports whether times have a constant distance, except where some are missing.
func isRegular(times []int64) bool {
	if len(times) < 2 {
		return true
	}
	distance := times[1] - times[0]
	for i := 2; i < len(times) && distance > 0; i++ {
		if d := times[i] - times[i-1]; d != distance && d%distance != 0 {
			return false
		}
	}
	return distance > 0
}

// unitOf returns the greatest common divisor of an hour and the distances of all times from since.
func unitOf(times []int64, since int64) int64 {
	unit := HourMicros
	for i := 0; i < len(times) && unit > 1; i++ {
		if rest := (times[i] - since) % unit; rest != 0 {
			unit = intmath.GCD(unit, rest)
		}
	}
	return unit
}
