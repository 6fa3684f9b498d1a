package rules

import (
	"cmp"
	"context"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/alerting/phase"
	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
)

// timerValues is the most samples that a series of timers has for one evaluation.
const timerValues = 3

// paceAfter returns the pace of the group once an evaluation is done.
func (gr *groupRunner) paceAfter(v *evaluation) time.Duration {
	if gr.retried {
		return gr.pace
	}
	took := gr.config.Clock.Monotonic() - v.began + v.ahead.tookAt(v.after.last)
	return gr.pace + (min(took, 2*v.plan.group.Interval)-gr.pace)/paceLength
}

// timersOf returns the samples that go with the journal entry of an evaluation, so that a takeover restarts none of the
// timers that end a silence, and forgets no revision. A group that keeps up and holds no alert has none.
func (gr *groupRunner) timersOf(v *evaluation) (batch []metric.Observation) {
	add := func(ruleKey string, values ...int64) {
		series, err := newSeries(rule.StateName, map[string]string{ruleTag: ruleKey}, timersTagsOf(gr.key)...)
		if err != nil {
			return // The next owner begins anew.
		}
		for i, value := range values {
			at := metric.Timestamp(v.after.last.UnixMicro() + int64(i))
			if o, err := metric.NewObservationAt(series, at, float64(value)); err == nil {
				batch = append(batch, o)
			}
		}
	}
	g, now, unrevised := &v.plan.group, gr.config.Clock.Now(), gr.unrevisedSince(v.after.last)
	if isBehind := g.Due(v.after.last, now) > 0; isBehind || !unrevised.IsZero() {
		var silentSince int64
		if isBehind {
			silentSince = gr.silentSince(now).UnixMicro()
		}
		unrevised = cmp.Or(unrevised, v.after.last.Add(-gr.revisionPlan.window()))
		add("", gr.paceAfter(v).Microseconds(), silentSince, unrevised.UnixMicro())
	}
	for key, streak := range v.after.streak {
		if !streak.IsZero() {
			add(key, streak.UnixMicro())
		}
	}
	return batch
}

// silentSince returns since when the group has owed a notification, on any node.
func (gr *groupRunner) silentSince(now time.Time) time.Time {
	if gr.early.quietSince == 0 {
		return now
	}
	return cmp.Or(gr.early.inherited, now.Add(gr.early.quietSince-gr.config.Clock.Monotonic()))
}

// restoreTimers continues with the timers of the evaluation that s follows.
func (gr *groupRunner) restoreTimers(ctx context.Context, s *State) error {
	g := &gr.plan.group
	var pace time.Duration
	gr.revisions.missingFrom = s.last.Add(-gr.currentRevisionPlan().window())
	s.streak = map[string]time.Time{}
	at := metric.Timestamp(s.last.UnixMicro())
	err := gr.read(ctx, timersTagsOf(gr.key), rule.StateName, false, at, at+timerValues-1, func(found rawdata.Series) {
		values := valuesOf(found)
		if key, isOfRule := found.Series.Tags().Get(ruleTag); isOfRule {
			s.streak[key] = time.UnixMicro(int64(values[0]))
		} else if len(values) == timerValues {
			pace = time.Duration(values[0]) * time.Microsecond
			if values[1] != 0 {
				gr.early.inherited = time.UnixMicro(int64(values[1]))
			}
			gr.revisions.missingFrom = time.UnixMicro(int64(values[2]))
		}
	})
	if gr.early.at.After(gr.early.inherited) {
		gr.early.inherited = gr.early.at
	}
	gr.early.overdueAt = g.Next(s.last)
	// This node may be faster, or the rules lighter. So it skips nothing until an evaluation has been slow here too, or
	// the takeover, which runs the same queries.
	gr.pace = min(pace, max(g.Interval, gr.config.Clock.Monotonic()-gr.takenAt))
	return err
}

// hasInheritedSilence reports whether the group has been silent for quietMax, of which a part was before the takeover.
// An outage counts only until an evaluation is done, so that its catch-up finds the true start of alerts. A catch-up of
// a few seconds goes first, and so does the wait for clients.
func (gr *groupRunner) hasInheritedSilence(now time.Time) bool {
	awaitsClients := gr.phase == phase.Postponed && len(gr.survey.awaited) > 0
	isSilent := now.Sub(cmp.Or(gr.early.inherited, gr.early.overdueAt, now)) >= quietMax
	return isSilent && !awaitsClients && gr.config.Clock.Monotonic()-gr.takenAt >= quickCatchUpMax
}
