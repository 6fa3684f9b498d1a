package overtime

import (
	"math"
	"slices"
)

// Rate is the growth per second of a group in a window.
type Rate struct {
	Value     float64
	Magnitude float64 // of the numbers that went into it, by which to measure an error
	Known     bool    // the window has a sample, lies between two, or follows one of a series that is still reporting
}

// Rate returns the rate of a group's counters.
func (q Query) Rate(group []Series, w Window) Rate {
	counters, hasWindows := q.counters(group), w != Window{}
	var all, inside []Series // inside has only the samples in the range, and the one before them
	var bounding []Series    // the samples to which the range shrinks
	for _, c := range counters {
		all = append(all, c.samples)
		upTo := slices.DeleteFunc(slices.Clone(c.samples), func(p Point) bool { return p.At > q.To })
		if !hasWindows && q.isFirstBurst(upTo) {
			bounding = append(bounding, upTo)
		} else {
			bounding = append(bounding, c.samples)
		}
		if first := slices.IndexFunc(upTo, func(p Point) bool { return p.At >= q.From }); first >= 0 {
			inside = append(inside, upTo[max(0, first-1):])
		}
	}
	first, last := extentOf(bounding)
	continues := last > q.To
	if len(inside) == 0 && !(continues && hasWindows && q.Fills) {
		return Rate{}
	}
	part := q.extend(counters, Window{Start: first, End: last}, hasWindows)
	if !hasWindows && ((len(counters) == 1 && !continues) || part.Start == part.End) {
		return sumOfSlopes(inside)
	}
	isInstant := hasWindows && part.End <= q.To && part.End == max(part.Start, w.Start)
	if isInstant {
		part.End++
	}
	var spread sum
	sudden, known := q.suddenGrowth(inside, w)
	for _, c := range counters {
		for _, step := range c.steps {
			overlap := w.overlap(max(step.start, part.Start), min(step.end, part.End))
			spread.add(step.speed, overlap)
			known = known || (overlap > 0 && w.End > first)
		}
	}
	if !known {
		return Rate{}
	}
	micros := w.overlap(part.Start, part.End)
	suddenMicros := micros
	if isInstant {
		suddenMicros = w.End - w.Start
	}
	magnitude := spread.largest + largestOf(all)*second/float64(micros)
	return Rate{Value: spread.over(micros) + sudden.over(suddenMicros), Magnitude: magnitude, Known: true}
}

// isFirstBurst reports whether samples begin in the range, and end more than one and a half steps before it does.
func (q Query) isFirstBurst(s Series) bool {
	steps := stepsOf(s)
	if len(steps) == 0 || s[0].At < q.From {
		return false
	}
	last := steps[len(steps)-1]
	return q.To-last.end > (last.end-last.start)*3/2
}

// counter is a series with only the samples that count for a rate.
type counter struct {
	samples     Series
	steps       []step
	last, reach int64 // the time of the last sample, and until when its speed may last
	isAlive     bool  // it keeps that speed up to now
}

// counted returns the samples that count. Those after the range do so only if that has ended.
func (q Query) counted(s Series) Series {
	return slices.DeleteFunc(slices.Clone(s), func(p Point) bool {
		return !isFinite(p.Value) || !q.Passes(p.Value) || (p.At > q.To && q.To >= q.Now)
	})
}

// counters returns the series of a group that reach into the range.
func (q Query) counters(group []Series) (counters []counter) {
	const lookbackMin = 2 * 3600 * second
	lookback := int64(lookbackMin)
	for _, s := range group {
		c := counter{samples: q.counted(s)}
		if len(c.samples) == 0 || c.samples[0].At > q.To {
			continue
		}
		c.steps, c.last = stepsOf(c.samples), c.samples[len(c.samples)-1].At
		var grace int64
		c.reach, grace = q.reachOf(s, c)
		if len(c.steps) > 0 && c.last <= min(q.Now, q.To) && q.Now <= c.reach+grace {
			c.isAlive = q.Now <= c.reach || !slices.ContainsFunc(q.Selected, q.isNew)
			if c.last >= min(q.From, q.Now-lookbackMin) {
				lookback = max(lookback, c.reach-c.last)
			}
		}
		counters = append(counters, c)
	}
	return slices.DeleteFunc(counters, func(c counter) bool {
		return c.last < q.From && (!c.isAlive || c.last < q.Now-lookback)
	})
}

