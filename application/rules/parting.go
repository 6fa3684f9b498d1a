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
func (f *groupRunner) scheduleStale(next *plan) {
	kept := map[string]bool{}
	if next != nil {
		for _, key := range next.keys {
			kept[key] = true
		}
	}
	g := &f.plan.group
	sampleTime := f.state.last.Add(-g.QueryOffset)
	p := staleBatch{last: sampleTime, end: sampleTime.Add(g.Interval), series: seriesSet{}, due: f.state.last.Add(3 * g.Interval)}
	after := &State{last: f.state.last, alerts: f.state.alerts, series: map[string]seriesSet{}, noInput: f.state.noInput}
	for key, set := range f.state.series {
		if kept[key] {
			after.series[key] = set
			continue
		}
		maps.Copy(p.series, set)
	}
	f.state = after
	if len(p.series) > 0 {
		f.stale = append(f.stale, p)
	}
}

// markStale writes the stale markers that are due. The state of a removed group is dropped after the last of them.
func (f *groupRunner) markStale(ctx context.Context, now time.Time) error {
	for len(f.stale) > 0 && !now.Before(f.stale[0].due) {
		if err := f.writeStale(ctx, f.stale[0], now); err != nil {
			return err
		}
		f.stale = f.stale[1:]
	}
	if f.plan == nil && len(f.stale) == 0 {
		f.state = nil
	}
	return nil
}

func (f *groupRunner) writeStale(ctx context.Context, p staleBatch, now time.Time) error {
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
	if err := f.selectSeries(ctx, selectors, func(_ int, s rawdata.Series) { delete(p.series, s.Series.Key()) }); err != nil {
		return err
	}
	var batch []metric.Observation
	for _, series := range p.series {
		o, err := metric.NewReadingAt(series, metric.Timestamp(p.end.UnixMicro()), metric.StaleMarker)
		if err != nil {
			return err
		}
		if batch = append(batch, o); len(batch) == metric.BatchSamplesMax {
			break // the others expire with the lookback
		}
	}
	if len(batch) == 0 {
		return nil
	}
	_, err = f.config.Recorder.Record(ctx, inbound.RecordRequest{Observations: batch, Replace: true, Special: true, Rejections: &inbound.Rejections{}})
	if isFormatLevel(err) {
		return nil // they expire with the lookback
	}
	return err
}
