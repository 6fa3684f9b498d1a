package rules

import (
	"context"
	"maps"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// early is the state of early notifications, which are sent while evaluations are overdue.
type early struct {
	quietSince time.Duration          // monotonic: since when no notification was sent; 0 if nothing was due
	alerts     map[string]rule.Alerts // by rule key: as last notified
	sent       bool                   // the alerts are newer than the stored state
}

// saveSent stores the alerts of an early notification, so that the next owner of the group continues with them. If they
// cannot be stored because the disk reserve is used up, that owner may repeat the notification.
func (gr *groupRunner) saveSent(ctx context.Context, at time.Time) {
	var batch []metric.Observation
	for key, alerts := range gr.early.alerts {
		for _, a := range alerts {
			state, err := stateSample(a, time.Time{}, earlyTagsOf(gr.key), key)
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
			Observations: batch[:n], Replace: true, Rejections: &inbound.Rejections{}, UseReserve: true,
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
	e := early{sent: true}
	if e.alerts, _, err = gr.alertsAt(ctx, earlyTagsOf(gr.key), metric.Timestamp(sent.UnixMicro())); err != nil {
		return nil, err
	}
	if !sent.After(s.last) {
		return e.reconcile(s, sent), nil
	}
	ctx, cancel := context.WithTimeout(ctx, ruleMax)
	defer cancel()
	for i, key := range gr.plan.keys {
		if err := gr.restoreAnnotations(ctx, gr.plan, i, e.alerts[key], sent); err != nil {
			return nil, err
		}
	}
	gr.early = e
	return s, nil
}

// reconcile returns a copy of s in which alerts that were firing by the given time have the FiredAt of their early
// notification. With another FiredAt, receivers would take them for new alerts.
func (e early) reconcile(s *State, by time.Time) *State {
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
