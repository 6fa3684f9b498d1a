// Package backoff computes the delays between retries.
package backoff

import "time"

// Exponential is a delay that doubles with each consecutive failure.
type Exponential struct {
	First time.Duration // after the first failure; positive
	Max   time.Duration
}

// Delay returns how long to wait after the given number of consecutive failures. Fewer than one count as one.
func (e Exponential) Delay(failures int) time.Duration {
	doublings := max(failures-1, 0)
	if e.First > e.Max>>doublings {
		return e.Max
	}
	return e.First << doublings
}

// Jittered returns Delay less up to half of it, chosen by random, so that callers that failed together do not retry
// together.
func (e Exponential) Jittered(failures int, random uint64) time.Duration {
	delay := e.Delay(failures)
	return delay - time.Duration(random%uint64(max(delay/2, 1)))
}
