package aggregate

import (
	"math"
	"slices"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/metric"
)

const (
	rateDetails = DetailSteps | DetailLead | DetailRates | DetailNeighbours

	// graceSteps and graceMax bound the grace of a late series. They cover a batch a minute of samples 10 s apart.
	graceSteps = 7
	graceMax   = 70 * time.Second
	// recentMax is how long a series counts as new. A silent one may have been replaced by it, so none gets a grace.
	recentMax = 4 * time.Minute
	// lookbackFloor is the Hold.Lookback of the first round, which covers the reach of hourly series.
	lookbackFloor = 2 * time.Hour
)

// IsRecent reports whether a time is less than four minutes before now, or later.
func (h Hold) IsRecent(at metric.Timestamp) bool { return int64(h.Now-at) < recentMax.Microseconds() }

// isNew reports whether a series with this first sample has just begun. One with a clock that is far ahead has not.
func (h Hold) isNew(first metric.Timestamp) bool {
	return h.IsRecent(first) && int64(first-h.Now) < recentMax.Microseconds()
}

// isAlive reports whether the series is taken to be reporting still.
func (t Tail) isAlive(now metric.Timestamp) bool { return t.At <= now && now <= t.Reach+t.Grace }

// completeRates closes the timelines of the kept groups, which are from the table of q.
func (c *computation) completeRates(q Query) error {
	samples, err := samplesOf(c.kept)
	if err != nil {
		return err
	}
	c.extent.rates = c.extent.rates.Hull(samples)
	if err := c.readSparseTails(q); err != nil {
		return err
	}
	b := NewBuilder(q)
	for _, g := range c.kept {
		timelineBuilder{Timeline: g.Timeline, b: b}.closeRate(&c.extent)
	}
	return b.err
}

// readSparseTails looks further back for the groups that have series with longer steps than q has allowed for, since
// others like them may be alive without a sample in the range.
func (c *computation) readSparseTails(q Query) error {
	var sparse [][]string
	wider, now, searched := q.WithoutWindows(q.detail&rateDetails), q.hold.Now, q.ActiveFrom()
	for _, g := range c.kept {
		if lookback := g.Timeline.longestReach(now); now-lookback < searched {
			sparse = append(sparse, g.Tags)
			wider.hold.Lookback = max(wider.hold.Lookback, min(int64(lookback), HoldForever))
		}
	}
	if wider.ActiveFrom() == searched {
		return nil
	}
	found, err := c.read(wider.OfGroups(sparse))
	if err != nil {
		return c.advise(err, "rate also reads the series that have been silent for over two hours, so select fewer "+
			"series, or use a range that includes their last samples")
	}
	for _, g := range c.kept {
		if more, ok := findGroup(found.Groups, g.Tags); ok {
			from := now - g.Timeline.longestReach(now) // Another group may have needed more.
			g.Timeline.Tails = append(g.Timeline.Tails, slices.DeleteFunc(more.Timeline.Tails, func(t Tail) bool {
				return t.At < from || t.At >= searched
			})...)
		}
	}
	return nil
}

// longestReach returns the longest time for which one of the series that are alive may be silent.
func (t *Timeline) longestReach(now metric.Timestamp) (longest metric.Timestamp) {
	for _, tail := range t.Tails {
		if tail.isAlive(now) {
			longest = max(longest, tail.Reach-tail.At)
		}
	}
	return longest
}

// closeRate sets the period of a merged timeline, and adds the heads and tails that count.
func (t timelineBuilder) closeRate(all *extent) {
	from, now := t.b.query.span.From(), t.b.query.hold.Now
	t.certain.end = math.MaxInt64
	for i, tail := range t.Tails {
		if needsGrace := tail.Reach < now && tail.isAlive(now); needsGrace {
			t.certain.end = min(t.certain.end, tail.At)
		}
		if all.hasNewSeries {
			t.Tails[i].Grace = 0
		}
	}
	t.Tails = slices.DeleteFunc(t.Tails, func(tail Tail) bool { return tail.At < from && !tail.isAlive(now) })
	for _, tail := range t.Tails {
		if tail.At < from { // Its node could not tell that the series counts.
			t.Series++
			t.Samples = t.Samples.Hull(metric.Between(tail.At, tail.At))
		}
	}
	if t.Samples.IsEmpty() {
		return
	}
	samples := t.Samples
	if !t.b.query.window.IsZero() { // The groups of a window add up only if they are divided by the same time.
		samples = samples.Hull(all.rates)
	}
	t.chooseStart(samples.First())
	t.chooseEnd(samples.Last())
	t.certain.start = t.period.start
	for _, h := range t.Heads {
		t.certain.start = max(t.certain.start, h.At)
		t.addSegment(segment{period: period{start: t.period.start, end: h.At}, value: h.Value, passes: true})
	}
	for _, tail := range t.Tails {
		inside := period{start: max(tail.At, t.period.start), end: t.period.end}
		t.addSegment(segment{period: inside, value: tail.Value, passes: true})
	}
	t.Heads, t.Tails = nil, nil
	t.sort()
}

