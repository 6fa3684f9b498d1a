package hold

import "time"

// LateFiring is how long an alert that was found late keeps firing. Routers only poll, and drop an alert that ends
// within their group_wait, which is 30 seconds by default.
const LateFiring = time.Minute

// Delay is the last period whose evaluations were late because of an outage: from the last evaluation before it, until
// its evaluations were caught up.
type Delay Period

// Extend returns the delay given that the evaluation after last begins only now. It continues a delay whose alerts
// routers may still need.
func (d Delay) Extend(last, now time.Time) Delay {
	return Delay(Period(d).extend(last, now, LateFiring))
}

// Since returns the part of the delay after a time.
func (d Delay) Since(at time.Time) Delay {
	if d.From.Before(at) {
		d.From = at
	}
	return d
}

// keeps reports whether an alert that fired at one time was found late, and must still fire at another.
func (d Delay) keeps(firedAt, at time.Time) bool {
	return firedAt.After(d.From) && !firedAt.After(d.Until) && !at.After(d.Until.Add(LateFiring))
}
