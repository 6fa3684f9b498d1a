package rules

import (
	"context"
	"maps"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// early has what is known of alerts while evaluations are due.
type early struct {
	quiet  time.Duration          // monotonic: since when nobody was notified; 0: nothing was due
	alerts map[string]rule.Alerts // by rule: as people know them
	passed bool                   // they are of a later time than what is stored
}

// remember stores the alerts that people are notified of before they are evaluated, so that a node that takes the group over goes on with
// them. Notices of what cannot be stored, because the disk's reserve is used up, it may repeat.
func (f *follower) remember(ctx context.Context, at time.Time) {
	var batch []metric.Observation
	for key, alerts := range f.early.alerts {
		for _, a := range alerts {
			kept, err := keptOf(a, time.Time{}, earlyTagsOf(f.key), key)
			if err != nil {
				continue // its labels cannot be stored, see evaluation.take
			}
			for i, value := range kept.Values {
				if o, err := metric.NewReadingAt(kept.Series, metric.Timestamp(at.UnixMicro()+int64(i)), value); err == nil {
					batch = append(batch, o)
				}
			}
		}
	}
	for len(batch) > 0 {
		n := min(len(batch), metric.BatchSamplesMax)
		_, err := f.config.Recorder.Record(ctx, inbound.RecordRequest{
			Observations: batch[:n], Replace: true, Rejections: &inbound.Rejections{}, UseReserve: true,
		})
		if err != nil {
			return
		}
		batch = batch[n:]
	}
}

// recollect returns the state that was stored, with the alerts as people know them: another node may have sent notices before it had
// evaluated them.
func (f *follower) recollect(ctx context.Context, s *State, now time.Time) (*State, error) {
	from := metric.Timestamp(s.last.Add(-quietMax - stepMax - f.plan.group.Interval).UnixMicro()) // what was sent before that is in the state
	newest, err := f.latest(ctx, earlyTagsOf(f.key), rule.StateName, from, now)
	if err != nil || newest == from {
		return s, err
	}
	sent := newest.Time().Truncate(time.Millisecond)
	e := early{passed: true}
	if e.alerts, _, err = f.alertsAt(ctx, earlyTagsOf(f.key), metric.Timestamp(sent.UnixMicro())); err != nil {
		return nil, err
	}
	if !sent.After(s.last) {
		return e.settle(s, sent), nil
	}
	ctx, cancel := context.WithTimeout(ctx, ruleMax)
	defer cancel()
	for i, key := range f.plan.keys {
		if err := f.recall(ctx, f.plan, i, e.alerts[key], sent); err != nil {
			return nil, err
		}
	}
	f.early = e
	return s, nil
}

// settle returns a state in which alerts that fire, and did so by a time, have fired since they were passed on: with another time they
// would be others.
func (e early) settle(s *State, by time.Time) *State {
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
