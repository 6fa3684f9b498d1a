package aggregate

import "github.com/raftmetrics/raftmetrics/domain/metric"

// CounterSummary stands for consecutive samples of one counter that lie in one window.
type CounterSummary struct {
	// First and Last are the times of the outer finite samples. Unless Query.NeedsExactTimes, other times of the same
	// milliseconds will do, if they are in the range and in the window.
	First, Last metric.Timestamp
	// Values has the first and the last finite value, and the two around each reset, in order. It may have others.
	Values []float64
	Total  Partial // the plain partial of all the samples
}

// TakesCounters reports whether a CounterSummary can replace samples.
func (q Query) TakesCounters() bool {
	return q.detail&DetailSteps != 0 && q.detail&^(ordered|modifiers) == 0 && q.where.IsZero()
}

// NeedsExactTimes reports whether the result depends on the times of samples within their windows.
func (q Query) NeedsExactTimes() bool { return q.detail&DetailEnds != 0 || q.HasTimeline() }

// AddCounter is AddAll for the samples of a summary, if the query TakesCounters and the series is no delta series. A
// rate must get as samples the first two and the last four of its series, at different times, and all stale markers
// after those.
func (f *Fold) AddCounter(c CounterSummary) error {
	if err := f.enter(c.First); err != nil {
		return err
	}
	f.follow([]int64{int64(c.First), int64(c.Last)}, c.Values)
	f.cell.mergePlain(c.Total)
	return nil
}
