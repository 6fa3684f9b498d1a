package hold

import (
	"cmp"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/domain/target"
)

const (
	// openGapGrace is how long a gap stays open without any sign of its target while the cluster is up. After that the
	// target counts as removed, since a target that is removed during an outage gets no stale marker.
	openGapGrace = 2 * time.Minute
	// LateMax is the delay from which an evaluation indicates an outage, unless its interval is shorter.
	LateMax = time.Minute
	// logLookback is how far before a time the last scrape of a target is searched, unless there was an outage.
	logLookback = 15 * time.Minute
)

// Downtime is the last period in which a group's evaluations were due but did not run, or in which some targets had no
// node to scrape them.
type Downtime Period

// IsLate reports whether an evaluation for at that starts now indicates an outage.
func IsLate(g *rule.Group, at, now time.Time) bool { return now.Sub(at) > min(g.Interval, LateMax) }

// Observe returns the downtime given that the evaluation for at starts now. last is the previous evaluation.
func (d Downtime) Observe(g *rule.Group, last, at, now time.Time) Downtime {
	// A group that is always late must not extend its downtime, or open gaps would never end.
	if !IsLate(g, at, now) || at.Sub(d.Until) <= openGapGrace {
		return d
	}
	return Downtime{From: last, Until: now}
}

// Extend returns the downtime given that it lasts until now. last is the previous evaluation.
func (d Downtime) Extend(last, now time.Time) Downtime {
	return Downtime(Period(d).extend(cmp.Or(last, now), now, openGapGrace))
}

// Affects reports whether targets may have been without scrapes at a time, because of the downtime.
func (d Downtime) Affects(at time.Time) bool {
	return at.After(d.From) && at.Sub(d.Until) <= openGapGrace
}

// End returns when an open gap ends, unless its target is scraped again before.
func (d Downtime) End(gap target.Gap) time.Time {
	grace := 2*gap.Interval + openGapGrace
	end := gap.Until.Add(grace)
	if end.After(d.From) && d.Until.After(gap.Until) {
		return d.Until.Add(grace)
	}
	return end
}

// Oldest returns how far back the scrape log matters at a time.
func (d Downtime) Oldest(at time.Time) time.Time {
	if !d.From.IsZero() && d.From.Before(at) && at.Sub(d.Until) < logLookback {
		at = d.From
	}
	return at.Add(-logLookback)
}
