package rules

import (
	"context"
	"reflect"
	"sync"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/domain/shard"
)

// groupRunner evaluates one group whenever this node owns it.
type groupRunner struct {
	*Evaluator
	key rule.Key

	mu struct { // shared with other goroutines
		sync.Mutex
		plan    *plan // nil: the group was removed
		changed chan struct{}
		status  rule.GroupStatus
	}

	shard shard.ID // the shard of the journal series

	// The remaining fields belong to the goroutine of run.
	plan       *plan
	state      *State      // nil: another node evaluates the group
	current    *evaluation // the evaluation in progress
	unnotified *evaluation // finished, but its alerts are not notified yet
	early      early
	stale      []staleBatch
	skipped    int
	// failures counts consecutive failed steps.
	failures int
	retried  bool          // the current evaluation has needed a retry
	pace     time.Duration // average duration of the evaluations that needed no retry
}

func newGroupRunner(e *Evaluator, key rule.Key) (*groupRunner, error) {
	journal, err := journalOf(key)
	if err != nil {
		return nil, err
	}
	f := &groupRunner{Evaluator: e, key: key, shard: e.config.Shards.Of(journal)}
	f.mu.changed = make(chan struct{}, 1)
	return f, nil
}

// update sets the definition of the group. A nil g removes the group.
func (f *groupRunner) update(g rule.Group, removed bool) {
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

// run evaluates the group until ctx ends, or until the group is removed and its series are marked stale.
func (f *groupRunner) run(ctx context.Context) {
	for {
		f.mu.Lock()
		next := f.mu.plan
		f.mu.Unlock()
		f.switchPlan(next)
		wait, err := f.step(ctx)
		if ctx.Err() != nil {
			return
		}
		if wait = f.backoff(wait, err); f.failures == 1 {
			f.config.Report("evaluate the rule group "+f.key.String(), err)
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

// backoff returns how long to wait after a step. The wait grows with consecutive failures.
func (f *groupRunner) backoff(wait time.Duration, err error) time.Duration {
	if err == nil {
		f.failures = 0
		return wait
	}
	f.failures++
	return min(pollInterval<<min(f.failures-1, 10), retryMax)
}

// switchPlan continues with another definition of the group.
func (f *groupRunner) switchPlan(next *plan) {
	if next == f.plan {
		return
	}
	f.current = nil // restart it with the new rules
	if f.state != nil {
		f.scheduleStale(next)
	}
	f.plan = next
	f.publish(nil)
}

// step does the work that is due, and returns the time until the next step.
func (f *groupRunner) step(ctx context.Context) (wait time.Duration, err error) {
	if !f.owns() {
		if f.state != nil || f.current != nil {
			f.state, f.current, f.unnotified, f.early, f.stale, f.skipped = nil, nil, nil, early{}, nil, 0
			f.publish(nil)
		}
		return pollInterval, nil
	}
	if !f.config.Timed() {
		return pollInterval, nil
	}
	ctx, cancel := context.WithTimeout(ctx, stepMax)
	defer cancel()
	now := f.config.Clock.Now()
	if err := f.markStale(ctx, now); err != nil || f.plan == nil {
		return pollInterval, err
	}
	if f.state == nil || f.state.last.After(now.Add(aheadMax)) { // the latter after the clocks were set back
		failover := f.state == nil
		f.state, err = f.takeOver(ctx, now)
		f.publish(nil)
		if err != nil {
			return 0, err
		}
		// The previous owner may not have delivered the alerts, and the next evaluation may be far off.
		if failover && len(f.state.alerts) > 0 {
			f.unnotified = &evaluation{plan: f.plan, after: f.state}
		}
	}
	if f.unnotified != nil {
		if err := f.notify(ctx); err != nil {
			return 0, err
		}
	}
	f.notifyEarly(ctx, now)
	if f.current == nil {
		due := f.due(now)
		if due.After(now) {
			return min(pollInterval, due.Sub(now)), nil
		}
		f.current, f.retried = f.newEvaluation(f.plan, f.state, due), false
	}
	if err := f.current.run(ctx); err != nil {
		f.retried = true
		return 0, err
	}
	done := f.current
	f.state, f.current, f.unnotified = done.after, nil, done
	if !f.retried {
		f.pace += (min(f.config.Clock.Monotonic()-done.began, 2*done.plan.group.Interval) - f.pace) / paceLength
	}
	f.publish(done)
	if f.config.Evaluated != nil {
		f.config.Evaluated(f.status())
	}
	return 0, f.notify(ctx)
}

// takeOver returns the state with which this node takes the group over.
func (f *groupRunner) takeOver(ctx context.Context, now time.Time) (*State, error) {
	f.current, f.unnotified, f.early, f.skipped, f.pace = nil, nil, early{}, 0, 0
	if err := f.deleteFuture(ctx, now); err != nil {
		return nil, err
	}
	last, err := f.lastEvaluation(ctx, f.key, now)
	if err != nil {
		return nil, err
	}
	if last.IsZero() { // a new group starts immediately
		return &State{last: f.plan.group.Slot(now).Add(-f.plan.group.Interval)}, nil
	}
	state, err := f.resume(ctx, f.plan, last)
	if err != nil || !hasAlerts(&f.plan.group) {
		return state, err
	}
	return f.restoreSent(ctx, state, now)
}

// due returns the timestamp of the next evaluation. It skips evaluations that are too old to catch up, and the backlog
// of a group that is consistently slower than its interval.
func (f *groupRunner) due(now time.Time) time.Time {
	g := &f.plan.group
	next := g.Next(f.state.last)
	first := g.Next(now.Add(-catchUpMax))
	if f.isSlow() && now.Sub(next) > slowMax {
		first = g.Slot(now)
	}
	if first.After(next) {
		f.skipped += int(first.Sub(next) / g.Interval)
		return first
	}
	return next
}

// isSlow reports whether the group's evaluations take longer than its interval on average.
func (f *groupRunner) isSlow() bool { return f.pace > f.plan.group.Interval }

// publish updates what status returns. done is the latest evaluation, or nil if this node has done none since it took
// the group over or since the group changed. In that case the alerts come from the stored state.
func (f *groupRunner) publish(done *evaluation) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.plan == nil {
		return
	}
	s := rule.GroupStatus{Group: f.plan.group, LeftOut: f.skipped}
	if f.state != nil {
		s.Node = f.config.Node
	}
	if done != nil {
		s.LastEvaluation, s.Rules = done.after.last, done.rules
		s.Took = f.config.Clock.Monotonic() - done.began
		f.mu.status = s
		return
	}
	if f.state != nil && f.state.alerts != nil { // the group is not new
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
	f.mu.status = s
}

// status returns the status of the group for the API.
func (f *groupRunner) status() rule.GroupStatus {
	f.mu.Lock()
	defer f.mu.Unlock()
	s := f.mu.status
	if !s.LastEvaluation.IsZero() {
		s.Missing = s.Group.Due(s.LastEvaluation, f.config.Clock.Now())
	}
	return s
}
