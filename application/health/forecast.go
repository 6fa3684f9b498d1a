package health

import "time"

const (
	// forecastStep is the time between two values that a Forecast keeps.
	forecastStep = 10 * time.Minute
	// forecastSteps bounds them: the forecast is based on the last 6 hours.
	forecastSteps = 36
	// forecastStepsMin is how many there must be: an hour is the least that says something of days.
	forecastStepsMin = 6
)

// Forecast predicts when free disk space runs out, if it shrinks as it did in the last hours. It is not safe for
// concurrent use.
type Forecast struct {
	free []int64
	last time.Duration // the monotonic time of the newest value
}

// Add adds the free space at a monotonic time. It may be called as often as is convenient.
func (f *Forecast) Add(now time.Duration, free int64) {
	if len(f.free) > 0 && now-f.last < forecastStep {
		return
	}
	f.last = now
	f.free = append(f.free, free)
	if len(f.free) > forecastSteps {
		f.free = f.free[1:]
	}
}

// Left returns the time until free bytes have shrunk to reserved, and false if they do not shrink or too little is
// known.
func (f *Forecast) Left(free, reserved int64) (time.Duration, bool) {
	steps := len(f.free) - 1
	if steps < forecastStepsMin || free >= f.free[0] {
		return 0, false
	}
	lost := float64(f.free[0] - free)
	left := float64(free-reserved) / lost * float64(steps)
	const stepsMax = 1e6 // 19 years
	if left > stepsMax {
		return 0, false
	}
	return time.Duration(max(left, 0) * float64(forecastStep)), true
}
