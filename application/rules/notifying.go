package rules

import (
	"context"
	"maps"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
)

// quietMax is for how long nobody is notified of a group's alerts while evaluations are due. Then they are looked at as of now.
const quietMax = time.Minute

// notify passes the alerts of the newest evaluation on, unless there are newer ones: due ones, or those of another node that has taken over
// while this one did not get to work. After an error it must be called again.
func (f *follower) notify(ctx context.Context) error {
	done := f.owed
	now := f.config.Clock.Now()
	untrue := done.after.last.After(now.Add(aheadMax)) // the clock was wrong, and take evaluates the group again
	if untrue || !alerting(&done.plan.group) || done.plan.group.Due(done.after.last, now) > 0 && !f.isSlow() {
		f.owed = nil
		return nil
	}
	newest, err := f.newest(ctx, f.key, now)
	if err != nil {
		return err
	}
	f.owed = nil
	if newest.After(done.after.last) {
		return nil
	}
	if f.early.passed {
		f.state = f.early.settle(f.state, now)
	}
	f.early = early{}
	f.pass(f.state.alerts, done.plan, done.after.last)
	return nil
}

// pass passes those alerts on that are not pending.
func (f *follower) pass(alerts map[string]rule.Alerts, p *plan, at time.Time) {
	var list []rule.Alert
	for _, key := range p.keys {
		for _, a := range alerts[key].Sorted() {
			if a.State != rule.Pending {
				list = append(list, a)
			}
		}
	}
	f.config.Notifier.Notify(p.group, at, list)
}

func alerting(g *rule.Group) bool {
	for _, r := range g.Rules {
		if r.Alert != "" {
			return true
		}
	}
	return false
}

// foresee notifies of alerts that fire now, though the evaluations before are not stored yet: there are many to make up for, or a disk is
// full. No alert ends here, since it may have no samples yet after an outage.
func (f *follower) foresee(ctx context.Context, now time.Time) {
	g, clock := &f.plan.group, f.config.Clock.Monotonic()
	if !alerting(g) || g.Due(f.state.last, now) == 0 {
		f.early.quiet = 0
		return
	}
	if f.early.quiet == 0 {
		f.early.quiet = clock
		if !f.early.passed {
			f.early.alerts = f.state.alerts
		}
	}
	if clock-f.early.quiet < quietMax {
		return
	}
	f.early.quiet = clock
	own, cancel := context.WithTimeout(ctx, stepMax/2) // the rest is for what is due
	defer cancel()
	at := g.Slot(now)
	alerts := make([]rule.Alerts, len(g.Rules))
	for i, key := range f.plan.keys {
		alerts[i] = maps.Clone(f.early.alerts[key])
		if !f.early.passed { // nobody knows whether they were active all the time
			maps.DeleteFunc(alerts[i], func(_ string, a rule.Alert) bool { return a.State == rule.Pending })
		}
	}
	holder := f.newHolder(g, at, downtime{from: f.state.last, until: now})
	f.each(own, len(g.Rules), func(i int) {
		if g.Rules[i].Alert != "" {
			alerts[i] = f.glance(own, &g.Rules[i], alerts[i], at, holder)
		}
	})
	if newest, err := f.newest(ctx, f.key, now); err != nil || newest.After(f.state.last) {
		return // another node may evaluate the group by now
	}
	f.early.alerts, f.early.passed = map[string]rule.Alerts{}, true
	for i, key := range f.plan.keys {
		f.early.alerts[key] = alerts[i]
	}
	f.remember(ctx, at)
	f.pass(f.early.alerts, f.plan, at)
}

// glance returns the alerts of a rule as of a time, with all that fired before.
func (f *follower) glance(
	ctx context.Context, r *rule.Rule, before rule.Alerts, at time.Time, holder *holder,
) rule.Alerts {
	ctx, cancel := context.WithTimeout(ctx, ruleMax)
	defer cancel()
	found, err := f.config.Engine.Alert(ctx, &f.plan.group, r, at)
	if err != nil {
		return before // the evaluation will show the error
	}
	for key, a := range before {
		if _, there := found[key]; !there && a.State == rule.Firing {
			found[key] = a
		}
	}
	held, _, err := holder.held(ctx, r, rule.Unsettled(before, found), time.Time{})
	if err != nil {
		return before
	}
	after, err := r.FollowExcept(rule.Hold{Alerts: held, Elapsed: quietMax}, before, found, at, f.plan.group.Limit)
	if err != nil {
		return before
	}
	return after
}
