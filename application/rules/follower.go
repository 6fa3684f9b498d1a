package rules

import (
	"context"
	"reflect"
	"sync"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/domain/shard"
)

// follower evaluates one group whenever this node owns it.
type follower struct {
	*Evaluator
	key rule.Key

	mu struct { // what others see or set
		sync.Mutex
		plan    *plan // nil: the group was removed
		changed chan struct{}
		shown   rule.GroupStatus
	}

	home shard.ID // of the journal

	// Only run uses these.
	plan    *plan
	state   *State      // nil: another node evaluates the group
	now     *evaluation // that is not finished
	owed    *evaluation // that nobody was notified of yet
	early   early
	parting []parting
	leftOut int
	// failures is how many steps in a row have failed.
	failures int
	failed   bool          // a part of it at first
	pace     time.Duration // what an evaluation takes on average if nothing fails
}

func newFollower(e *Evaluator, key rule.Key) (*follower, error) {
	journal, err := journalOf(key)
	if err != nil {
		return nil, err
	}
	f := &follower{Evaluator: e, key: key, home: e.config.Shards.Of(journal)}
	f.mu.changed = make(chan struct{}, 1)
	return f, nil
}

// define sets what the group is from now on, or that there is none any more.
func (f *follower) define(g rule.Group, removed bool) {
	f.mu.Lock()
	known := f.mu.plan
	f.mu.Unlock()
	if known != nil && !removed && reflect.DeepEqual(known.group, g) {
		return
	}
	var p *plan
	if !removed {
		p = newPlan(g, f.config.Engine)
	}
	f.mu.Lock()
	f.mu.plan = p
	f.mu.Unlock()
	select {
	case f.mu.changed <- struct{}{}:
	default:
	}
}

// run works until ctx ends, or the group was removed and its series have ended.
func (f *follower) run(ctx context.Context) {
	for {
		f.mu.Lock()
		next := f.mu.plan
		f.mu.Unlock()
		f.change(next)
		wait, err := f.step(ctx)
		if ctx.Err() != nil {
			return
		}
		if wait = f.pause(wait, err); f.failures == 1 {
			f.config.Report("evaluate the group of rules "+f.key.String(), err)
		}
		if f.plan == nil && f.state == nil && f.retire(f) {
			return
		}
		if wait <= 0 {
			continue
		}
		select {
		case <-ctx.Done():
			return
		case <-f.mu.changed:
		case <-f.config.Timer.After(wait):
		}
	}
}

// pause returns how long to wait after a step. Failures in a row make it longer.
func (f *follower) pause(wait time.Duration, err error) time.Duration {
	if err == nil {
		f.failures = 0
		return wait
	}
	f.failures++
	return min(lookInterval<<min(f.failures-1, 10), retryMost)
}

// change goes on with another definition of the group.
func (f *follower) change(next *plan) {
	if next == f.plan {
		return
	}
	f.now = nil // it begins again by the new rules
	if f.state != nil {
		f.part(next)
	}
	f.plan = next
	f.show(nil)
}