// reachOf returns until when the counter of a series keeps its last speed, and how much longer if it is merely late.
func (q Query) reachOf(s Series, c counter) (reach, grace int64) {
	lengths := make([]int64, 3)
	for _, step := range c.steps {
		lengths = append(lengths[1:], step.end-step.start)
	}
	reach = c.last + lengths[2]*3/2
	for _, p := range slices.Backward(s) {
		if math.Float64bits(p.Value) == staleBits && c.last < p.At && p.At <= q.Now {
			return min(reach, p.At), 0
		}
	}
	if 10*slices.Min(lengths) < 9*slices.Max(lengths) {
		return reach, 0
	}
	return reach, min(7*lengths[2], 70*second)
}

// isNew reports whether a series has just begun.
func (q Query) isNew(s Series) bool {
	const recent = 240 * second
	s = q.counted(s)
	return len(s) > 0 && min(s[0].At, q.To) > q.Now-recent && s[0].At-recent < q.Now
}

// extend returns the part of the range by which growth is divided, and extends the outer steps that reach its ends.
func (q Query) extend(counters []counter, samples Window, hasWindows bool) Window {
	last := samples.End
	for _, s := range q.Selected {
		if s = q.counted(s); hasWindows && len(s) > 0 && s[0].At <= q.To && s[len(s)-1].At >= q.From {
			samples = Window{Start: min(samples.Start, s[0].At), End: max(samples.End, s[len(s)-1].At)}
		}
	}
	part := Window{Start: q.From, End: min(q.end(), max(q.Now, samples.End))}
	beginsWithSamples := (q.OpenFrom || !hasWindows) && samples.Start >= q.From
	endsWithSamples := (q.OpenTo || !hasWindows) && samples.End <= q.To
	if beginsWithSamples {
		part.Start = samples.Start
	}
	if endsWithSamples {
		part.End = samples.End
	}
	var alive []bool // of each that reaches the end
	for _, c := range counters {
		if len(c.steps) == 0 {
			continue
		}
		if first := &c.steps[0]; beginsWithSamples && first.start-part.Start <= (first.end-first.start)*3/2 {
			first.start = part.Start
		}
		reachesEnd := (endsWithSamples || q.To >= q.Now) && c.reach >= part.End
		if c.isAlive || reachesEnd || (c.last == part.End && c.last == last) {
			c.steps[len(c.steps)-1].end = math.MaxInt64
			alive = append(alive, c.isAlive)
		}
	}
	if endsWithSamples && hasWindows && len(alive) > 0 && !slices.Contains(alive, false) {
		part.End = max(part.End, q.Now)
	}
	return part
}

// suddenGrowth returns the growth between equal timestamps in a window, and whether that has samples.
func (q Query) suddenGrowth(counters []Series, w Window) (sudden *sum, hasSamples bool) {
	sudden = &sum{}
	for _, s := range counters {
		for i, p := range s {
			if p.At < q.From || w.overlap(p.At, p.At+1) == 0 {
				continue
			}
			hasSamples = true
			if i > 0 && s[i-1].At == p.At {
				sudden.add(growth(s[i-1], p), second)
			}
		}
	}
	return sudden, hasSamples
}

func largestOf(all []Series) (largest float64) {
	for _, s := range all {
		for _, p := range s {
			largest = max(largest, math.Abs(p.Value))
		}
	}
	return largest
}

func growth(from, to Point) float64 {
	if to.Value < from.Value {
		return to.Value
	}
	return to.Value - from.Value
}

func sumOfSlopes(counters []Series) Rate {
	rate := Rate{Known: true}
	for _, s := range counters {
		var grown sum
		for i := 1; i < len(s); i++ {
			grown.add(growth(s[i-1], s[i]), second)
		}
		if micros := s[len(s)-1].At - s[0].At; micros > 0 {
			rate.Value += grown.over(micros)
			rate.Magnitude += largestOf([]Series{s}) * float64(len(s)) * second / float64(micros)
		}
	}
	return rate
}

type step struct {
	start, end int64
	speed      float64
}

// stepsOf returns the steps that have a duration.
func stepsOf(s Series) (steps []step) {
	for i := 1; i < len(s); i++ {
		if micros := s[i].At - s[i-1].At; micros > 0 {
			steps = append(steps, step{s[i-1].At, s[i].At, growth(s[i-1], s[i]) / (float64(micros) / second)})
		}
	}
	return steps
}

func extentOf(all []Series) (first, last int64) {
	first, last = math.MaxInt64, math.MinInt64
	for _, s := range all {
		first, last = min(first, s[0].At), max(last, s[len(s)-1].At)
	}
	return first, last
}
