package phase

import (
	"cmp"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/alerting/hold"
	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
)

const (
	// FailoverMax is the longest interruption that is no hold.Outage, since writes wait for the next leader.
	FailoverMax = 5 * time.Second
	// SettleMax is how long a group may take to continue once its own wait is over.
	SettleMax = time.Minute
)

// Detector finds outages in what a runner sees in all phases. The steps of a runner are a second apart, so it also
// notices an outage between two evaluations. The zero value is that of a node that has just started.
type Detector struct {
	outage     hold.Outage
	hasStepped bool
	isUp       bool
	upAt       time.Duration // monotonic: the end of the last step that found the cluster working
	wasLate    bool          // the last evaluation began late
	waitedAt   time.Time     // the end of the last step, if that has postponed the group
	hasWaited  bool          // the group may have been postponed since the outage ended
	// leaderless has the first and the last of the consecutive steps in which some shard had no leader.
	leaderless hold.Period
}

// Outage returns the last outage.
func (d *Detector) Outage() hold.Outage { return d.outage }

// IsUp reports whether there was no sign of an outage since the last call of Dismiss or Confirm.
func (d *Detector) IsUp() bool { return d.isUp }

// Dismiss ignores the signs of an outage, since another node knows better.
func (d *Detector) Dismiss() { d.isUp = true }

// Confirm records an outage that has lasted until now. last is the group's last evaluation.
func (d *Detector) Confirm(last, now time.Time) {
	if d.hasWaited && last.Before(d.outage.Until) {
		last = d.outage.Until
	}
	d.outage = d.outage.Extend(last, now)
	d.hasWaited = false
	d.isUp = true
}

// BeginStep notices that the cluster has not worked, or that this process has not run.
func (d *Detector) BeginStep(monotonic time.Duration) {
	if monotonic-d.upAt > FailoverMax {
		d.isUp = false
	}
}

// EndStep records whether a step has found the cluster working.
func (d *Detector) EndStep(monotonic time.Duration, works bool) {
	d.hasStepped = true
	if works {
		d.upAt = monotonic
	}
}

// SeeShards notices the end of another shard's outage, which fails no step if it falls between two evaluations.
func (d *Detector) SeeShards(lackLeader bool, now time.Time) {
	if lackLeader {
		d.leaderless = hold.Period{From: cmp.Or(d.leaderless.From, now), Until: now}
		return
	}
	if d.leaderless.Until.Sub(d.leaderless.From) > FailoverMax {
		d.isUp = false
	}
	d.leaderless = hold.Period{}
}

// SeeSchedule notices that the evaluation after last begins late.
func (d *Detector) SeeSchedule(g *rule.Group, last, now time.Time) {
	due := cmp.Or(d.waitedAt, g.Next(last))
	isLate := IsLate(g, due, now)
	// A group that stays behind does store its results, so clients can push.
	if isLate && !d.wasLate && due.After(d.outage.Until) {
		d.isUp = false
	}
	d.wasLate = isLate
}

// IsLate reports whether an evaluation is later than a failover explains.
func IsLate(g *rule.Group, due, now time.Time) bool {
	return hold.IsLate(g, due, now) && now.Sub(due) > FailoverMax
}

// SeePhase records the phase of an owner's step. Neither a wait nor its catch-up is a sign of an outage.
func (d *Detector) SeePhase(p Phase, now time.Time) {
	if p == Postponed {
		d.waitedAt = now
		d.hasWaited = true
	} else if !d.waitedAt.IsZero() {
		d.waitedAt = time.Time{}
		d.wasLate = true
	}
}

// TakeOver continues with the outage that an earlier owner has saved. last is that owner's last evaluation, and uptime
// is how long this node has been running.
func (d *Detector) TakeOver(saved hold.Outage, last, now time.Time, uptime time.Duration) {
	d.outage = saved
	// The previous owner may have been waiting for clients, or have just caught up.
	d.waitedAt = time.Time{}
	d.hasWaited = true
	d.wasLate = now.Before(saved.Deadline().Add(SettleMax))
	// Nodes load a new group at different moments. One that has evaluated it while this node was running knows better.
	if !d.hasStepped && now.Sub(last) < uptime {
		d.isUp = true
	}
}
