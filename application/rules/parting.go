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

// parting has the series of rules that were removed. They end a while later, unless another rule has them by then: that of another group,
// to which it was moved.
type parting struct {
	last   time.Time // their newest samples
	end    time.Time // of their markers
	series seriesSet
	when   time.Time // to decide
}

// part takes leave of the series of rules that next does not have.
func (f *follower) part(next *plan) {
	kept := map[string]bool{}
	if next != nil {
		for _, key := range next.keys {
			kept[key] = true
		}
	}
	g := &f.plan.group
	shownAt := f.state.last.Add(-g.QueryOffset)
	p := parting{last: shownAt, end: shownAt.Add(g.Interval), series: seriesSet{}, when: f.state.last.Add(3 * g.Interval)}
	after := &State{last: f.state.last, alerts: f.state.alerts, series: map[string]seriesSet{}, blind: f.state.blind}
	for key, set := range f.state.series {
		if kept[key] {
			after.series[key] = set
			continue
		}
		maps.Copy(p.series, set)
	}
	f.state = after
	if len(p.series) > 0 {
		f.parting = append(f.parting, p)
	}
}

// farewell marks the series of removed rules that nothing has written since. A removed group is forgotten after the last of them.
func (f *follower) farewell(ctx context.Context, now time.Time) error {
	for len(f.parting) > 0 && !now.Before(f.parting[0].when) {
		if err := f.mark(ctx, f.parting[0], now); err != nil {
			return err
		}
		f.parting = f.parting[1:]
	}
	if f.plan == nil && len(f.parting) == 0 {
		f.state = nil
	}
	return nil
}

func (f *follower) mark(ctx context.Context, p parting, now time.Time) error {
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
	if err := f.selected(ctx, selectors, func(_ int, s rawdata.Series) { delete(p.series, s.Series.Key()) }); err != nil {
		return err
	}
	var batch []metric.Observation
	for _, series := range p.series {
		o, err := metric.NewReadingAt(series, metric.Timestamp(p.end.UnixMicro()), metric.StaleMarker)
		if err != nil {
			return err
		}
		if batch = append(batch, o); len(batch) == metric.BatchSamplesMax {
			break // the others end by their age
		}
	}
	if len(batch) == 0 {
		return nil
	}
	_, err = f.config.Recorder.Record(ctx, inbound.RecordRequest{Observations: batch, Replace: true, Special: true, Rejections: &inbound.Rejections{}})
	if isLevel(err) {
		return nil // they end by their age
	}
	return err
}
