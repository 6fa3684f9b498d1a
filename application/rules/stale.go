package rules

import (
	"context"
	"maps"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/aggregate"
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
	after := &State{
		last: gr.state.last, alerts: gr.state.alerts, series: map[string]seriesSet{}, noInput: gr.state.noInput,
	}
	for key, set := range gr.state.series {
		if kept[key] {
			after.series[key] = set
			continue
		}
		maps.Copy(p.series, set)
	}
	gr.state = after
	if len(p.series) > 0 {
		gr.stale = append(gr.stale, p)
	}
}

// markStale writes the stale markers that are due. The state of a removed group is dropped after the last of them.
func (gr *groupRunner) markStale(ctx context.Context, now time.Time) error {
	for len(gr.stale) > 0 && !now.Before(gr.stale[0].due) {
		if err := gr.writeStale(ctx, gr.stale[0], now); err != nil {
			return err
		}
		gr.stale = gr.stale[1:]
	}
	if gr.plan == nil && len(gr.stale) == 0 {
		gr.state = nil
	}
	return nil
}

func (gr *groupRunner) writeStale(ctx context.Context, p staleBatch, now time.Time) error {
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
		delete(p.series, s.Series.Key())
	}); err != nil {
		return err
	}
	var batch []metric.Observation
	for _, series := range p.series {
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
