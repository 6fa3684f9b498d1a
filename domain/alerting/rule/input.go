package rule

import (
	"time"

	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/target"
)

const (
	// GapEffectMax bounds how long a gap counts after its end. Otherwise a rule over a long range would be mute for
	// hours.
	GapEffectMax = 5 * time.Minute
	// resumeMax bounds the wait for the second scrape after a gap.
	resumeMax = time.Minute
	// A gap is negligible if it takes at most this fraction of a range.
	negligibleDivisor = 10
)

// Input is a selector that a rule reads.
type Input struct {
	Selector string          // as the rule writes it, for messages
	Metric   metric.Metric   // zero if the selector does not name one metric
	Names    metric.Matchers // which metrics, if Metric is zero
	Tags     metric.Matchers
	Range    time.Duration // 0 for an instant selector
	Offset   time.Duration
	// Lookback is how long before its range a sample still counts, because the selector is an instant one.
	Lookback time.Duration
	// Delay is how much later the rule may see the samples, because it reads them through recording rules.
	Delay time.Duration
	// SpansGaps is set for functions such as rate, whose result is right if the range has samples on both sides of a
	// gap.
	SpansGaps bool
	// DetectsAbsence is set below absent and absent_over_time, and in a rule that compares with time().
	DetectsAbsence bool
	InAbsent       bool // only the former
	// Monotonic is set if missing samples cannot be the reason that the rule selects a series, as in sum(x) > 1.
	Monotonic bool
	// Exceeds is set if the rule looks for a value above a threshold, as in avg(x) > 1.
	Exceeds bool
	// IsTotal is set below the functions whose result lacks each sample that is missing, such as sum_over_time.
	IsTotal bool
	// HasFallback is set if the rule may have a result although all of its inputs are empty, as in x or vector(0), and
	// has no selector besides its inputs.
	HasFallback bool
}

// Through converts inner, an input of the recording rule that writes in at the given interval, into an input of the
// rule that reads in.
func (in Input) Through(inner Input, interval time.Duration) Input {
	inner.Range += in.Range
	inner.Offset += in.Offset
	inner.Delay += in.Delay + interval
	inner.DetectsAbsence = inner.DetectsAbsence || in.DetectsAbsence
	inner.InAbsent = in.InAbsent
	inner.SpansGaps = inner.SpansGaps && in.Range == 0
	inner.Monotonic = false
	inner.Exceeds = in.Exceeds
	return inner
}

// DistortedBy reports whether a gap in the scrapes of its series distorts the input at a time, which includes Offset.
func (in Input) DistortedBy(gap target.Gap, at time.Time) bool {
	since := at.Sub(gap.Until) - in.Delay
	start := at.Add(-in.Range - in.Delay)
	switch {
	case at.Before(gap.From), since >= GapEffectMax:
		return false
	case since < min(gap.Interval, resumeMax):
		return true
	case in.SpansGaps && start.Before(gap.From.Add(-gap.Interval)):
		return false
	}
	missing := min(gap.Until.Sub(gap.From), gap.Until.Sub(start))
	return in.Range > 0 && missing > in.Range/negligibleDivisor
}