// step does what is due, and returns how long nothing will be.
func (f *follower) step(ctx context.Context) (wait time.Duration, err error) {
	if !f.owns() {
		if f.state != nil || f.now != nil {
			f.state, f.now, f.owed, f.early, f.parting, f.leftOut = nil, nil, nil, early{}, nil, 0
			f.show(nil)
		}
		return lookInterval, nil
	}
	if !f.config.Timed() {
		return lookInterval, nil
	}
	ctx, cancel := context.WithTimeout(ctx, stepMax)
	defer cancel()
	now := f.config.Clock.Now()
	if err := f.farewell(ctx, now); err != nil || f.plan == nil {
		return lookInterval, err
	}
	if f.state == nil || f.state.last.After(now.Add(aheadMax)) { // in the latter case the clocks have gone back
		failover := f.state == nil
		f.state, err = f.take(ctx, now)
		f.show(nil)
		if err != nil {
			return 0, err
		}
		// The previous owner may not have delivered the alerts, and the next evaluation may be far off.
		if failover && len(f.state.alerts) > 0 {
			f.owed = &evaluation{plan: f.plan, after: f.state}
		}
	}
	if f.owed != nil {
		if err := f.notify(ctx); err != nil {
			return 0, err
		}
	}
	f.foresee(ctx, now)
	if f.now == nil {
		due := f.due(now)
		if due.After(now) {
			return min(lookInterval, due.Sub(now)), nil
		}
		f.now, f.failed = f.evaluate(f.plan, f.state, due), false
	}
	if err := f.now.run(ctx); err != nil {
		f.failed = true
		return 0, err
	}
	done := f.now
	f.state, f.now, f.owed = done.after, nil, done
	if !f.failed {
		f.pace += (min(f.config.Clock.Monotonic()-done.began, 2*done.plan.group.Interval) - f.pace) / paceLength
	}
	f.show(done)
	if f.config.Evaluated != nil {
		f.config.Evaluated(f.status())
	}
	return 0, f.notify(ctx)
}

// take returns the state in which this node takes the group over.
func (f *follower) take(ctx context.Context, now time.Time) (*State, error) {
	f.now, f.owed, f.early, f.leftOut, f.pace = nil, nil, early{}, 0, 0
	if err := f.unwind(ctx, now); err != nil {
		return nil, err
	}
	last, err := f.newest(ctx, f.key, now)
	if err != nil {
		return nil, err
	}
	if last.IsZero() { // a new group begins at once
		return &State{last: f.plan.group.Slot(now).Add(-f.plan.group.Interval)}, nil
	}
	state, err := f.resume(ctx, f.plan, last)
	if err != nil || !alerting(&f.plan.group) {
		return state, err
	}
	return f.recollect(ctx, state, now)
}

// due returns the time of the next evaluation. It leaves out those that were due too long ago, and those that a group has no time for which
// is always slower than its interval.
func (f *follower) due(now time.Time) time.Time {
	g := &f.plan.group
	next := g.Next(f.state.last)
	first := g.Next(now.Add(-behindMax))
	if f.isSlow() && now.Sub(next) > slowMax {
		first = g.Slot(now)
	}
	if first.After(next) {
		f.leftOut += int(first.Sub(next) / g.Interval)
		return first
	}
	return next
}

// isSlow reports whether the evaluations of the group take longer than its interval, and not only now and then.
func (f *follower) isSlow() bool { return f.pace > f.plan.group.Interval }

// show updates what status returns. done is the newest evaluation, or nil if this node did none since it took the group over, or since the
// group was changed. Then the alerts are those that were stored.
func (f *follower) show(done *evaluation) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.plan == nil {
		return
	}
	s := rule.GroupStatus{Group: f.plan.group, LeftOut: f.leftOut}
	if f.state != nil {
		s.Node = f.config.Node
	}
	if done != nil {
		s.LastEvaluation, s.Rules = done.after.last, done.rules
		s.Took = f.config.Clock.Monotonic() - done.began
		f.mu.shown = s
		return
	}
	if f.state != nil && f.state.alerts != nil { // it is not new
		s.LastEvaluation = f.state.last
	}
	for i, r := range f.plan.group.Rules {
		status := rule.Status{Rule: r, State: rule.Inactive}
		if f.state != nil {
			alerts := f.state.alerts[f.plan.keys[i]]
			status.State, status.Alerts = alerts.State(), alerts.Sorted()
			if _, known := f.state.series[f.plan.keys[i]]; known {
				status.LastEvaluation = f.state.last
			}
		}
		s.Rules = append(s.Rules, status)
	}
	f.mu.shown = s
}

// status returns the group as people see it.
func (f *follower) status() rule.GroupStatus {
	f.mu.Lock()
	defer f.mu.Unlock()
	s := f.mu.shown
	if !s.LastEvaluation.IsZero() {
		s.Missing = s.Group.Due(s.LastEvaluation, f.config.Clock.Now())
	}
	return s
}
