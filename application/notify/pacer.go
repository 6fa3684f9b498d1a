package notify

import (
	"time"

	"github.com/raftmetrics/raftmetrics/domain/backoff"
)

const (
	// sendsMax bounds the requests in flight, and so the notifications that a crash can cause to be repeated.
	sendsMax = 8
	// A receiver counts as down after downAfter consecutive failures, and then gets one request per probeInterval.
	downAfter     = 8
	probeInterval = time.Second
	// leadMax is how long before its request a send may begin.
	leadMax = 500 * time.Millisecond
	// gapFirst is the first gap that is tried against a rate limit.
	gapFirst = 125 * time.Millisecond
	// streakProven is after how many accepted requests a gap counts as sufficient.
	streakProven = 20
	// tolerance is the inverse of the fraction that a gap may exceed the ideal one, and jitter may add to a pause.
	tolerance = 20
	// A limit may be lifted, so it is forgotten after pausesRemembered times the last pause, but not before
	// shortestMemory. Finding it again costs about ten pauses.
	pausesRemembered = 200
	shortestMemory   = 10 * time.Minute
)

// pauseBackoff is the pause after a 429 without Retry-After.
var pauseBackoff = backoff.Exponential{First: time.Second, Max: time.Minute}

// pacer decides when the next request to the webhook may start. All times are monotonic.
//
// Many receivers send a fixed Retry-After that is much longer than their limit requires, so waiting it out and sending
// at full speed again would waste most of their capacity. The pacer therefore searches for the shortest gap between
// requests that is not throttled: it doubles the gap until one suffices, and then bisects.
type pacer struct {
	window    int           // how many requests may be in flight
	failures  int           // consecutive, without rejections
	reserved  time.Duration // for the request of the last send
	started   time.Duration // the last request
	resume    time.Duration // no request starts earlier
	lastPause time.Duration

	gap        time.Duration // between the starts of two requests
	tooShort   time.Duration // the last gap that was throttled
	sufficient time.Duration // the last gap that was proven; 0 if there is none
	streak     int           // requests accepted with this gap
	cycleStart time.Duration // the end of the last pause
	accepted   int           // requests since cycleStart
}

func newPacer() pacer { return pacer{window: sendsMax} }

func (p *pacer) isPaused(now time.Duration) bool { return now < p.resume }
func (p *pacer) isDown() bool                    { return p.failures >= downAfter }

// hold lets no request start before a time.
func (p *pacer) hold(until time.Duration) { p.resume = max(p.resume, until) }

// nextDispatch returns when the next send may begin. That is ahead of its request, so that its read of the ledger does
// not add to the gap.
func (p *pacer) nextDispatch() time.Duration {
	return max(p.resume, max(p.reserved, p.started)+max(p.gap-leadMax, 0))
}

// dispatch records that a send begins.
func (p *pacer) dispatch(now time.Duration) { p.reserved = max(now, max(p.reserved, p.started)+p.gap) }

// untilStart returns how long a request has to wait for the gap to pass.
func (p *pacer) untilStart(now time.Duration) time.Duration { return max(p.started+p.gap-now, 0) }

// start records the start of a request.
func (p *pacer) start(now time.Duration) {
	p.started = now
	if p.lastPause > 0 && now-p.cycleStart > max(pausesRemembered*p.lastPause, shortestMemory) {
		p.gap, p.tooShort, p.sufficient, p.lastPause = 0, 0, 0, 0
	}
}

// succeed records an accepted request.
func (p *pacer) succeed() {
	p.failures, p.window = 0, min(p.window+1, sendsMax)
	p.accepted++
	p.streak++
	if p.streak < streakProven {
		return
	}
	p.sufficient, p.streak = p.gap, 0
	if p.gap-p.tooShort > p.gap/tolerance {
		p.gap = (p.gap + p.tooShort) / 2
	}
}

// fail records a transient failure.
func (p *pacer) fail(now time.Duration) {
	p.failures++
	if p.isDown() {
		p.window = 1
		p.hold(now + probeInterval)
	}
}

// throttle pauses all requests for retryAfter, or by backoff if that is 0, and widens the gap.
func (p *pacer) throttle(now, retryAfter time.Duration, random uint64) {
	inFlight := p.isPaused(now) // The request started before the pause, and says nothing new about the limit.
	if !inFlight {
		p.failures++
	}
	pause := retryAfter
	if pause == 0 {
		pause = pauseBackoff.Delay(p.failures)
	}
	p.hold(now + pause + time.Duration(random%uint64(pause/tolerance+1)))
	if !inFlight && p.accepted > 0 {
		p.tooShort = p.gap
		if p.sufficient <= p.gap {
			// A gap that is longer than the average with the pause would be slower than being throttled.
			average := (p.resume - p.cycleStart) / time.Duration(p.accepted)
			p.gap, p.sufficient = min(max(2*p.gap, gapFirst), average), 0
		} else {
			p.gap = p.sufficient
		}
	}
	p.window, p.lastPause, p.cycleStart, p.accepted, p.streak = 1, pause, p.resume, 0, 0
}
