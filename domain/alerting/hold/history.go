package hold

import (
	"cmp"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/metric"
)

const (
	// HistoryLength is how much of a series is read before an outage, and before an evaluation.
	HistoryLength = 5 * time.Minute
	// deliveryMax is how long after its timestamp a sample may arrive while the cluster is up.
	deliveryMax = time.Minute
	// stepsMin is how many steps between samples show the schedule of a series.
	stepsMin = 2
	// stepsBusy is how many show that a series without a schedule will soon have another sample.
	stepsBusy = 10
	// bootLeadMax is how much sooner than the node a sender may be back that was off with it.
	bootLeadMax = 30 * time.Second
)

// presence says whether a series has returned after an outage. Worse values are greater.
type presence uint8

const (
	present presence = iota // it owes no sample, or had ended before
	resumed                 // it is back, but the range lacks the samples of the outage
	quiet                   // it has not returned, but its samples are too rare to expect one
	away
)

// History summarizes the samples of a series around an outage.
type History struct {
	Tags      metric.Tags
	IsScraped bool // its target has a scrape log
	Continues bool // it has a sample after the evaluation

	first, last      time.Time
	isStale          bool
	steps            int
	evenSteps        int           // those about as long as the one before
	step             time.Duration // the last one
	stepMin, stepMax time.Duration
	resumedAt        time.Time // the first sample after those that were lost in the outage
	hasRestarted     bool      // its value was lower then, as that of a counter is after a restart
	value            float64   // the last one
}

// Add adds the next sample.
func (s *History) Add(at time.Time, value float64, o Outage) {
	// The samples of a histogram share a millisecond.
	if step := at.Sub(s.last); !s.last.IsZero() && step >= time.Millisecond {
		if s.steps >= stepsMin && step > s.stepMin*3/2 && s.last.Before(o.Until) && at.After(o.From) {
			s.resumedAt = at
			s.hasRestarted = value < s.value
		}
		if s.steps == 0 || step < s.stepMin {
			s.stepMin = step
		}
		s.stepMax = max(s.stepMax, step)
		if (step - s.step).Abs() <= step/10 {
			s.evenSteps++
		}
		s.step = step
		s.steps++
	}
	s.first = cmp.Or(s.first, at)
	s.last = at
	s.value = value
	s.isStale = metric.IsStale(value)
}

// hasEnded reports whether the series did not report just before a time, or was marked stale.
func (s *History) hasEnded(by time.Time) bool {
	return s.isStale || (s.steps >= stepsMin && by.Sub(s.last) > s.stepMax+deliveryMax)
}

// isFrequent reports whether the series keeps to a schedule, or has many events.
func (s *History) isFrequent() bool {
	return s.steps >= stepsBusy || (s.steps >= stepsMin && 2*s.evenSteps >= s.steps-1)
}

// intervalIn returns the time after which the next sample is due, for a rule that reads a range of some length.
func (s *History) intervalIn(length time.Duration) time.Duration {
	switch {
	case s.steps == 0: // There may be none, so it is missed only once the rule no longer sees this one.
		return cmp.Or(length, HistoryLength)
	case s.steps < stepsMin:
		return max(s.stepMin, deliveryMax)
	}
	return s.stepMin
}

// presenceIn returns the presence of the series in a range that ends at a time.
func (s *History) presenceIn(length time.Duration, end time.Time, o Outage) presence {
	next := s.last.Add(s.intervalIn(length))
	wasDue := next.Before(o.Until) || (s.steps == 0 && s.last.Before(o.Until))
	switch isMissing := wasDue && !next.After(end); {
	case isMissing && s.isFrequent():
		return away
	case isMissing:
		return quiet
	case end.Sub(s.resumedAt) < min(length, RecoveryMax):
		return resumed
	}
	return present
}

// Window is what an evaluation reads of an input.
type Window struct {
	Outage Outage
	Range  time.Duration
	// Start is the time that the input read in the last evaluation before the outage, and End the one that it reads now.
	Start, End time.Time
	// IsFinal is set once the wait for clients is over. Only samples that the outage has destroyed are missing then.
	IsFinal bool
	// Lag is how much older than the evaluation the results of other groups may be that the rule reads.
	Lag time.Duration
}

// Lacks reports whether a series has no sample since the outage up to the end of the window.
func (w Window) Lacks(s *History) bool { return s.presenceIn(w.Range, w.End, w.Outage) >= quiet }

// returnOf returns when a series has begun or restarted, if that was as the outage ended or later. A series that has
// only lost samples has not restarted: its sender was on, and has no buffer.
func (w Window) returnOf(s *History) time.Time {
	at := s.first
	if s.hasRestarted {
		at = s.resumedAt
	}
	if !at.After(w.Start) || w.Outage.FirstUntil.Sub(at) > bootLeadMax {
		return time.Time{}
	}
	return at
}

func (w Window) presenceOf(s *History) presence {
	p := s.presenceIn(w.Range, w.End, w.Outage)
	switch {
	case !w.IsFinal:
	case p >= quiet && !s.Continues: // Its silence is a fact now.
		return present
	case w.End.Sub(s.resumedAt) < w.Lag:
		return away
	}
	return p
}
