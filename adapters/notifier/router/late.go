package router

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/prometheus/alertmanager/inhibit"
	"github.com/prometheus/common/model"

	"github.com/raftmetrics/raftmetrics/domain/alerting/routing"
)

// groupingWait is how long a group waits for late sources that could only add alerts to it. It covers the failover of
// a rule group, which would otherwise split one notification in two.
const groupingWait = 10 * time.Second

// establishedAfter is how long an alert must have fired for its group to stop waiting for resolutions. It counts from
// the alert's start: under overload sources are always late, and each router would otherwise wait anew.
const establishedAfter = time.Minute

// awaitSources waits for late sources: up to routing.WaitMax if the group depends on them, and otherwise up to
// groupingWait. If it has waited, it returns the alerts that were due before.
func (d *dispatcher) awaitSources(ctx context.Context, id groupID) (due map[model.Fingerprint]member, _ error) {
	began := time.Now()
	for {
		late, err := d.term.Sync(ctx)
		waited := time.Since(began)
		if err != nil || len(late) == 0 || waited >= routing.WaitMax ||
			(waited >= groupingWait && !d.dependsOn(id, late)) {
			return due, err
		}
		if due == nil {
			due = d.dueMembers(ctx, id, late)
		}
	}
}

// dependsOn reports whether a group has an alert that a late source could inhibit, or one that it could resolve and
// none that is established.
func (d *dispatcher) dependsOn(id groupID, late []routing.Source) bool {
	now, mayResolve, hasEstablished := d.Clock.Now(), false, false
	for _, m := range d.members(id) {
		targets := func(r *inhibit.InhibitRule) bool { return r.TargetMatchers.Matches(m.alert.Labels) }
		if slices.ContainsFunc(d.engine.config.inhibitRules, targets) {
			return true
		}
		mayResolve = mayResolve || slices.Contains(late, m.original.Source)
		hasEstablished = hasEstablished || isEstablished(&m.original, now)
	}
	return mayResolve && !hasEstablished
}

// isEstablished reports whether an alert has fired for establishedAfter, by an evaluation that is still valid.
func isEstablished(a *routing.Alert, now time.Time) bool {
	return a.IsFiring() && now.Sub(a.StartsAt) >= establishedAfter && now.Before(a.ValidUntil)
}

// dueMembers returns the alerts of a group that are known to fire, and are not inhibited so far.
func (d *dispatcher) dueMembers(ctx context.Context, id groupID, late []routing.Source) map[model.Fingerprint]member {
	d.putting.RLock()
	defer d.putting.RUnlock()
	members := d.members(id)
	maps.DeleteFunc(members, func(_ model.Fingerprint, m member) bool {
		return !m.original.IsFiring() || slices.Contains(late, m.original.Source) ||
			d.engine.inhibitor.Mutes(ctx, m.alert.LabelSet())
	})
	return members
}

// restoreDue replaces the members that have ended during a wait with their firing versions, so that waiting loses no
// page. The next flush sends their ends.
func restoreDue(members, due map[model.Fingerprint]member) {
	for fingerprint, before := range due {
		if m, found := members[fingerprint]; found && !m.original.IsFiring() {
			members[fingerprint] = before
		}
	}
}
