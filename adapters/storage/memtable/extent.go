package memtable

import "math"

// Extent summarizes generations.
type Extent struct {
	Samples        int
	Series         int   // of the generation with the most
	Oldest, Newest int64 // times of samples; meaningless without samples
	// Days is the number of days that have samples.
	Days int
	// SeriesMinutes estimates the minutes that series have samples for, summed over all series. Of a longer gap between
	// two samples only gapMax counts, so that a stray sample makes little difference.
	SeriesMinutes int64
	// EventMinutes is what SeriesMinutes lacks for events. There a series' first sample covers a minute, as in a
	// generation with a single scrape. But scraped series end together. A series that ends at another time than most
	// has events, and the first one covers gapMax like the others.
	EventMinutes int64
	// Replacing is set if samples may replace others, so that EachResolved may report effects.
	Replacing bool
}

const (
	minuteMicros = int64(60_000_000)
	dayMicros    = 24 * 60 * minuteMicros
	gapMax       = 5 * minuteMicros
	// strayMin is the minimum time span of a series for which its samples are scanned for gaps.
	strayMin = 60 * minuteMicros
)

// ExtentOf summarizes frozen generations.
func ExtentOf(generations []*Generation) Extent {
	e := Extent{Oldest: math.MaxInt64, Newest: math.MinInt64}
	days := daySet{last: math.MaxInt64, days: map[int64]struct{}{}}
	for _, g := range generations {
		e.Samples, e.Series = e.Samples+g.samples, max(e.Series, g.columns.Len())
		ending := map[int64]int{} // series by the period of gapMax that has their newest sample
		together := 0             // in the fullest period
		g.columns.All(func(c *column) {
			e.Replacing = e.Replacing || c.marked
			e.Oldest, e.Newest = min(e.Oldest, c.oldest), max(e.Newest, c.newest.At)
			covered := c.newest.At - c.oldest
			if covered >= strayMin {
				covered = min(covered, c.covered(&days))
			}
			days.add(c.oldest)
			days.add(c.newest.At)
			e.SeriesMinutes += covered/minuteMicros + 1
			period := c.newest.At / gapMax
			ending[period]++
			together = max(together, ending[period])
		})
		e.EventMinutes += int64(g.columns.Len()-together) * (gapMax/minuteMicros - 1)
	}
	e.Days = len(days.days)
	return e
}

// covered returns the sum of the gaps between adjacent samples, each at most gapMax, and adds their days.
func (c *column) covered(days *daySet) (sum int64) {
	last := c.oldest
	for piece := range c.pieces() {
		for i := range piece {
			at := piece[i].At
			if at == markAt {
				continue
			}
			sum += min(max(at-last, last-at), gapMax)
			last = at
			days.add(at)
		}
	}
	return sum
}

// daySet is a set of days. Adding times of the same day again is fast.
type daySet struct {
	last int64 // start of the day that was added last; math.MaxInt64 before the first
	days map[int64]struct{}
}

func (s *daySet) add(at int64) {
	if at >= s.last && at-s.last < dayMicros {
		return
	}
	s.last = at - (at%dayMicros+dayMicros)%dayMicros
	s.days[s.last] = struct{}{}
}

// Cutoffs returns the cut-offs by metric number.
func (t *Table) Cutoffs() []int64 {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return t.mu.catalog.Cutoffs()
}
