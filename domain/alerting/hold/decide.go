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
	Outage Outage
	// IsEarly is set for an early notification, before the backlogs of clients are complete.
	IsEarly bool
	// Delay is that of the group, if the rule depends on clients.
	Delay Delay
}

// Decide returns the alerts that keep their state although a rule has this result, and the next Evidence.Streak.
func Decide(inputs []rule.Input, before, found rule.Alerts, e Evidence) (held rule.Hold, streak time.Time) {
	held = rule.Hold{Alerts: rule.Alerts{}, Deferred: rule.Alerts{}, Elapsed: e.Elapsed}
	if e.Streak.IsZero() {
		e.Streak = e.At
	}
	detectsAbsence := slices.ContainsFunc(inputs, func(in rule.Input) bool { return in.DetectsAbsence })
	// An alert on absent() that has ended shows only that a client is back, perhaps with other labels.
	isAbsent := !slices.ContainsFunc(inputs, func(in rule.Input) bool { return !in.InAbsent })
	isMonotonic := !slices.ContainsFunc(inputs, func(in rule.Input) bool {
		return !in.Monotonic || (e.IsEarly && in.Range == 0) // The latest value may be from before the outage.
	})
	for key, a := range rule.Unsettled(before, found) {
		_, isFound := found[key]
		isPending := before[key].State == rule.Pending
		began, hasGap := e.gapOf(inputs, a.Labels)
		if hasGap {
			streak = e.Streak
		}
		presence := e.Pushed.presenceOf(a.Labels)
		switch {
		case hasGap && began.Sub(e.Streak) <= chainMax, e.isOwed(a) && !isAbsent && !e.isFromGap(inputs, a):
			held.Alerts[key] = a
		case presence == present, presence == resumed && isFound:
		case isFound && !isPending && isMonotonic: // It is true already, whatever is missing.
		case isPending && !detectsAbsence:
			held.Deferred[key] = a
		default:
			held.Alerts[key] = a
		}
	}
	return held, streak
}

// isOwed reports whether an alert fired in a delayed evaluation and outlasted the outage, and receivers may not have
// learned of it yet.
func (e Evidence) isOwed(a rule.Alert) bool {
	return e.Delay.keeps(a.FiredAt, e.At) && a.FiredAt.After(e.Outage.From) && e.At.After(e.Outage.FirstUntil)
}

// isFromGap reports whether an alert that ends has fired only because its senders were off with the cluster. They have
// returned since, so nobody needs to learn of it.
func (e Evidence) isFromGap(inputs []rule.Input, a rule.Alert) bool {
	returnedAt := e.Pushed.returnOf(a.Labels)
	return !returnedAt.IsZero() && slices.ContainsFunc(inputs, func(in rule.Input) bool {
		shift := e.QueryOffset + in.Offset
		isPeak := (in.Monotonic || in.Exceeds) && !in.DetectsAbsence
		if isPeak && a.ActiveAt.Add(-shift).After(e.Outage.Until) { // A gap rarely causes one.
			return false
		}
		// The previous evaluation still had the gap in its range.
		return e.At.Add(-e.Elapsed - shift - in.Range - in.Delay).Before(returnedAt)
	})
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
