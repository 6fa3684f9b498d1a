package rules

import (
	"context"
	"slices"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
)

// ahead is the progress of those rules of a postponed group that do not depend on clients, and so stay on schedule. The
// journal does not know of it, so another owner repeats it, like an interrupted evaluation.
type ahead struct {
	plan    *plan // nil until the group is postponed
	state   *State
	rules   []rule.Status
	current *evaluation
}

// hasEvaluated reports whether the results of a rule are stored up to a time.
func (a ahead) hasEvaluated(key string, at time.Time) bool {
	return a.plan != nil && !at.After(a.state.last) && slices.Contains(a.plan.keys, key)
}

// hasReached reports whether that is so for all of its rules.
func (a ahead) hasReached(at time.Time) bool {
	return a.plan != nil && (len(a.plan.keys) == 0 || !at.After(a.state.last))
}

// adopt takes the place of apply for a rule that is ahead.
func (v *evaluation) adopt(i int) {
	a, key := &v.ahead, v.plan.keys[i]
	v.after.alerts[key] = a.state.alerts[key]
	v.after.series[key] = a.state.series[key]
	v.after.streak[key] = a.state.streak[key]
	v.after.suspended[key] = a.state.suspended[key]
	v.rules[i] = a.rules[slices.Index(a.plan.keys, key)]
}

// isAhead reports whether the rule with index i needs no evaluation.
func (v *evaluation) isAhead(i int) bool {
	return v.ahead.hasEvaluated(v.plan.keys[i], v.after.last)
}

// evaluateAhead runs the evaluations of these rules that are due. It starts none after a second, so that a long catch-up
// leaves time for notifications.
func (gr *groupRunner) evaluateAhead(ctx context.Context, now time.Time) error {
	a := &gr.ahead
	if a.plan == nil || a.state.last.Before(gr.state.last) {
		*a = ahead{plan: gr.independentPlan(), state: gr.state}
	}
	g := &a.plan.group
	end := gr.config.Clock.Monotonic() + recheckInterval
	for len(g.Rules) > 0 && g.Due(a.state.last, now) > 0 && gr.config.Clock.Monotonic() < end {
		if a.current == nil {
			a.current = gr.begin(a.plan, a.state, oldestDue(g, a.state.last, now))
		}
		if err := a.current.storeResults(ctx); err != nil {
			return err
		}
		a.state = a.current.after
		a.rules = a.current.rules
		a.current = nil
	}
	return nil
}

func (gr *groupRunner) independentPlan() *plan {
	g := gr.plan.group
	g.Rules = nil
	var keys []string
	for i, r := range gr.plan.group.Rules {
		if gr.survey.dependenceOf(i) == independent {
			g.Rules = append(g.Rules, r)
			keys = append(keys, gr.plan.keys[i])
		}
	}
	p := newPlan(g, gr.config.Engine)
	p.keys = keys
	return p
}
