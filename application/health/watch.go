package health

import (
	"context"
	"maps"
	"time"

	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// watchInterval is the time between two runs of all checks.
const watchInterval = time.Second

// Check finds one lasting condition that needs an operator's attention.
type Check struct {
	Code          string        // of the problem
	Rejects       bool          // requests are rejected while it lasts
	Informational bool          // it may be intended
	After         time.Duration // how long it must last before it is a problem
	// Follows is the code of an earlier check. If that condition turns into this one, its time counts towards After.
	Follows string
	// Find returns at once what is wrong and what to do, or "".
	Find func() string
}

// since returns when a condition that is found now began, given those of the previous and of the current round.
func (c Check) since(previous, current map[string]time.Duration, now time.Duration) time.Duration {
	since, known := previous[c.Code]
	if !known {
		since = now
	}
	earlier, was := previous[c.Follows]
	if _, lasts := current[c.Follows]; was && !lasts {
		return min(since, earlier)
	}
	return since
}

// Watch raises and clears problems as checks find them, until ctx ends or the node stops: what is found then says
// nothing of the condition before. changed is called with each problem that begins, and with each that is over.
func (r *Reporter) Watch(
	ctx context.Context, timer outbound.Timer, checks []Check, changed func(p inbound.Problem, over bool),
) {
	found := map[string]time.Duration{} // by code, the monotonic time since when a check finds something
	for r.phase.Load() != phaseStopping {
		now := r.clock.Monotonic()
		before := maps.Clone(found)
		for _, c := range checks {
			message := c.Find()
			if message == "" {
				delete(found, c.Code)
				if p, was := r.clear(c.Code); was {
					changed(p, true)
				}
				continue
			}
			found[c.Code] = c.since(before, found, now)
			if now-found[c.Code] < c.After {
				continue
			}
			if p, begins := r.raise(inbound.Problem{
				Code: c.Code, Message: message, Rejects: c.Rejects, Informational: c.Informational,
			}); begins {
				changed(p, false)
			}
		}
		select {
		case <-ctx.Done():
			return
		case <-timer.After(watchInterval):
		}
	}
}
