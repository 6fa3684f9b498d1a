// Package phase decides what a node does next for a rule group: the runner observes, calls Next, and acts. It has no
// clock and does no I/O. DESIGN.md draws the phases.
package phase

import (
	"time"

	"github.com/raftmetrics/raftmetrics/domain/alerting/hold"
	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
)

// Phase is the state of a rule group on one node.
type Phase uint8

const (
	// Following means that another node owns the group, or none.
	Following Phase = iota
	// TakingOver means that the node reads the group's state from the store.
	TakingOver
	// OnSchedule means that the node runs each evaluation as soon as it can, and has postponed none that is still due.
	OnSchedule
	// Postponed means that the next evaluation waits for clients or for another group.
	Postponed
	// CatchingUp means that the node runs the evaluations that it has postponed.
	CatchingUp
)

// IsBehind reports whether the group has postponed evaluations that are still due.
func (p Phase) IsBehind() bool { return p == Postponed || p == CatchingUp }

// Action is something that the runner does.
type Action uint8

const (
	// TakeOver reads the state of the group.
	TakeOver Action = iota
	// Announce queues a notification of that state, which the previous owner may have failed to deliver.
	Announce
	// Notify sends the queued notification.
	Notify
	// Discard drops the unfinished evaluation, whose results lack what the group waits for.
	Discard
	// NoteDelay records that the next evaluation is late, so that its alerts last until they are routed.
	NoteDelay
	// RunAhead evaluates the rules without pushed series, as far as the results that they read are stored.
	RunAhead
	// RunPushedAhead evaluates the rules with pushed series that read no other group.
	RunPushedAhead
	// ForgetSources drops what is known about the progress of other groups, which the next catch-up must judge again.
	ForgetSources
	// NotifyEarly notifies of the current alerts if evaluations are overdue. It also runs after an action has failed.
	NotifyEarly
	// ShowWait publishes the wait. It also runs after an action has failed.
	ShowWait
	// Evaluate runs or continues the next evaluation.
	Evaluate
)

// SurvivesFailure reports whether the action runs although an earlier one has failed.
func (a Action) SurvivesFailure() bool { return a == NotifyEarly || a == ShowWait }

// Observation is what the runner sees at the start of a step. Each paragraph matters only if the previous one shows an
// owner, or a valid state.
type Observation struct {
	Owns bool

	HasState  bool
	IsSetBack bool // the state is from the future, since the clocks were set back

	Now          time.Time
	Due          time.Time // the timestamp of the next evaluation
	Outage       hold.Outage
	IsUnnotified bool // a notification is queued
	IsLate       bool // see IsLate
	IsSlow       bool // the group takes longer than its interval, so it skips evaluations instead of catching up
	// HasFollowed is set if the group has waited for another one since its last ForgetSources. It reaches the present
	// first, so its next evaluation is on time although that group may still be behind.
	HasFollowed bool
	// Wait is what the next evaluation lacks, and HasFailed is set if that could not be found out. The runner looks only
	// if MayWait.
	Wait      rule.Wait
	HasFailed bool
}

// IsRecovering reports whether the next evaluation follows an outage so closely that it may lack backlogs, or the
// results of groups that have waited for them.
func (o Observation) IsRecovering() bool {
	return o.Due.After(o.Outage.From) && o.Now.Before(o.Outage.Deadline().Add(SettleMax))
}

// MayWait reports whether the next evaluation is due, and can be postponed.
func (o Observation) MayWait() bool {
	return !o.Due.After(o.Now) && (o.IsRecovering() || ((o.IsLate || o.HasFollowed) && !o.IsSlow))
}

// Next returns the phase that follows p, and what to do in it, in order.
func Next(p Phase, o Observation) (Phase, []Action) {
	switch {
	case !o.Owns:
		return Following, nil
	case !o.HasState:
		return TakingOver, []Action{TakeOver, Announce}
	case o.IsSetBack:
		return TakingOver, []Action{TakeOver}
	}
	var actions []Action
	if o.IsUnnotified {
		actions = append(actions, Notify)
	}
	switch {
	case o.Due.After(o.Now), o.HasFailed && !p.IsBehind():
		return OnSchedule, append(actions, NotifyEarly)
	case o.HasFailed:
		return CatchingUp, append(actions, NotifyEarly)
	case o.Wait.IsForGroup():
		return Postponed, append(actions, Discard, RunAhead, RunPushedAhead, NotifyEarly, ShowWait)
	case !o.Wait.IsZero():
		return Postponed, append(actions, Discard, RunAhead, NotifyEarly, ShowWait)
	case p.IsBehind() && !o.IsSlow && o.HasFollowed:
		return CatchingUp, append(actions, NoteDelay, RunAhead, RunPushedAhead, NotifyEarly, Evaluate)
	case p.IsBehind() && !o.IsSlow:
		return CatchingUp, append(actions, NoteDelay, RunAhead, NotifyEarly, Evaluate)
	case o.Outage.Affects(o.Due) && o.Now.Sub(o.Due) > FailoverMax:
		actions = append(actions, NoteDelay)
	case !o.IsRecovering() && !o.IsLate:
		actions = append(actions, ForgetSources)
	}
	return OnSchedule, append(actions, NotifyEarly, Evaluate)
}
