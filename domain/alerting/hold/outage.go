package hold

import (
	"time"
)

const (
	// RecoveryMax is how long after an outage clients may take to send all of their samples again.
	RecoveryMax = 2 * time.Minute
	// chainMax is how long further gaps or outages extend a hold. Otherwise targets that miss scrapes all the time, or
	// a node that keeps restarting, would mute a rule.
	chainMax = 5 * time.Minute
)

// Outage is the last period in which clients could not push samples. The zero value means none.
type Outage struct {
	From  time.Time // the last evaluation before it
	Until time.Time
	// FirstUntil is the end of the first one, if several followed each other before clients had recovered.
	FirstUntil time.Time
}

// Deadline returns the time by which clients must have returned.
func (o Outage) Deadline() time.Time { return o.Until.Add(RecoveryMax) }

// Affects reports whether clients may still owe samples to the evaluation at a time.
func (o Outage) Affects(at time.Time) bool { return at.After(o.From) && !at.After(o.Deadline()) }

// Extend returns the outage given that clients could not push at some time between the last evaluation and now.
func (o Outage) Extend(last, now time.Time) Outage {
	if last.Equal(o.From) || !o.Affects(last) || last.Sub(o.FirstUntil) > chainMax {
		o = Outage{From: last, FirstUntil: now}
	}
	o.Until = now
	return o
}
