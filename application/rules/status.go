package rules

import (
	"cmp"
	"slices"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
)

// waitShown is how long the status of a group that is still behind shows its last wait. A group that follows another
// one alternates between waiting and evaluating.
const waitShown = 5 * time.Second

// publish updates what status returns. done is the latest evaluation, or nil if this node has done none since it took
// the group over or since the group changed. In that case the alerts come from the stored state.
func (gr *groupRunner) publish(done *evaluation) {
	gr.mu.Lock()
	defer gr.mu.Unlock()
	if gr.plan == nil {
		return
	}
	gr.mu.waitedAt = time.Time{}
	gr.mu.skipped = gr.skipped
	s := rule.GroupStatus{Group: gr.plan.group}
	if gr.state != nil {
		s.Node = gr.config.Node
	}
	if done != nil {
		s.LastEvaluation, s.Rules = done.after.last, done.rules
		s.Took = gr.config.Clock.Monotonic() - done.began
		gr.mu.status = s
		return
	}
	if gr.state != nil && gr.state.alerts != nil { // the group is not new
		s.LastEvaluation = gr.state.last
	}
	for i, r := range gr.plan.group.Rules {
		status := rule.Status{Rule: r, State: rule.Inactive}
		if gr.state != nil {
			alerts := gr.state.alerts[gr.plan.keys[i]]
			status.State, status.Alerts = alerts.State(), alerts.Sorted()
			if _, known := gr.state.series[gr.plan.keys[i]]; known {
				status.LastEvaluation = gr.state.last
			}
		}
		s.Rules = append(s.Rules, status)
	}
	gr.mu.status = s
}

// publishWait updates the status of a postponed group. Its alerts are those that were notified.
func (gr *groupRunner) publishWait(w rule.Wait, now time.Time) {
	gr.mu.Lock()
	defer gr.mu.Unlock()
	isCurrent := gr.mu.waitedAt.After(gr.early.at)
	gr.mu.waitedAt = now
	gr.mu.wait = w
	gr.mu.waitShownTo = now.Add(waitShown)
	if isCurrent || !gr.early.isSent() {
		return
	}
	rules := slices.Clone(gr.mu.status.Rules)
	for i := range rules {
		alerts := gr.early.alerts[gr.plan.keys[i]]
		rules[i].State = alerts.State()
		rules[i].Alerts = alerts.Sorted()
	}
	gr.mu.status.Rules = rules
}

// status returns the status of the group for the API.
func (gr *groupRunner) status() rule.GroupStatus {
	gr.mu.Lock()
	defer gr.mu.Unlock()
	s, now := gr.mu.status, gr.config.Clock.Now()
	if now.Before(gr.mu.skipped.shownTo) {
		s.Skipped = gr.mu.skipped.count
		s.FirstSkipped = gr.mu.skipped.first
	}
	if !s.LastEvaluation.IsZero() {
		s.Missing = s.Group.Due(cmp.Or(gr.mu.waitedAt, s.LastEvaluation), now)
	}
	if !gr.mu.waitedAt.IsZero() || (s.Missing > 0 && now.Before(gr.mu.waitShownTo)) {
		s.Wait = gr.mu.wait
	}
	return s
}
