package rules

import (
	"context"
	"maps"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/write"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// early is the state of early notifications, which are sent while evaluations are overdue.
type early struct {
	quietSince time.Duration          // monotonic: since when no notification was sent; 0 if nothing was due
	inherited  time.Time              // the same, if a previous owner has stored it; otherwise zero
	overdueAt  time.Time              // the first evaluation after the takeover, until it or a notification is done
	alerts     map[string]rule.Alerts // by rule key: as last notified
	at         time.Time              // of their evaluation; zero unless they are newer than the stored state
	storedAt   time.Time              // of their evaluation, if at is zero
	isOutdated bool                   // a lane has reached the present since
}

// isSent reports whether the last notification was an early one.
func (e *early) isSent() bool { return !e.at.IsZero() }

// endSilence forgets the silence so far. The next one begins at a monotonic time, or with 0 when an evaluation is due.
func (e *early) endSilence(next time.Duration) {
	e.quietSince = next
	e.inherited = time.Time{}
	e.overdueAt = time.Time{}
}

// supersedes reports whether a newer state than that of the given time was notified. One from the future does not
// count: the clocks were set back since.
func (e *early) supersedes(at, now time.Time) bool {
	return e.at.After(at) && !e.at.After(now.Add(aheadMax))
}

// saveSent stores the alerts of an early notification, so that the next owner of the group continues with them. If they
// cannot be stored because the disk reserve is used up, that owner may repeat the notification.
func (gr *groupRunner) saveSent(ctx context.Context, at time.Time) {
	var batch []metric.Observation
	for key, alerts := range gr.early.alerts {
		for _, a := range alerts {
			state, err := stateSample(a, earlyTagsOf(gr.key), key)
			if err != nil {
				continue // its labels cannot be stored, see evaluation.apply
			}
			for i, value := range state.Values {
				if o, err := metric.NewRawObservationAt(state.Series, metric.Timestamp(at.UnixMicro()+int64(i)),
					value); err == nil {
					batch = append(batch, o)
				}
			}
		}
	}
	for len(batch) > 0 {
		n := min(len(batch), metric.BatchSamplesMax)
		_, err := gr.config.Recorder.Record(ctx, inbound.RecordRequest{
			Observations: batch[:n], Rule: write.Overwrite, Rejections: &inbound.Rejections{}, UseReserve: true,
		})
		if err != nil {
			return
		}
		batch = batch[n:]
	}
}

// restoreSent reconciles the stored state with the early notifications that another node may have sent before it had
// evaluated their alerts.
func (gr *groupRunner) restoreSent(ctx context.Context, s *State, now time.Time) (*State, error) {
	// earlier notifications are in the state
	from := metric.Timestamp(s.last.Add(-quietMax - stepMax - gr.plan.group.Interval).UnixMicro())
	newest, err := gr.latest(ctx, earlyTagsOf(gr.key), rule.StateName, from, now)
	if err != nil || newest == from {
		return s, err
	}
	sent := newest.Time().Truncate(time.Millisecond)
	e := early{at: sent}
	if e.alerts, err = gr.alertsAt(ctx, earlyTagsOf(gr.key), metric.Timestamp(sent.UnixMicro())); err != nil {
		return nil, err
	}
	if !sent.After(s.last) {
		return e.reconcile(s, sent), nil
	}
	gr.annotateSent(ctx, &e, s)
	gr.early = e
	return s, nil
}

// annotateSent restores the annotations of an early notification. A group that is behind may be overloaded, and must not
// spend its time on takeovers. So only the alerts that differ from those of s cost a query.
func (gr *groupRunner) annotateSent(ctx context.Context, e *early, s *State) {
	var indexes []int
	lacking := make([]rule.Alerts, len(gr.plan.keys))
	for i, key := range gr.plan.keys {
		lacking[i] = rule.Alerts{}
		for id, a := range e.alerts[key] {
			if stored, isStored := s.alerts[key][id]; isStored && stored.State == a.State {
				a.Annotations = stored.Annotations
				a.Value = stored.Value
				e.alerts[key][id] = a
			} else {
				lacking[i][id] = a
			}
		}
		if len(lacking[i]) > 0 {
			indexes = append(indexes, i)
		}
	}
	gr.reevaluate(ctx, gr.plan, indexes, func(ctx context.Context, i int) error {
		defer maps.Copy(e.alerts[gr.plan.keys[i]], lacking[i])
		return gr.restoreAnnotations(ctx, gr.plan, i, lacking[i], e.at)
	})
}

// reconcile returns a copy of s in which alerts that were firing by the given time have the FiredAt of their early
// notification. With another FiredAt, receivers would take them for new alerts.
func (e *early) reconcile(s *State, by time.Time) *State {
	settled := *s
	settled.alerts = maps.Clone(s.alerts)
	for key, alerts := range s.alerts {
		alerts = maps.Clone(alerts)
		for id, a := range alerts {
			if was := e.alerts[key][id]; a.State == rule.Firing && was.State == rule.Firing && !a.FiredAt.After(by) {
				a.FiredAt = was.FiredAt
				alerts[id] = a
			}
		}
		settled.alerts[key] = alerts
	}
	return &settled
}

// carryOver returns a copy of s that agrees with what receivers were told, for the evaluation that reaches the last
// early notification. An alert that was pending again would look resolved, and one that still fired would page again.
func (e *early) carryOver(s *State) *State {
	merged := *s
	merged.alerts = map[string]rule.Alerts{}
	maps.Copy(merged.alerts, s.alerts)
	for key, sent := range e.alerts {
		alerts := rule.Alerts{}
		maps.Copy(alerts, s.alerts[key])
		for id, a := range sent {
			if overrides(a, alerts[id], s.last) {
				alerts[id] = a
			}
		}
		merged.alerts[key] = alerts
	}
	return &merged
}

// overrides reports whether an alert of an early notification replaces the stored one, which is that of the evaluation
// at last, or the zero value.
func overrides(sent, stored rule.Alert, last time.Time) bool {
	switch sent.State {
	case rule.Firing:
		return stored.State != rule.Firing && !stored.ResolvedAt.After(sent.FiredAt)
	case rule.Inactive:
		return stored.State == rule.Firing && !stored.FiredAt.After(sent.ResolvedAt)
	default: // It may have begun in an evaluation that is skipped.
		return stored.State != rule.Firing && stored.State != rule.Pending && sent.ActiveAt.After(last)
	}
}
