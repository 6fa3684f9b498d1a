package rules

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/alerting/hold"
	"github.com/raftmetrics/raftmetrics/domain/alerting/phase"
	"github.com/raftmetrics/raftmetrics/domain/beat"
)

// step does the work that is due, and returns the time until the next step.
func (gr *groupRunner) step(ctx context.Context) (wait time.Duration, err error) {
	recheck := beat.Until(gr.config.Clock.Now(), recheckInterval)
	if gr.plan == nil {
		return recheck, nil
	}
	ctx, cancel := context.WithTimeout(ctx, stepMax)
	defer cancel()
	wait, err = gr.transition(ctx)
	if gr.phase == phase.TakingOver && err == nil { // A takeover alone must not end a stall.
		wait, err = gr.transition(ctx)
	}
	isIdle := err == nil && wait > 0 && gr.phase == phase.OnSchedule && gr.current == nil
	if isIdle && gr.revise(ctx) {
		return 0, nil
	}
	return min(wait, recheck), err
}

// transition observes the group, and does what phase.Next says. It returns how long there is nothing more to do.
func (gr *groupRunner) transition(ctx context.Context) (idle time.Duration, err error) {
	o, err := gr.observe(ctx)
	if err != nil && o.Owns && !o.HasFailed {
		return retryFirst, err
	}
	next, actions := phase.Next(gr.phase, o)
	gr.enter(next)
	for _, a := range actions {
		if err == nil || a.SurvivesFailure() {
			err = cmp.Or(err, gr.act(ctx, a, o))
		}
	}
	if next == phase.Following {
		return recheckInterval, err
	}
	gr.detector.SeePhase(next, wallTime(gr.config.Clock.Now()))
	if next == phase.TakingOver || slices.Contains(actions, phase.Evaluate) {
		return 0, err
	}
	idle = gr.plan.group.Next(o.Now).Sub(gr.config.Clock.Now())
	if next == phase.Postponed {
		idle = min(idle, gr.pauseOf(o.Wait))
	}
	return idle, err
}

// observe returns what phase.Next needs. After an error, only the observation of a follower is complete, or one that
// HasFailed.
func (gr *groupRunner) observe(ctx context.Context) (o phase.Observation, err error) {
	o = phase.Observation{Now: gr.config.Clock.Now(), Owns: gr.owns(), HasState: gr.state != nil}
	gr.watchShards(o.Now)
	switch {
	case !o.Owns:
		return o, gr.watchLeader()
	case gr.invalid != nil:
		return o, gr.invalid
	case !gr.config.Clock.IsSynchronized():
		return o, errUnsynchronized
	case !o.HasState:
		return o, nil
	}
	o.Now = gr.config.Clock.Now() // The first reading may be from before the clock was synchronized.
	future := o.Now.Add(aheadMax)
	o.IsSetBack = gr.state.last.After(future) || gr.detector.Outage().Until.After(future)
	if o.IsSetBack {
		return o, nil
	}
	if err := gr.watchOutage(ctx); err != nil {
		return o, err
	}
	if err := gr.updateRevisions(ctx); err != nil {
		return o, err
	}
	o.Due = gr.plan.group.Next(gr.state.last)
	o.Outage = gr.detector.Outage()
	o.IsUnnotified = gr.unnotified != nil
	o.IsLate = phase.IsLate(&gr.plan.group, o.Due, o.Now)
	o.IsSlow = gr.isSlow()
	o.HasFollowed = gr.sources.wasAwaited
	if o.MayWait() {
		o.Wait, err = gr.findWait(ctx, o)
		o.HasFailed = err != nil
	}
	return o, err
}

// act does one action that an observation has led to.
func (gr *groupRunner) act(ctx context.Context, a phase.Action, o phase.Observation) error {
	now := o.Now
	switch a {
	case phase.TakeOver:
		return gr.takeOver(ctx, gr.config.Clock.Now())
	case phase.Announce:
		gr.announce(ctx)
	case phase.Notify:
		return gr.notify(ctx)
	case phase.Discard:
		gr.current = nil
	case phase.NoteDelay:
		return gr.noteDelay(ctx, now)
	case phase.RunAhead:
		if err := gr.runAhead(ctx, freeLane, now); err != nil {
			return err
		}
		return gr.runAhead(ctx, groupsLane, now)
	case phase.RunPushedAhead:
		return gr.runAhead(ctx, clientsLane, now)
	case phase.ForgetSources:
		gr.sources = sources{}
	case phase.NotifyEarly:
		gr.notifyEarly(ctx, now)
	case phase.ShowWait:
		gr.logWait(o.Wait)
		gr.publishWait(o.Wait, now)
	case phase.Evaluate:
		return gr.evaluate(ctx, now)
	}
	return nil
}

// evaluate runs or continues the next evaluation, and notifies of its alerts.
func (gr *groupRunner) evaluate(ctx context.Context, now time.Time) error {
	if gr.current == nil {
		gr.current = gr.begin(gr.plan, gr.state, gr.due(now))
		gr.current.delays = make([]hold.Delay, len(gr.plan.keys))
		for i := range gr.current.delays {
			gr.current.delays[i] = gr.delayOf(i)
		}
		gr.current.ahead = gr.ahead
		gr.retried = false
	}
	gr.current.outage = gr.detector.Outage()
	err := gr.current.storeResults(ctx)
	if err == nil {
		err = gr.current.journal(ctx, gr.timersOf(gr.current)...)
	}
	if err != nil {
		gr.retried = gr.retried || ctx.Err() == nil // A long evaluation takes several steps.
		return err
	}
	done := gr.current
	gr.state, gr.current, gr.unnotified = done.after, nil, done
	gr.pace = gr.paceAfter(done)
	gr.early.overdueAt = time.Time{}
	gr.turnDelay = 0
	gr.queueRevision(done)
	gr.publish(done)
	gr.config.Observer.Evaluated(gr.status())
	return gr.notify(ctx)
}

// begin returns the evaluation at a time that follows a state.
func (gr *groupRunner) begin(p *plan, before *State, at time.Time) *evaluation {
	if gr.early.at.After(before.last) && !at.Before(gr.early.at) {
		before = gr.early.carryOver(before)
	}
	return gr.newEvaluation(p, before, at, gr.detector.Outage(), &gr.progress)
}
