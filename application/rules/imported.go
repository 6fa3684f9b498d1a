package rules

import (
	"context"
	"slices"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
)

// findImported fills v.imported for the outputs of a stage, if the evaluation is being caught up. Another server may
// have evaluated the rules meanwhile, at its own timestamps, and its history may have been imported.
func (v *evaluation) findImported(ctx context.Context, first int) error {
	g := &v.plan.group
	since := min(g.Interval, v.after.last.Sub(v.before.last)) - time.Millisecond // a histogram takes several samples
	if since <= 0 || g.Due(v.after.last, v.config.Clock.Now()) == 0 {
		return nil
	}
	at := v.after.last.Add(-g.QueryOffset)
	from, to := metric.Timestamp(at.Add(-since).UnixMicro()), metric.Timestamp(at.UnixMicro()-1)
	times, err := calendar.NewTimeRange(&from, &to)
	if err != nil {
		return err
	}
	var names []string
	for i, o := range v.outcomes {
		if len(o.samples) > 0 {
			names = append(names, g.Rules[first+i].Record)
		} else if len(o.alerts) > 0 {
			names = append(names, alertsName, forStateName)
		}
	}
	slices.Sort(names)
	var selectors []rawdata.Selector
	for _, text := range slices.Compact(names) {
		if name, err := metric.New(text); err == nil {
			selectors = append(selectors, rawdata.Selector{Metric: name, Range: times, Newest: true})
		}
	}
	v.imported = map[string]bool{}
	for part := range slices.Chunk(selectors, rawdata.SelectorsMax) {
		err := selectSeries(ctx, v.config.Queries, part, func(_ int, s rawdata.Series) {
			values := valuesOf(s)
			v.imported[s.Series.Key()] = !metric.IsStale(values[len(values)-1])
		})
		if classOf(err) == classOutage { // Other errors may last, and must not stall the group.
			return err
		}
	}
	return nil
}
