package plugins

import (
	"context"
	"errors"
	"time"
)

const (
	// An informer repeats a failed request within twice the time for which it has failed plus retryFirst, and within
	// retryMax. Both are client-go's backoff with some slack.
	retryFirst = 3 * time.Second
	retryMax   = 65 * time.Second
	// firstWatchTimeout is the time that an API server allows for a list.
	firstWatchTimeout = time.Minute
	// nextWatchTimeout is longer than a watch, which the API server ends after at most ten minutes.
	nextWatchTimeout = 11 * time.Minute
)

var errNoResponse = errors.New("the API server does not respond")

// outcome is the result of a request of an informer.
type outcome struct {
	err   error // nil: a watch was accepted
	vague bool  // err lacks the cause, which may follow
}

// failure is an uninterrupted period of errors.
type failure struct {
	cause     outcome
	causeSeen time.Time
	first     time.Time
	last      time.Time
}

// add records an error. The cause stays the same while it recurs, so that the errors of several informers do not take
// turns in /health.
func (f *failure) add(o outcome, now time.Time) {
	if f.cause.err == nil {
		f.first = now
	}
	f.last = now
	if f.cause.err == nil || f.cause.vague && !o.vague || now.Sub(f.causeSeen) > retryMax {
		f.cause = o
	}
	if o.err.Error() == f.cause.err.Error() {
		f.causeSeen = now
	}
}

// retriedBy returns the time by which every informer that still fails will have failed again.
func (f *failure) retriedBy() time.Time {
	return f.last.Add(min(2*f.last.Sub(f.first)+retryFirst, retryMax))
}

// trackHealth turns the outcomes of one discoverer's informers into its health, until ctx ends.
//
// An outcome does not say which informer had it, and one may be denied what the others may read. So a failure ends
// when a watch was accepted after its last error, and all informers have had the time to fail again.
func trackHealth(ctx context.Context, outcomes <-chan outcome, health chan<- error) {
	var (
		current   failure
		recovered <-chan time.Time
	)
	silence := time.After(firstWatchTimeout)
	for {
		select {
		case <-ctx.Done():
			return
		case <-silence:
			current.add(outcome{err: errNoResponse, vague: true}, time.Now())
			recovered = nil
		case <-recovered:
			current = failure{}
		case o := <-outcomes:
			silence = time.After(nextWatchTimeout)
			if o.err == nil {
				recovered = time.After(time.Until(current.retriedBy()))
				continue
			}
			current.add(o, time.Now())
			recovered = nil
		}
		select {
		case health <- current.cause.err:
		case <-ctx.Done():
		}
	}
}
