package history

import (
	"context"
	"encoding/json"
	"maps"
	"math"
	"net/url"
	"slices"
	"time"

	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/model/value"
	"github.com/prometheus/prometheus/prompb"

	"github.com/raftmetrics/raftmetrics/adapters/cli/client"
	"github.com/raftmetrics/raftmetrics/domain/alerting/hold"
	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
)

// ruleName identifies the rules of a type, recording or alerting, that have one name.
type ruleName struct{ Type, Name string }

const (
	// catchUpPoll is the time between two checks of a catch-up.
	catchUpPoll = 250 * time.Millisecond
	// catchUpIdlePolls is how many checks without progress end the wait. They outlast a group's wait for clients after
	// an outage, and the timeout of a rule.
	catchUpIdlePolls = int((hold.RecoveryMax + 30*time.Second) / catchUpPoll)
)

// ruleSchedules has the groups of the cluster's rules, with only their timestamps.
type ruleSchedules map[ruleName][]*rule.GroupStatus

// awaitSchedules returns the schedules once all groups have evaluated the time until now, or until the end of the
// import. A catch-up and an import each look for the other's results before they write, so they must not overlap.
func (i *Importer) awaitSchedules(ctx context.Context, endMillis int64) (ruleSchedules, error) {
	schedules, err := i.fetchSchedules(ctx)
	if err != nil || len(schedules) == 0 {
		return nil, err
	}
	now, err := i.cluster.Now(ctx)
	if err != nil {
		return nil, err
	}
	var before map[string]int64
	for polls, idle := 0, 0; ; polls++ {
		behind := schedules.behind(now, endMillis)
		idle++
		if !maps.Equal(behind, before) {
			before, idle = behind, 0
		}
		switch {
		case len(behind) == 0:
			return schedules, nil
		case idle == catchUpIdlePolls:
			i.observer.RulesStalled(slices.Sorted(maps.Keys(behind)))
			schedules.forgetProgress(behind)
			return schedules, nil
		case polls == int(time.Second/catchUpPoll):
			i.observer.AwaitingRules(slices.Sorted(maps.Keys(behind)))
		}
		if err := client.Pause(ctx, catchUpPoll); err != nil {
			return nil, err
		}
		if schedules, err = i.fetchSchedules(ctx); err != nil {
			return nil, err
		}
	}
}

// behind returns the last result's timestamp for each group that owes results before the end of the import.
func (r ruleSchedules) behind(now time.Time, endMillis int64) map[string]int64 {
	behind := map[string]int64{}
	for _, groups := range r {
		for _, g := range groups {
			if g.LastEvaluation.Before(g.Slot(now)) && lastResult(g) < endMillis {
				behind[groupTitle(g)] = lastResult(g)
			}
		}
	}
	return behind
}

func groupTitle(g *rule.GroupStatus) string { return g.Name + " in " + g.File }

// forgetProgress keeps dropLaterResults from relying on stalled groups.
func (r ruleSchedules) forgetProgress(stalled map[string]int64) {
	for _, groups := range r {
		for _, g := range groups {
			if _, found := stalled[groupTitle(g)]; found {
				g.LastEvaluation = time.Time{}
			}
		}
	}
}

func (i *Importer) fetchSchedules(ctx context.Context) (ruleSchedules, error) {
	body, err := i.cluster.FetchWithRetries(ctx,
		client.Request{Path: "/api/v1/rules", Query: url.Values{"exclude_alerts": {"true"}}})
	if err != nil {
		return nil, err
	}
	type group struct {
		File, Name            string
		Interval, QueryOffset float64
		LastEvaluation        time.Time
		Rules                 []ruleName
	}
	var response struct{ Data struct{ Groups []group } }
	if err := json.Unmarshal(body, &response); err != nil {
		return nil, err
	}
	duration := func(seconds float64) time.Duration { return time.Duration(math.Round(seconds * 1e9)) }
	schedules := ruleSchedules{}
	for _, g := range response.Data.Groups {
		status := &rule.GroupStatus{LastEvaluation: g.LastEvaluation, Group: rule.Group{
			File: g.File, Name: g.Name, Interval: duration(g.Interval), QueryOffset: duration(g.QueryOffset),
		}}
		for _, name := range g.Rules {
			schedules[name] = append(schedules[name], status)
		}
	}
	return schedules, nil
}

// groupsOf returns the groups that may write a series.
func (r ruleSchedules) groupsOf(series labels.Labels) []*rule.GroupStatus {
	name := series.Get(model.MetricNameLabel)
	if name == "ALERTS" || name == "ALERTS_FOR_STATE" {
		return r[ruleName{Type: "alerting", Name: series.Get(model.AlertNameLabel)}]
	}
	return r[ruleName{Type: "recording", Name: name}]
}

func lastResult(g *rule.GroupStatus) int64 { return g.LastEvaluation.Add(-g.QueryOffset).UnixMilli() }

// nextResult returns the first timestamp after another at which a group writes results, both in milliseconds.
func nextResult(g *rule.GroupStatus, after int64) int64 {
	return g.Next(time.UnixMilli(after).Add(g.QueryOffset)).Add(-g.QueryOffset).UnixMilli()
}

// timestampsOf points to the timestamps of a series' samples, except those of stale markers.
func timestampsOf(series prompb.TimeSeries) (times []*int64) {
	for i := range series.Samples {
		if one := &series.Samples[i]; !value.IsStaleNaN(one.Value) {
			times = append(times, &one.Timestamp)
		}
	}
	for i := range series.Histograms {
		if one := &series.Histograms[i]; !value.IsStaleNaN(one.Sum) {
			times = append(times, &one.Timestamp)
		}
	}
	return times
}

// alignResults moves each new result of a rule onto the one that g has stored for the same interval, if any, so that it
// replaces it. The imported one wins, because a catch-up before the import has lacked its input.
func alignResults(series prompb.TimeSeries, g *rule.GroupStatus, stored map[int64]uint64) {
	times, taken := timestampsOf(series), map[int64]bool{}
	for _, at := range times {
		taken[*at] = true
	}
	for _, at := range times {
		slot := nextResult(g, *at-1)
		_, known := stored[*at]
		_, evaluated := stored[slot]
		_, follows := stored[slot-g.Interval.Milliseconds()]
		ended := follows && slot <= lastResult(g) // Queries do not show the stale marker that would hide the result.
		if (evaluated || ended) && !known && !taken[slot] {
			*at = slot
			taken[slot] = true
		}
	}
}

// dropLaterResults leaves the time since the import began to g, if it writes the series. Only a catch-up skips what was
// imported.
func dropLaterResults(series *prompb.TimeSeries, g *rule.GroupStatus, stored map[int64]uint64) {
	last := lastResult(g)
	if _, writes := stored[last]; writes {
		series.Samples = slices.DeleteFunc(series.Samples, func(s prompb.Sample) bool { return s.Timestamp > last })
		series.Histograms = slices.DeleteFunc(series.Histograms, func(h prompb.Histogram) bool {
			return h.Timestamp > last
		})
	}
}
