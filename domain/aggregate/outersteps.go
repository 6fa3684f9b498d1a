package aggregate

import (
	"cmp"
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// Step is the growth of a counter from one sample to the next.
type Step struct {
	Micros int64
	Growth float64
}

func stepBetween(from, to Point) Step {
	if to.Value < from.Value { // a reset to zero
		from.Value = 0
	}
	return Step{Micros: int64(to.At - from.At), Growth: to.Value - from.Value}
}

// speed returns the growth per second of a step with a duration.
func (s Step) speed() float64 { return s.Growth / seconds(metric.Timestamp(s.Micros)) }

// reach returns how far the speed of a series' first or last step may be extended: one and a half steps.
func (s Step) reach() metric.Timestamp { return metric.Timestamp(s.Micros + s.Micros/2) }

const microsPerSecond = int64(1_000_000)

func seconds(micros metric.Timestamp) float64 { return float64(micros) / float64(microsPerSecond) }

// OuterSteps are the first and the last step of a series that have a duration. Both are zero if it has none.
type OuterSteps struct {
	First, Last Step
	Before      [2]int64 // the durations of the two before Last, the older one first; 0 for one that it lacks
}

// add adds the next step.
func (o *OuterSteps) add(s Step) {
	if s.Micros == 0 {
		return
	}
	if o.First.Micros == 0 {
		o.First = s
	}
	o.Last, o.Before = s, [2]int64{o.Before[1], o.Last.Micros}
}

// join adds the next steps.
func (o *OuterSteps) join(next OuterSteps) {
	o.First = cmp.Or(o.First, next.First)
	o.add(Step{Micros: next.Before[0]})
	o.add(Step{Micros: next.Before[1]})
	o.add(next.Last)
}

// prepend adds the step before the others.
func (o *OuterSteps) prepend(s Step) {
	var all OuterSteps
	all.add(s)
	all.join(*o)
	*o = all
}

// addAll adds the steps from a sample to the next ones. It looks only at the outer steps.
func (o *OuterSteps) addAll(before Point, times []int64, values []float64) {
	stepTo := func(i int) Step {
		from := before
		if i > 0 {
			from = Point{At: metric.Timestamp(times[i-1]), Value: values[i-1]}
		}
		return stepBetween(from, Point{At: metric.Timestamp(times[i]), Value: values[i]})
	}
	next := 0
	for ; next < len(times) && o.First.Micros == 0; next++ {
		o.add(stepTo(next))
	}
	last := len(times)
	for wanted := len(o.Before) + 1; last > next && wanted > 0; last-- {
		if stepTo(last-1).Micros > 0 {
			wanted--
		}
	}
	for i := last; i < len(times); i++ {
		o.add(stepTo(i))
	}
}

// grace returns how long a series may be late, beyond the reach of its last step. It is 0 unless the last three steps
// agree, because the silence of a series that is written on events says that nothing has happened.
func (o *OuterSteps) grace() metric.Timestamp {
	if !agree(o.Before[0], o.Before[1], o.Last.Micros) {
		return 0
	}
	return metric.Timestamp(min(graceSteps*o.Last.Micros, graceMax.Microseconds()))
}

// isSettled reports whether earlier steps cannot change the grace.
func (o *OuterSteps) isSettled() bool {
	return o.Before[0] > 0 || (o.Before[1] > 0 && !agree(o.Before[1], o.Last.Micros))
}

// agree reports whether durations differ by at most a tenth of the longest.
func agree(micros ...int64) bool { return 10*slices.Min(micros) >= 9*slices.Max(micros) }
