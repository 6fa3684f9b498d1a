package rules

import (
	"context"
	"maps"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
)

// absences returns the alerts that would start or advance only because clients could not push samples. That is assumed
// if the group was overdue at the time, and none of the rule's inputs has a sample since the previous evaluation.
//
// An alert that was pending before keeps advancing, unless its rule detects absence.
func (h *holder) absences(
	ctx context.Context, r *rule.Rule, before, found rule.Alerts, overdue downtime, elapsed time.Duration,
) (rule.Alerts, error) {
	at := h.at.Add(h.offset)
	if overdue.from.IsZero() || at.After(overdue.until.Add(recoveryMax)) || len(found) == 0 {
		return nil, nil
	}
	inputs := h.inputs(r)
	detectsAbsence, longest := false, time.Duration(0)
	for _, in := range inputs {
		detectsAbsence = detectsAbsence || in.DetectsAbsence
		longest = max(longest, in.Range)
	}
	held := rule.Alerts{}
	for key, a := range found {
		was, known := before[key]
		if !known || was.State == rule.Inactive || (was.State == rule.Pending && detectsAbsence) {
			held[key] = a
		}
	}
	// A range has the outage in it for some time afterwards.
	end := overdue.until.Add(min(longest, overdue.until.Sub(overdue.from)))
	if len(held) == 0 || at.After(end) {
		return nil, nil
	}
	isSilent, err := h.areSilent(ctx, inputs, elapsed)
	if classOf(err) == classOutage {
		return nil, err
	}
	if err != nil { // A false alert is better than none.
		h.config.Observer.TaskFailed("look for the samples that the alert "+r.Alert+" reads", err)
	}
	if !isSilent {
		return nil, nil
	}
	return held, nil
}

// areSilent reports whether inputs have had no sample for some time. It skips those that rules write, which go on
// during a catch-up, and reports false if that leaves none, or if one does not name its metric.
func (h *holder) areSilent(ctx context.Context, inputs []rule.Input, elapsed time.Duration) (bool, error) {
	recorded := h.config.Registry.OutputMetrics()
	var selectors []rawdata.Selector
	for _, in := range inputs {
		if in.Metric.IsZero() {
			return false, nil
		}
		to := metric.Timestamp(h.at.Add(-in.Offset).UnixMicro())
		times, err := calendar.NewTimeRange(new(to-metric.Timestamp(elapsed.Microseconds())+1), &to)
		if err != nil {
			return false, err
		}
		if !recorded[in.Metric.String()] {
			selectors = append(
				selectors,
				rawdata.Selector{Metric: in.Metric, Matchers: in.Tags, Range: times, Newest: true},
			)
		}
	}
	if len(selectors) == 0 {
		return false, nil
	}
	isSilent := true
	err := h.selectSeries(ctx, selectors, func(int, rawdata.Series) { isSilent = false })
	return isSilent && err == nil, err
}

func union(a, b rule.Alerts) rule.Alerts {
	if len(b) == 0 {
		return a
	}
	maps.Copy(b, a)
	return b
}
