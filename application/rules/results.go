package rules

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// take adds what a rule has said to what is stored.
func (v *evaluation) take(i int, o outcome) {
	key := v.plan.keys[i]
	v.after.alerts[key], v.after.series[key], v.after.blind[key] = o.alerts, seriesSet{}, o.blind
	v.after.streak[key] = o.streak
	if isRetryable(o.err) {
		v.after.heavy[key] = true
	}
	v.rules[i] = rule.Status{Rule: v.plan.group.Rules[i], State: o.alerts.State(), LastEvaluation: v.after.last, Took: o.took, Alerts: o.alerts.Sorted()}
	if o.err != nil {
		v.rules[i].Error = reasonOf(o.err)
		v.after.series[key] = v.before.series[key] // they may go on the next time
	}
	shownAt := v.after.last.Add(-v.plan.group.QueryOffset)
	for _, reading := range o.readings {
		v.add(i, reading, shownAt)
	}
	for _, a := range o.alerts {
		kept, err := keptOf(a, o.blind, tagsOf(v.plan.group.Key()), key)
		var shown []rule.Reading
		if err == nil && a.State != rule.Inactive && o.err == nil {
			shown, err = shownOf(a)
		}
		if err != nil { // its labels are not such as can be stored
			v.rules[i].Error = err.Error()
			continue
		}
		v.observe(i, kept, v.after.last)
		for _, reading := range shown {
			v.add(i, reading, shownAt)
		}
	}
}

// keep replaces results of rules that look back by what is stored as of the same time: this evaluation was begun before, here or on
// another node, and the rule has read its own new results.
func (v *evaluation) keep(ctx context.Context, first int, outcomes []outcome) error {
	var selectors []rawdata.Selector
	var of []int
	at := metric.Timestamp(v.after.last.Add(-v.plan.group.QueryOffset).UnixMicro())
	until := at + 999 // a histogram takes several samples
	times, err := aggregate.NewTimeRange(&at, &until)
	if err != nil {
		return err
	}
	for i, o := range outcomes {
		if v.plan.looksBack[first+i] && len(o.readings) > 0 && len(selectors) < rawdata.SelectorsMax {
			selectors, of = append(selectors, rawdata.Selector{Metric: o.readings[0].Series.Name(), Range: times}), append(of, i)
		}
	}
	if len(selectors) == 0 {
		return nil
	}
	return v.selected(ctx, selectors, func(i int, s rawdata.Series) {
		readings := outcomes[of[i]].readings
		k := slices.IndexFunc(readings, func(r rule.Reading) bool { return r.Series.Key() == s.Series.Key() })
		if values := valuesOf(s); k >= 0 && !metric.IsStale(values[0]) {
			readings[k].Values = values
		}
	})
}

// add adds a reading of a series that people see.
func (v *evaluation) add(i int, r rule.Reading, at time.Time) {
	key := r.Series.Key()
	if known, ok := v.before.series[v.plan.keys[i]][key]; ok {
		r.Series = known // which the recorder knows
	} else {
		r.Series = r.Series.Attach(&inbound.SeriesMemo{})
	}
	v.after.series[v.plan.keys[i]][key], v.written[key] = r.Series, r.Series
	v.observe(i, r, at)
}

func (v *evaluation) observe(i int, r rule.Reading, at time.Time) {
	for k, value := range r.Values {
		o, err := metric.NewReadingAt(r.Series, metric.Timestamp(at.UnixMicro()+int64(k)), value)
		if err != nil {
			v.rules[i].Error = err.Error()
			return
		}
		v.batch, v.owners = append(v.batch, o), append(v.owners, i)
	}
}

// end marks the series that a rule has written the last time, and none has written now.
func (v *evaluation) end(i int) {
	key := v.plan.keys[i]
	at := v.after.last.Add(-v.plan.group.QueryOffset)
	for name, series := range v.before.series[key] {
		_, goesOn := v.after.series[key][name]
		if _, again := v.written[name]; !again && !goesOn {
			v.observe(i, rule.Reading{Series: series, Values: []float64{metric.StaleMarker}}, at)
		}
	}
}

// store stores the results of a stage.
func (v *evaluation) store(ctx context.Context) error {
	for len(v.batch) > 0 {
		n := min(len(v.batch), metric.BatchSamplesMax)
		var rejections inbound.Rejections
		special := slices.ContainsFunc(v.batch[:n], isSpecial)
		_, err := v.config.Recorder.Record(ctx, inbound.RecordRequest{
			Observations: v.batch[:n], Replace: true, Special: special, Rejections: &rejections,
			UseReserve: v.plan.group.MonitorsCluster(),
		})
		if special && isLevel(err) {
			v.leaveOut(err)
			continue
		}
		if err != nil {
			return err
		}
		for _, i := range rejections.Observations {
			v.rules[v.owners[i]].Error = rejections.First.Error()
		}
		v.batch, v.owners = v.batch[n:], v.owners[n:]
	}
	return nil
}

// isSpecial reports whether a cluster that still writes the first format cannot store an observation.
func isSpecial(o metric.Observation) bool { return !metric.IsFinite(o.At(0).Value()) }

// isLevel reports whether that is why an observation was not stored.
func isLevel(err error) bool { return err != nil && outbound.FaultOf(err).Code() == "format_level" }

// leaveOut leaves out the series that have special values. Without stale markers, series end by their age.
func (v *evaluation) leaveOut(why error) {
	special := map[string]bool{}
	for i, o := range v.batch {
		if isSpecial(o) {
			special[o.Series().Key()] = true
			if !metric.IsStale(o.At(0).Value()) {
				v.rules[v.owners[i]].Error = reasonOf(why)
			}
		}
	}
	batch, owners := v.batch, v.owners
	v.batch, v.owners = nil, nil
	for i, o := range batch {
		if !special[o.Series().Key()] {
			v.batch, v.owners = append(v.batch, o), append(v.owners, owners[i])
		}
	}
}

// journal stores that the evaluation is done.
func (v *evaluation) journal(ctx context.Context) error {
	series, err := journalOf(v.plan.group.Key())
	if err != nil {
		return err
	}
	took := (v.config.Clock.Monotonic() - v.began).Seconds()
	done, err := metric.NewObservationAt(series, metric.Timestamp(v.after.last.UnixMicro()), took)
	if err != nil {
		return err
	}
	_, err = v.config.Recorder.Record(ctx, inbound.RecordRequest{
		Observations: []metric.Observation{done}, Replace: true, Rejections: &inbound.Rejections{},
		UseReserve: v.plan.group.MonitorsCluster(),
	})
	return err
}

// reasonOf returns what an error says to people, which has its cause already.
func reasonOf(err error) string {
	if known, ok := errors.AsType[*fault.Error](err); ok {
		return known.Message()
	}
	return err.Error()
}
