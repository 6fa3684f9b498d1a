package rules

import (
	"context"
	"slices"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/alerting/hold"
	"github.com/raftmetrics/raftmetrics/domain/alerting/phase"
	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/write"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// laneID says what the rules of a lane wait for. They read only their own lane and the free one.
type laneID uint8

const (
	freeLane    laneID = iota // nothing
	clientsLane               // clients, but no other group
	groupsLane                // other groups, but no clients
	noLane                    // both, so they do not run ahead
)

// ahead is the progress of those rules of a postponed group that need not wait, and so stay on schedule. The journal
// does not know of it, so another owner repeats it, like an interrupted evaluation.
type ahead [noLane]lane

// lane is the progress of the rules that wait for the same.
type lane struct {
	plan    *plan // nil until it runs
	indexes []int // of its rules in the group
	state   *State
	rules   []rule.Status
	current *evaluation
	delay   hold.Delay
	took    time.Duration // of its last evaluation
}

// hasReached reports whether the results of all of its rules are stored up to a time.
func (l *lane) hasReached(at time.Time) bool {
	return l.plan != nil && (len(l.indexes) == 0 || !at.After(l.state.last))
}

// laneAt returns the lane that has stored the results of the rule with index i up to a time, or nil.
func (a *ahead) laneAt(i int, at time.Time) *lane {
	for id := range a {
		if l := &a[id]; slices.Contains(l.indexes, i) && l.hasReached(at) {
			return l
		}
	}
	return nil
}

// tookAt returns how long the lanes take for the rules that an evaluation at a time adopts.
func (a *ahead) tookAt(at time.Time) (sum time.Duration) {
	for id := range a {
		if a[id].hasReached(at) {
			sum += a[id].took
		}
	}
	return sum
}

// adopt takes the place of apply for a rule that is ahead.
func (v *evaluation) adopt(i int) {
	l, key := v.ahead.laneAt(i, v.after.last), v.plan.keys[i]
	v.after.alerts[key] = l.state.alerts[key]
	v.after.series[key] = l.state.series[key]
	v.after.streak[key] = l.state.streak[key]
	v.after.suspended[key] = l.state.suspended[key]
	v.rules[i] = l.rules[slices.Index(l.indexes, i)]
}

// isAhead reports whether the rule with index i needs no evaluation.
func (v *evaluation) isAhead(i int) bool { return v.ahead.laneAt(i, v.after.last) != nil }

// runAhead runs the evaluations of a lane that are due. It starts none after a second, so that a long catch-up leaves
// time for notifications.
func (gr *groupRunner) runAhead(ctx context.Context, id laneID, now time.Time) error {
	l := &gr.ahead[id]
	if l.plan == nil {
		*l = gr.newLane(gr.rulesOfLane(id))
	}
	g, first := &l.plan.group, l.state
	end := gr.config.Clock.Monotonic() + recheckInterval
	for len(g.Rules) > 0 && g.Due(l.state.last, now) > 0 {
		if gr.config.Clock.Monotonic() >= end {
			gr.isBusy = true
			break
		}
		at := oldestDue(g, l.state.last, now)
		if id != freeLane && !gr.ahead[freeLane].hasReached(at) {
			break
		}
		awaited, err := gr.awaitedGroup(ctx, l.indexes, at, now)
		if err != nil {
			return err
		}
		if awaited != nil {
			break
		}
		if err := gr.evaluateLane(ctx, id, at); err != nil {
			return err
		}
	}
	if l.state != first {
		gr.saveLane(ctx, l)
		gr.early.isOutdated = gr.early.isOutdated || l.hasReached(g.Slot(now))
	}
	return nil
}

// evaluateLane runs or continues the evaluation of a lane at a time.
func (gr *groupRunner) evaluateLane(ctx context.Context, id laneID, at time.Time) error {
	l, outage := &gr.ahead[id], gr.detector.Outage()
	if l.current == nil {
		l.current = gr.begin(l.plan, l.state, at)
		if now := gr.config.Clock.Now(); now.Sub(at) > phase.FailoverMax {
			l.delay = l.delay.Extend(l.state.last, wallTime(now))
		}
		if id != clientsLane { // Without backlogs, what began in the outage is not sent once it has ended.
			l.delay = l.delay.Since(outage.Until)
		}
		l.current.delays = slices.Repeat([]hold.Delay{l.delay}, len(l.indexes))
	}
	l.current.outage = outage
	if err := l.current.storeResults(ctx); err != nil {
		return err
	}
	l.state = l.current.after
	l.rules = l.current.rules
	l.took = gr.config.Clock.Monotonic() - l.current.began
	l.current = nil
	gr.turnDelay = 0
	for _, key := range l.plan.keys {
		gr.laneDelays[key] = l.delay
	}
	return nil
}

// saveLane tells other groups up to when the results of a lane's rules are stored. If that fails, they wait for the
// journal.
func (gr *groupRunner) saveLane(ctx context.Context, l *lane) {
	var batch []metric.Observation
	for _, key := range l.plan.keys {
		series, err := newSeries(rule.StateName, map[string]string{ruleTag: key}, aheadTagsOf(gr.key)...)
		if err != nil {
			continue
		}
		if o, err := metric.NewObservationAt(series, metric.Timestamp(l.state.last.UnixMicro()), 1); err == nil {
			batch = append(batch, o)
		}
	}
	ctx, cancel := context.WithTimeout(ctx, recheckInterval)
	defer cancel()
	for part := range slices.Chunk(batch, metric.BatchSamplesMax) {
		_, _ = gr.config.Recorder.Record(ctx, inbound.RecordRequest{
			Observations: part, Rule: write.Overwrite, Rejections: &inbound.Rejections{},
		})
	}
}

// newLane returns a lane of the rules with these indexes, which continues from the journal.
func (gr *groupRunner) newLane(indexes []int) lane {
	g := gr.plan.group
	g.Rules = nil
	var keys []string
	for _, i := range indexes {
		g.Rules = append(g.Rules, gr.plan.group.Rules[i])
		keys = append(keys, gr.plan.keys[i])
	}
	p := newPlan(g, gr.config.Engine)
	p.keys = keys
	l := lane{plan: p, indexes: indexes, state: gr.state}
	if len(indexes) > 0 { // Alerts may have been found late before the lane began.
		l.delay = gr.delayOf(indexes[0])
	}
	return l
}

// rulesOfLane returns the indexes of a lane's rules.
func (gr *groupRunner) rulesOfLane(id laneID) []int {
	return slices.DeleteFunc(gr.plan.indexes(), func(i int) bool { return gr.laneOf(i) != id })
}

// laneOf returns the lane of the rule with index i.
func (gr *groupRunner) laneOf(i int) laneID {
	needsClients, needsGroups := gr.survey.dependenceOf(i) != independent, len(gr.currentSources().others[i]) > 0
	switch {
	case needsClients && needsGroups:
		return noLane
	case needsClients:
		return clientsLane
	case needsGroups:
		return groupsLane
	}
	return freeLane
}
