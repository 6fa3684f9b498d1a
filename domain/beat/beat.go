// Package beat aligns periodic work to the wall clock. Waking a process costs more than most such work does, so the
// loops of a node, and the messages of its peers, should wake it together.
package beat

import "time"

// Interval is how often an idle member of a cluster wakes up. An idle single node does so once a second.
const Interval = 200 * time.Millisecond

// Until returns the time from now to the next multiple of period. If period is longer than Interval, that moment is
// rounded up to a beat. The result is positive.
func Until(now time.Time, period time.Duration) time.Duration {
	next := now.Truncate(period).Add(period)
	if period > Interval {
		next = next.Add(Interval - 1).Truncate(Interval)
	}
	return next.Sub(now)
}
