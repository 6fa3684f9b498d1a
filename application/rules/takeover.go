package rules

import (
	"context"
	"errors"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// newest returns when a group was evaluated last until now, on any node, or the zero time. Later evaluations are those of clocks that
// were wrong.
func (e *Evaluator) newest(ctx context.Context, key rule.Key, now time.Time) (last time.Time, err error) {
	at, err := e.latest(ctx, tagsOf(key), rule.JournalName, metric.TimestampMin, now)
	if err != nil || at == metric.TimestampMin {
		return time.Time{}, err
	}
	return at.Time(), nil
}

// latest returns the time of the newest sample in a hidden metric with these tags, or from if there is none after it until now.
func (e *Evaluator) latest(ctx context.Context, tags []metric.Tag, name string, from metric.Timestamp, now time.Time) (last metric.Timestamp, err error) {
	last = from
	err = e.read(ctx, tags, name, true, from, metric.Timestamp(now.UnixMicro()), func(s rawdata.Series) {
		c := &s.Columns[len(s.Columns)-1]
		last = max(last, metric.Timestamp(c.At(c.Len()-1)))
	})
	return last, err
}

// unwind forgets that groups were evaluated as of times that are yet to come, which clocks did that were ahead. They are evaluated again.
func (e *Evaluator) unwind(ctx context.Context, now time.Time) error {
	name, err := metric.New(rule.JournalName)
	if err != nil {
		return err
	}
	from, to := metric.Timestamp(now.Add(aheadMax).UnixMicro()), metric.TimestampMax
	times, err := aggregate.NewTimeRange(&from, &to)
	if err != nil {
		return err
	}
	found := false
	future := rawdata.Selector{Metric: name, Range: times, Newest: true}
	if err := e.selected(ctx, []rawdata.Selector{future}, func(int, rawdata.Series) { found = true }); err != nil || !found {
		return err
	}
	_, err = e.config.Recorder.Delete(ctx, inbound.DeleteRequest{Metric: name, Range: times})
	return err
}

// read calls use for the series with these tags in a hidden metric, with all samples or the newest one.
func (e *Evaluator) read(ctx context.Context, tags []metric.Tag, name string, newest bool, from, to metric.Timestamp, use func(rawdata.Series)) error {
	of, err := metric.New(name)
	if err != nil {
		return err
	}
	matchers, err := metric.NewMatchers(tags)
	if err != nil {
		return err
	}
	times, err := aggregate.NewTimeRange(&from, &to)
	if err != nil {
		return err
	}
	selector := rawdata.Selector{Metric: of, Matchers: matchers, Range: times, Newest: newest}
	return e.selected(ctx, []rawdata.Selector{selector}, func(_ int, s rawdata.Series) { use(s) })
}

// selected calls use for each series that selectors select, with the index of the selector.
func (e *Evaluator) selected(ctx context.Context, selectors []rawdata.Selector, use func(i int, s rawdata.Series)) error {
	query, err := rawdata.NewQuery(selectors...)
	if err != nil {
		return err
	}
	result, release, err := e.config.Queries.Samples(ctx, inbound.SamplesRequest{Query: query})
	if err != nil {
		return err
	}
	defer release()
	for i, found := range result {
		for _, s := range found {
			use(i, s)
		}
	}
	return nil
}

// valuesOf returns a copy of the values of a series.
func valuesOf(s rawdata.Series) (values []float64) {
	for _, c := range s.Columns {
		values = append(values, c.Values()...)
	}
	return values
}

// Resume returns the state that a group had after its evaluation at last, on whatever node.
func (e *Evaluator) Resume(ctx context.Context, g rule.Group, last time.Time) (*State, error) {
	return e.resume(ctx, newPlan(g, e.config.Engine), last)
}

// resumeMax bounds the time for the rules that are evaluated again to go on. What they do not say by then only costs annotations and the
// ends of recorded series, whereas without alerts that fire there would be notices that they have ended.
const resumeMax = stepMax / 2

func (e *Evaluator) resume(ctx context.Context, p *plan, last time.Time) (*State, error) {
	s := &State{last: last, series: map[string]seriesSet{}}
	var err error
	if s.alerts, s.blind, err = e.alertsAt(ctx, tagsOf(p.group.Key()), metric.Timestamp(last.UnixMicro())); err != nil {
		return nil, err
	}
	errs := make([]error, len(p.keys))
	sets := make([]seriesSet, len(p.keys))
	for i, key := range p.keys {
		sets[i] = shown(s.alerts[key])
	}
	asking, cancel := context.WithTimeout(ctx, resumeMax)
	defer cancel()
	e.each(asking, len(p.keys), func(i int) {
		own, cancel := context.WithTimeout(asking, ruleMax)
		defer cancel()
		if p.group.Rules[i].Record != "" {
			sets[i], errs[i] = e.recorded(own, p, i, last)
		} else {
			errs[i] = e.recall(own, p, i, s.alerts[p.keys[i]], last)
		}
	})
	if err := errors.Join(append(errs, ctx.Err())...); err != nil {
		return nil, err
	}
	for i, key := range p.keys {
		s.series[key] = sets[i]
	}
	return s, nil
}

// alertsAt returns the alerts that were stored as of a time, and when rules were blind, by rule.
func (e *Evaluator) alertsAt(ctx context.Context, tags []metric.Tag, at metric.Timestamp) (alerts map[string]rule.Alerts, blind map[string]time.Time, err error) {
	alerts, blind = map[string]rule.Alerts{}, map[string]time.Time{}
	err = e.read(ctx, tags, rule.StateName, false, at, at+alertTimes-1, func(s rawdata.Series) {
		a, missed, key := parseAlert(s.Series, valuesOf(s))
		if alerts[key] == nil {
			alerts[key] = rule.Alerts{}
		}
		alerts[key][rule.LabelsKey(a.Labels)], blind[key] = a, missed
	})
	return alerts, blind, err
}

// recorded returns the series that a recording rule had at an evaluation, so that those that end get their markers.
func (e *Evaluator) recorded(ctx context.Context, p *plan, i int, last time.Time) (seriesSet, error) {
	found, err := e.config.Engine.Record(ctx, &p.group, &p.group.Rules[i], last)
	set := seriesSet{}
	for _, r := range found {
		set[r.Series.Key()] = r.Series.Attach(&inbound.SeriesMemo{})
	}
	if isRetryable(err) && !isHeavy(err) {
		return nil, err
	}
	return set, nil
}

// shown returns the series that people have seen of alerts.
func shown(alerts rule.Alerts) seriesSet {
	set := seriesSet{}
	for _, a := range alerts {
		if a.State == rule.Inactive {
			continue
		}
		readings, err := shownOf(a)
		if err != nil {
			continue // so they were not stored either
		}
		for _, r := range readings {
			set[r.Series.Key()] = r.Series
		}
	}
	return set
}

// recall finds the annotations and values of alerts, at the time when the expression has selected them last.
func (e *Evaluator) recall(ctx context.Context, p *plan, i int, alerts rule.Alerts, last time.Time) error {
	found := map[time.Time]rule.Alerts{}
	for key, a := range alerts {
		times := []time.Time{last, a.ActiveAt} // the latter if nobody has taken samples since, see bridge
		if !a.KeepFiringSince.IsZero() {
			times[0] = a.KeepFiringSince.Add(-p.group.Interval)
		} else if !a.ResolvedAt.IsZero() {
			times[0] = a.ResolvedAt.Add(-p.group.Interval)
		}
		for _, at := range times {
			if _, asked := found[at]; !asked {
				then, err := e.config.Engine.Alert(ctx, &p.group, &p.group.Rules[i], at)
				if isRetryable(err) && !isHeavy(err) {
					return err
				}
				found[at] = then
			}
			if then, there := found[at][key]; there {
				a.Annotations, a.Value = then.Annotations, then.Value
				alerts[key] = a
				break
			}
		}
	}
	return nil
}