// chooseStart sets the start of the period, and keeps the heads that are extended to it. They are if it shrinks to the
// first sample, so that staggered series begin together.
func (t timelineBuilder) chooseStart(first metric.Timestamp) {
	q := &t.b.query
	t.period.start = q.span.From()
	shrinks := (q.window.IsZero() || q.span.From() == metric.TimestampMin) && first >= q.span.From()
	if shrinks {
		t.period.start = first
	}
	t.Heads = slices.DeleteFunc(t.Heads, func(h Head) bool { return !shrinks || h.Reach > t.period.start })
}

// chooseEnd sets the end of the period, and keeps the tails that are extended to it: those that are alive, and those
// that reach an end after which nothing is known.
func (t timelineBuilder) chooseEnd(last metric.Timestamp) {
	q := &t.b.query
	to, now, hasWindows := q.span.To(), q.hold.Now, !q.window.IsZero()
	end := min(q.rangeEnd(), max(now, last))
	shrinks := (!hasWindows || to == metric.TimestampMax) && last <= to
	if shrinks {
		end = last
	}
	extends := shrinks || to >= now
	t.Tails = slices.DeleteFunc(t.Tails, func(tail Tail) bool {
		hasLastInstant := tail.At == end && t.Samples.Last() == end
		return !tail.isAlive(now) && !(extends && tail.Reach >= end) && !hasLastInstant
	})

	if shrinks && hasWindows {
		areAlive := len(t.Tails) > 0
		for _, tail := range t.Tails {
			if !tail.isAlive(now) {
				areAlive = false
				t.certain.end = min(t.certain.end, tail.At)
			}
		}
		if areAlive { // Otherwise filled windows would show a late group as ended.
			end = max(end, now)
		}
		t.certain.end = min(t.certain.end, end)
	}
	t.period.end = end
	if hasWindows && end <= to && end == max(t.period.start, q.window.Start(end)) {
		t.addLastInstant()
	}
}

// addLastInstant gives one instant to a last window that would have no part of the range, as when that ends on the
// hour. So far, all its growth is that of steps without a duration. An instant cannot divide that,
// so the whole window does.
func (t timelineBuilder) addLastInstant() {
	if n := len(t.Cells); n > 0 && t.Cells[n-1].end > t.period.end {
		sudden, c := t.Cells[n-1].Area, t.cell(t.period.end)
		c.Area.add(-sudden.High, -sudden.Low)
		c.Deltas.add((sudden.High+sudden.Low)/float64(microsPerSecond), 0)
	}
	t.period.end++
}

// partOf returns the part of a window that lies in the timeline's period.
func (t *Timeline) partOf(w period) metric.Timestamp {
	return min(w.end, t.period.end) - max(w.start, t.period.start)
}

// isPartial reports whether the rate in a window depends on where the range ends, or on a late series.
// t may be nil.
func (t *Timeline) isPartial(w period) bool {
	return t != nil && t.partOf(w) > 0 && (w.start < t.certain.start || w.end > t.certain.end)
}

// rateIn returns the rate in a window, given its integrals.
func (t *Timeline) rateIn(w period, in *integrals) (float64, error) {
	rate := in.deltas / seconds(w.end-w.start)
	if in.area != 0 {
		rate += in.area / float64(t.partOf(w))
	}
	return finite(rate)
}

// continuesAfter reports whether a step leads across the end of the range. t may be nil.
func (t *Timeline) continuesAfter(to metric.Timestamp) bool {
	return t != nil && !t.Samples.IsEmpty() && t.Samples.Last() > to
}

// rateOfRange returns the rate of a query without windows, given its integrals. It returns false where that is the sum
// of the series' own slopes: for samples that all have the same time, and for a single series that ends in the range.
// The period of that one shrinks at its end only, and may be little more than its last burst.
func (t *Timeline) rateOfRange(in *integrals, to metric.Timestamp) (rate float64, ok bool) {
	if (t.Series < 2 && !t.continuesAfter(to)) || t.period.end <= t.period.start {
		return 0, false
	}
	return in.deltas + in.area/float64(t.period.end-t.period.start), true
}
