package rules

import (
	"context"
	"maps"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// staleBatch holds the series of removed rules. They are marked stale after a delay, unless another rule writes them by
// then, as when the rule has moved to another group.
type staleBatch struct {
	last   time.Time // timestamp of their latest samples
	end    time.Time // timestamp of their stale markers
	series seriesSet
	due    time.Time // when to write the markers
}

// scheduleStale queues stale markers for the series of the rules that next does not have.
func (gr *groupRunner) scheduleStale(next *plan) {
	kept := map[string]bool{}
	if next != nil {
		for _, key := range next.keys {
			kept[key] = true
		}
	}
	g := &gr.plan.group
	sampleTime := gr.state.last.Add(-g.QueryOffset)
	p := staleBatch{
		last: sampleTime, end: sampleTime.Add(g.Interval), series: seriesSet{}, due: gr.state.last.Add(3 * g.Interval),
	}
	after := *gr.state
	after.series = map[string]seriesSet{}
	for key, set := range gr.state.series {
		if kept[key] {
			after.series[key] = set
			continue
		}
		maps.Copy(p.series, set)
	}
	gr.state = &after
	if len(p.series) > 0 {
		gr.stale = append(gr.stale, p)
	}
}

// markStale writes the stale markers that are due.
func (gr *groupRunner) markStale(ctx context.Context, now time.Time) error {
	for len(gr.stale) > 0 && !now.Before(gr.stale[0].due) {
		err := gr.writeStale(ctx, gr.stale[0], now)
		if classOf(err) == classOutage {
			return err
		}
		if err != nil && ctx.Err() == nil { // The series expire with the lookback, and the remaining rules go on.
			gr.config.Observer.TaskFailed("mark the series of removed rules of "+gr.key.String()+" stale", err)
		}
		gr.stale = gr.stale[1:]
	}
	return nil
}

func (gr *groupRunner) writeStale(ctx context.Context, p staleBatch, now time.Time) error {
	ended := make(map[string]bool, len(p.series))
	for key := range p.series {
		ended[key] = gr.state == nil || !gr.state.writes(key) // its rule may have been restored
	}
	names := map[metric.Metric]bool{}
	var selectors []rawdata.Selector
	from, to := metric.Timestamp(p.last.UnixMicro()+1), metric.Timestamp(now.UnixMicro())
	times, err := aggregate.NewTimeRange(&from, &to)
	if err != nil {
		return err
	}
	for _, s := range p.series {
		if name := s.Name(); !names[name] && len(selectors) < rawdata.SelectorsMax {
			names[name] = true
			selectors = append(selectors, rawdata.Selector{Metric: name, Range: times, Newest: true})
		}
	}
	if err := gr.selectSeries(ctx, selectors, func(_ int, s rawdata.Series) {
		ended[s.Series.Key()] = false
	}); err != nil {
		return err
	}
	var batch []metric.Observation
	for key, series := range p.series {
		if !ended[key] {
			continue
		}
		o, err := metric.NewRawObservationAt(series, metric.Timestamp(p.end.UnixMicro()), metric.StaleMarker)
		if err != nil {
			return err
		}
		batch = append(batch, o)
		if len(batch) == metric.BatchSamplesMax {
			break // the others expire with the lookback
		}
	}
	if len(batch) == 0 {
		return nil
	}
	_, err = gr.config.Recorder.Record(ctx,
		inbound.RecordRequest{Observations: batch, Replace: true, Special: true, Rejections: &inbound.Rejections{}})
	if isFormatLevel(err) {
		return nil // they expire with the lookback
	}
	return err
}

// dropEndedAlerts deletes the alerts whose series were marked stale after a time, as when their group was removed. A
// rule that fails keeps its alerts, so it would otherwise raise them again when the group is restored.
func (e *Evaluator) dropEndedAlerts(ctx context.Context, alerts rule.Alerts, after time.Time) error {
	ended := map[string]bool{}
	from := metric.Timestamp(after.UnixMicro() + 1)
	err := e.read(ctx, nil, forStateName, true, from, metric.TimestampMax, func(s rawdata.Series) {
		values := valuesOf(s)
		ended[s.Series.Key()] = metric.IsStale(values[len(values)-1])
	})
	maps.DeleteFunc(alerts, func(_ string, a rule.Alert) bool {
		series, invalid := newSeries(forStateName, a.Labels)
		return invalid == nil && ended[series.Key()]
	})
	return err
}
