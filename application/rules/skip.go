package rules

import (
	"fmt"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
)

const (
	// Missed evaluations are caught up for catchUpMax, or for catchUpCount intervals if that reaches further. Older ones
	// are skipped.
	catchUpMax   = 24 * time.Hour
	catchUpCount = 1440
	// skipsShown is how long the status of a group reports skipped evaluations.
	skipsShown = time.Hour
)

// skips are the evaluations that a group has skipped, with less than skipsShown in between.
type skips struct {
	count   int
	first   time.Time
	shownTo time.Time
}

// due returns the timestamp of the next evaluation. It skips evaluations that are too old to catch up, and the backlog
// of a group that is consistently slower than its interval.
func (gr *groupRunner) due(now time.Time) time.Time {
	g := &gr.plan.group
	next := g.Next(gr.state.last)
	first := oldestDue(g, gr.state.last, now)
	lagMax := slowMax
	if g.HasAlerts() {
		lagMax = quietMax
	}
	if gr.isSlow() && now.Sub(next) > lagMax {
		first = g.Slot(now)
	}
	if first.After(next) {
		if now.After(gr.skipped.shownTo) {
			gr.skipped = skips{first: next}
			gr.config.Observer.TaskFailed("catch up the rule group "+gr.key.String(),
				fmt.Errorf("its evaluations from %s on were due for too long, and are skipped; "+
					"backfill its recording rules, if it has any", next.Format(time.RFC3339)))
		}
		gr.skipped.count += int(first.Sub(next) / g.Interval)
		gr.skipped.shownTo = wallTime(now).Add(skipsShown)
		return first
	}
	return next
}

// oldestDue returns the first evaluation after last that is not too old to catch up.
func oldestDue(g *rule.Group, last, now time.Time) time.Time {
	excess := g.Due(last, now) - max(g.Due(now.Add(-catchUpMax), now), catchUpCount)
	return g.Next(last).Add(time.Duration(max(excess, 0)) * g.Interval)
}

// isSlow reports whether the group's evaluations take longer than its interval on average.
func (gr *groupRunner) isSlow() bool { return gr.pace > gr.plan.group.Interval }
