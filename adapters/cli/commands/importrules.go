package commands

import (
	"context"
	"encoding/json"
	"math"
	"net/url"
	"time"

	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/model/value"
	"github.com/prometheus/prometheus/prompb"

	"github.com/raftmetrics/raftmetrics/adapters/cli/client"
	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
)

// ruleName identifies the rules of a type, recording or alerting, that have one name.
type ruleName struct{ Type, Name string }

// ruleSchedules has the groups of the cluster's rules, with only what determines their timestamps.
type ruleSchedules map[ruleName][]*rule.Group

func (s *session) fetchSchedules(ctx context.Context) (ruleSchedules, error) {
	body, err := s.sendBatch(ctx, client.Request{Path: "/api/v1/rules", Query: url.Values{"exclude_alerts": {"true"}}})
	if err != nil {
		return nil, err
	}
	type group struct {
		File, Name            string
		Interval, QueryOffset float64
		Rules                 []ruleName
	}
	var response struct{ Data struct{ Groups []group } }
	if err := json.Unmarshal(body, &response); err != nil {
		return nil, err
	}
	duration := func(seconds float64) time.Duration { return time.Duration(math.Round(seconds * 1e9)) }
	schedules := ruleSchedules{}
	for _, g := range response.Data.Groups {
		for _, name := range g.Rules {
			schedules[name] = append(schedules[name], &rule.Group{
				File: g.File, Name: g.Name, Interval: duration(g.Interval), QueryOffset: duration(g.QueryOffset),
			})
		}
	}
	return schedules, nil
}

// groupsOf returns the groups that may write a series.
func (r ruleSchedules) groupsOf(series labels.Labels) []*rule.Group {
	name := series.Get(model.MetricNameLabel)
	if name == "ALERTS" || name == "ALERTS_FOR_STATE" {
		return r[ruleName{Type: "alerting", Name: series.Get(model.AlertNameLabel)}]
	}
	return r[ruleName{Type: "recording", Name: name}]
}

// nextResult returns the first timestamp after another at which a group writes results, both in milliseconds.
func nextResult(g *rule.Group, after int64) int64 {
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
func alignResults(series prompb.TimeSeries, g *rule.Group, stored map[int64]uint64) {
	times, taken := timestampsOf(series), map[int64]bool{}
	for _, at := range times {
		taken[*at] = true
	}
	for _, at := range times {
		slot := nextResult(g, *at-1)
		_, known := stored[*at]
		if _, evaluated := stored[slot]; evaluated && !known && !taken[slot] {
			*at = slot
			taken[slot] = true
		}
	}
}
