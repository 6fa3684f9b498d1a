package scraping

import (
	"context"
	"sync/atomic"
	"time"
)

// stillAfter is how late a pulse must be for the process to count as having stood still, as when its machine was paused.
const stillAfter = 750 * time.Millisecond

// pulse notices when the process stands still. Afterwards the process believes that it owns what other nodes may own since.
type pulse struct {
	began time.Time
	due   atomic.Int64 // the next pulse, in nanoseconds since began
	stops atomic.Int64
}

func newPulse() *pulse { return &pulse{began: time.Now()} }

// run notes each pulse until ctx ends. next returns the time until the following one.
func (p *pulse) run(ctx context.Context, next func() time.Duration) {
	for {
		now := time.Since(p.began)
		if now-time.Duration(p.due.Load()) > stillAfter {
			p.stops.Add(1)
		}
		wait := next()
		p.due.Store(int64(now + wait))
		select {
		case <-ctx.Done():
			return
		case <-time.After(wait):
		}
	}
}

// count returns how often the process has stood still, or -1 if it has just now.
func (p *pulse) count() int64 {
	if time.Since(p.began)-time.Duration(p.due.Load()) > stillAfter {
		return -1
	}
	return p.stops.Load()
}
