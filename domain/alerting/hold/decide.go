// Package hold decides which alerts keep their state in an evaluation, because the cluster has failed to scrape their
// series, or to accept them from clients. application/rules/DESIGN.md has the reasons.
package hold

import (
	"slices"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
)

// Evidence is what is known about the series of a rule in one evaluation.
type Evidence struct {
	At      time.Time
	Elapsed time.Duration // since the previous evaluation
	// QueryOffset is that of the group.
	QueryOffset time.Duration
	// Scraped has the sources of each input, as far as they could be read.
	Scraped []Sources
	// Streak is the first of the consecutive evaluations in which scrape gaps have affected the rule, or zero.
	Streak time.Time
	Pushed Pushed
	// Lagging has the alerts whose series had not returned when another group recorded what they read.
	Lagging map[string]bool
}

// Decide returns the alerts that keep their state although a rule has this result, and the next Evidence.Streak.
func Decide(inputs []rule.Input, before, found rule.Alerts, e Evidence) (held rule.Hold, streak time.Time) {
	held = rule.Hold{Alerts: rule.Alerts{}, Deferred: rule.Alerts{}, Elapsed: e.Elapsed}
	if e.Streak.IsZero() {
		e.Streak = e.At
	}
	detectsAbsence := slices.ContainsFunc(inputs, func(in rule.Input) bool { return in.DetectsAbsence })
	isMonotonic := !slices.ContainsFunc(inputs, func(in rule.Input) bool { return !in.Monotonic })
	for key, a := range rule.Unsettled(before, found) {
		_, isFound := found[key]
		isPending := before[key].State == rule.Pending
		began, hasGap := e.gapOf(inputs, a.Labels)
		if hasGap {
			streak = e.Streak
		}
		presence := e.Pushed.presenceOf(a.Labels)
		if e.Lagging[key] {
			presence = away
		}
		switch {
		case hasGap && began.Sub(e.Streak) <= chainMax:
			held.Alerts[key] = a
		case presence == present, presence == resumed && isFound:
		case isFound && !isPending && isMonotonic: // It is true already, and a peak would not outlast the wait.
		case isPending && !detectsAbsence:
			held.Deferred[key] = a
		default:
			held.Alerts[key] = a
		}
	}
	return held, streak
}

// gapOf returns since when evaluations see the earliest scrape gap on which an alert depends.
func (e Evidence) gapOf(inputs []rule.Input, labels map[string]string) (earliest time.Time, found bool) {
	for i, sources := range e.Scraped {
		began, affected := sources.gapOf(labels)
		began = began.Add(inputs[i].Offset + e.QueryOffset)
		if affected && (!found || began.Before(earliest)) {
			earliest = began
			found = true
		}
	}
	return earliest, found
}
