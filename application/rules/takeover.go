package rules

import (
	"context"
	"slices"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/alerting/hold"
	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// takeOver reads the state with which this node takes the group over.
func (gr *groupRunner) takeOver(ctx context.Context, now time.Time) error {
	gr.takenAt = gr.config.Clock.Monotonic()
	state, err := gr.restore(ctx, now)
	if err != nil {
		return err
	}
	gr.state = state
	gr.laneDelays = map[string]hold.Delay{}
	gr.detector.TakeOver(gr.savedOutage, state.last, gr.config.Clock.Now(), gr.config.Clock.Monotonic()-gr.began)
	gr.publish(nil)
	gr.progress.advance(gr.config.Clock.Monotonic())
	gr.scheduleStale()
	return nil
}

// restore returns the state after the last evaluation, and fills the term with what its owner has saved.
func (gr *groupRunner) restore(ctx context.Context, now time.Time) (*State, error) {
	if err := gr.deleteFuture(ctx, now); err != nil {
		return nil, err
	}
	last, err := gr.lastEvaluation(ctx, gr.key, now)
	if err != nil {
		return nil, err
	}
	if last.IsZero() { // a new group starts immediately
		return &State{last: gr.plan.group.Slot(now).Add(-gr.plan.group.Interval)}, nil
	}
	state, err := gr.resume(ctx, gr.plan, last)
	if err != nil {
		return nil, err
	}
	if err := gr.restoreOutage(ctx, last, now); err != nil {
		return nil, err
	}
	if gr.plan.group.HasAlerts() {
		if err := gr.restoreDelay(ctx, last, now); err != nil {
			return nil, err
		}
		if state, err = gr.restoreSent(ctx, state, now); err != nil {
			return nil, err
		}
	}
	return state, gr.restoreTimers(ctx, state)
}

// lastEvaluation returns the timestamp of a group's last evaluation on any node, or the zero time. It ignores those
// after now, which come from wrong clocks.
func (e *Evaluator) lastEvaluation(ctx context.Context, key rule.Key, now time.Time) (last time.Time, err error) {
	at, err := e.latest(ctx, tagsOf(key), rule.JournalName, metric.TimestampMin, now)
	if err != nil || at == metric.TimestampMin {
		return time.Time{}, err
	}
	return at.Time(), nil
}

// latest returns the timestamp of the newest sample between from and now in an internal metric with these tags, or from
// if there is none.
func (e *Evaluator) latest(
	ctx context.Context, tags []metric.Tag, name string, from metric.Timestamp, now time.Time,
) (last metric.Timestamp, err error) {
	last = from
	err = e.read(ctx, tags, name, true, from, metric.Timestamp(now.UnixMicro()), func(s rawdata.Series) {
		at, _ := newestOf(s)
		last = max(last, at)
	})
	return last, err
}

// deleteFuture deletes journal entries with future timestamps, which were written while the clocks were ahead. Those
// evaluations are repeated when they are due.
func (e *Evaluator) deleteFuture(ctx context.Context, now time.Time) error {
	name, err := metric.New(rule.JournalName)
	if err != nil {
		return err
	}
	from, to := metric.Timestamp(now.Add(aheadMax).UnixMicro()), metric.TimestampMax
	times, err := calendar.NewTimeRange(&from, &to)
	if err != nil {
		return err
	}
	found := false
	future := rawdata.Selector{Metric: name, Range: times, Newest: true}
	err = selectSeries(ctx, e.config.Queries, []rawdata.Selector{future}, func(int, rawdata.Series) { found = true })
	if err != nil || !found {
		return err
	}
	_, err = e.config.Deleter.Delete(ctx, outbound.Deletion{Metric: name, Range: times})
	return err
}

// read calls use for each series with these tags in an internal metric, with all of its samples or only the newest.
func (e *Evaluator) read(
	ctx context.Context, tags []metric.Tag, name string, newest bool, from, to metric.Timestamp,
	use func(rawdata.Series),
) error {
	of, err := metric.New(name)
	if err != nil {
		return err
	}
	matchers, err := metric.NewMatchers(tags)
	if err != nil {
		return err
	}
	times, err := calendar.NewTimeRange(&from, &to)
	if err != nil {
		return err
	}
	selector := rawdata.Selector{Metric: of, Matchers: matchers, Range: times, Newest: newest}
	return selectSeries(ctx, e.config.Queries, []rawdata.Selector{selector},
		func(_ int, s rawdata.Series) { use(s) })
}

// selectSeries calls use for each series that the selectors match, with the index of the selector.
func selectSeries(
	ctx context.Context, queries inbound.Queries, selectors []rawdata.Selector, use func(i int, s rawdata.Series),
) error {
	query, err := rawdata.NewQuery(selectors...)
	if err != nil {
		return err
	}
	result, release, err := queries.Samples(ctx, inbound.SamplesRequest{Query: query})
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

// newestOf returns the last sample of a series.
func newestOf(s rawdata.Series) (metric.Timestamp, float64) {
	c := &s.Columns[len(s.Columns)-1]
	return metric.Timestamp(c.At(c.Len() - 1)), c.Values()[c.Len()-1]
}

// valuesOf returns a copy of the values of a series.
func valuesOf(s rawdata.Series) (values []float64) {
	for _, c := range s.Columns {
		values = append(values, c.Values()...)
	}
	return values
}

// Resume returns the state of a group after its evaluation at last, whichever node did it.
func (e *Evaluator) Resume(ctx context.Context, g rule.Group, last time.Time) (*State, error) {
	return e.resume(ctx, newPlan(g, e.config.Engine), last)
}

// resumeMax bounds the time for re-evaluating rules in a takeover. A rule that does not finish loses only its
// annotations and the stale markers of its series, whereas losing firing alerts would send false resolved
// notifications.
const resumeMax = stepMax / 2

func (e *Evaluator) resume(ctx context.Context, p *plan, last time.Time) (*State, error) {
	s := &State{last: last, series: map[string]seriesSet{}}
	var err error
	if s.alerts, err = e.alertsAt(ctx, tagsOf(p.group.Key()), metric.Timestamp(last.UnixMicro())); err != nil {
		return nil, err
	}
	sets := make([]seriesSet, len(p.keys))
	var alerting, recording []int
	for i, key := range p.keys {
		sets[i] = alertSeries(s.alerts[key])
		if p.group.Rules[i].Record == "" {
			alerting = append(alerting, i)
		} else {
			recording = append(recording, i)
		}
	}
	began := e.config.Clock.Monotonic()
	errs := e.reevaluate(ctx, p, slices.Concat(alerting, recording), func(ctx context.Context, i int) (err error) {
		if p.group.Rules[i].Record == "" {
			return e.restoreAnnotations(ctx, p, i, s.alerts[p.keys[i]], last)
		}
		sets[i], err = e.recordedSeries(ctx, p, i, last)
		return err
	})
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	for k, i := range alerting {
		if errs[k] == nil {
			continue
		}
		err := e.dropEndedAlerts(ctx, s.alerts[p.keys[i]], last.Add(-p.group.QueryOffset))
		if classOf(err) == classOutage { // After another error the alerts stay: a false one is better than none.
			return nil, err
		}
	}
	if slices.ContainsFunc(errs, func(err error) bool { return classOf(err) == classRule }) {
		s.failedAt = map[errorClass]time.Duration{classRule: began}
	}
	for i, key := range p.keys {
		s.series[key] = sets[i]
	}
	return s, nil
}

// reevaluate calls do for the rules with these indexes, in this order, and retries it for retryPeriod. It returns the
// errors that remain, none of which fails a takeover.
func (e *Evaluator) reevaluate(
	ctx context.Context, p *plan, indexes []int, do func(ctx context.Context, i int) error,
) []error {
	ctx, cancel := context.WithTimeout(ctx, resumeMax)
	defer cancel()
	end := e.config.Clock.Monotonic() + retryPeriod
	errs := make([]error, len(indexes))
	e.forEach(ctx, len(indexes), func(k int) {
		for failures := 1; ; failures++ {
			errs[k] = e.attempt(ctx, p, indexes[k], func(ctx context.Context) error { return do(ctx, indexes[k]) })
			if classOf(errs[k]) == classFinal || e.config.Clock.Monotonic() >= end {
				return
			}
			select {
			case <-ctx.Done():
				return
			case <-e.config.Timer.After(retryDelay(failures)):
			}
		}
	})
	return errs
}

// alertsAt returns the alerts that were stored at a timestamp, by rule key.
func (e *Evaluator) alertsAt(
	ctx context.Context, tags []metric.Tag, at metric.Timestamp,
) (alerts map[string]rule.Alerts, err error) {
	alerts = map[string]rule.Alerts{}
	err = e.read(ctx, tags, rule.StateName, false, at, at+alertTimes-1, func(s rawdata.Series) {
		a, key := parseAlert(s.Series, valuesOf(s))
		if alerts[key] == nil {
			alerts[key] = rule.Alerts{}
		}
		alerts[key][rule.LabelsKey(a.Labels)] = a
	})
	return alerts, err
}

// recordedSeries returns the series that a recording rule wrote in an evaluation, so that those that end get stale
// markers.
func (e *Evaluator) recordedSeries(ctx context.Context, p *plan, i int, last time.Time) (seriesSet, error) {
	found, err := e.config.Engine.Record(ctx, &p.group, &p.group.Rules[i], last)
	if err != nil {
		return nil, err
	}
	set := seriesSet{}
	for _, r := range found {
		set[r.Series.Key()] = r.Series.Attach(&inbound.SeriesMemo{})
	}
	return set, nil
}

// alertSeries returns the series of ALERTS and ALERTS_FOR_STATE that were written for alerts.
func alertSeries(alerts rule.Alerts) seriesSet {
	set := seriesSet{}
	for _, a := range alerts {
		if a.State == rule.Inactive {
			continue
		}
		samples, err := alertSamples(a)
		if err != nil {
			continue // so they were not stored either
		}
		for _, r := range samples {
			set[r.Series.Key()] = r.Series
		}
	}
	return set
}

// restoreAnnotations recomputes the annotations and values of alerts, at the time when the expression last selected
// them.
func (e *Evaluator) restoreAnnotations(ctx context.Context, p *plan, i int, alerts rule.Alerts, last time.Time) error {
	found := map[time.Time]rule.Alerts{}
	for key, a := range alerts {
		times := []time.Time{last, a.ActiveAt} // the latter if it is held
		if !a.KeepFiringSince.IsZero() {
			times[0] = a.KeepFiringSince.Add(-p.group.Interval)
		} else if !a.ResolvedAt.IsZero() {
			times[0] = a.ResolvedAt.Add(-p.group.Interval)
		}
		for _, at := range times {
			if _, evaluated := found[at]; !evaluated {
				then, err := e.config.Engine.Alert(ctx, &p.group, &p.group.Rules[i], at)
				if classOf(err) != classFinal {
					return err
				}
				found[at] = then
			}
			if then, present := found[at][key]; present {
				a.Annotations, a.Value = then.Annotations, then.Value
				alerts[key] = a
				break
			}
		}
	}
	return nil
}
