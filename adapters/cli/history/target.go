package history

import (
	"context"
	"encoding/json"
	"fmt"
	"math"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/cli/client"
	"github.com/raftmetrics/raftmetrics/adapters/cli/relabel"
	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/domain/merge"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// target reads a cluster through Prometheus' API.
type target struct{ cluster *client.Client }

var _ outbound.HistoryTarget = target{}

// After implements outbound.Timer.
func (target) After(d time.Duration) <-chan time.Time { return time.After(d) }

// Now implements outbound.HistoryTarget.
func (t target) Now(ctx context.Context) (time.Time, error) { return t.cluster.Now(ctx) }

// RuleGroups implements outbound.HistoryTarget.
func (t target) RuleGroups(ctx context.Context) ([]rule.GroupStatus, error) {
	body, err := t.cluster.FetchWithRetries(ctx,
		client.Request{Path: "/api/v1/rules", Query: url.Values{"exclude_alerts": {"true"}}})
	if err != nil {
		return nil, err
	}
	type group struct {
		File, Name            string
		Interval, QueryOffset float64
		LastEvaluation        time.Time
		Rules                 []struct{ Type, Name string }
	}
	var response struct{ Data struct{ Groups []group } }
	if err := json.Unmarshal(body, &response); err != nil {
		return nil, err
	}
	duration := func(seconds float64) time.Duration { return time.Duration(math.Round(seconds * 1e9)) }
	var groups []rule.GroupStatus
	for _, g := range response.Data.Groups {
		status := rule.GroupStatus{LastEvaluation: g.LastEvaluation, Group: rule.Group{
			File: g.File, Name: g.Name, Interval: duration(g.Interval), QueryOffset: duration(g.QueryOffset),
		}}
		for _, one := range g.Rules {
			named := rule.Rule{Record: one.Name}
			if one.Type == "alerting" {
				named = rule.Rule{Alert: one.Name}
			}
			status.Rules = append(status.Rules, rule.Status{Rule: named})
		}
		groups = append(groups, status)
	}
	return groups, nil
}

// DeltaMetrics implements outbound.HistoryTarget.
func (t target) DeltaMetrics(ctx context.Context, from, to time.Time) ([]string, error) {
	form := url.Values{
		"match[]": {fmt.Sprintf("{%s=%q}", metric.TemporalityTag, metric.TemporalityDelta)},
		"start":   {strconv.FormatInt(from.Unix(), 10)},
		"end":     {strconv.FormatInt(to.Unix(), 10)},
	}
	var response struct{ Data []string }
	err := t.read(ctx, "/api/v1/label/__name__/values", form, &response)
	return response.Data, err
}

// Samples implements outbound.HistoryTarget.
func (t target) Samples(
	ctx context.Context, series []map[string]string, fromMillis, toMillis int64,
) ([]merge.HistorySeries, error) {
	form := url.Values{
		"query": {fmt.Sprintf("%s[%dms]", coveringSelector(series), toMillis-fromMillis+1)},
		"time":  {time.UnixMilli(toMillis).UTC().Format(time.RFC3339Nano)},
	}
	type result struct {
		Metric             map[string]string
		Values, Histograms [][2]any
	}
	var response struct{ Data struct{ Result []result } }
	if err := t.read(ctx, "/api/v1/query", form, &response); err != nil {
		return nil, err
	}
	var stored []merge.HistorySeries
	for _, one := range response.Data.Result {
		samples := make([]merge.HistorySample, 0, len(one.Values)+len(one.Histograms))
		for _, point := range one.Values {
			text, _ := point[1].(string)
			if value, err := strconv.ParseFloat(text, 64); err == nil {
				samples = append(samples, merge.HistorySample{Millis: client.MillisOf(point), Value: value})
			}
		}
		for _, point := range one.Histograms {
			samples = append(samples, merge.HistorySample{Millis: client.MillisOf(point), IsHistogram: true})
		}
		stored = append(stored, merge.HistorySeries{Labels: one.Metric, Samples: samples})
	}
	return stored, nil
}

// coveringSelector selects a superset of the series: it restricts the labels that all of them have, except bounds.
func coveringSelector(series []map[string]string) string {
	patterns := map[string][]string{}
	for _, set := range series {
		for name, value := range set {
			patterns[name] = append(patterns[name], regexp.QuoteMeta(value))
		}
	}
	var matchers []string
	for name, values := range patterns {
		if len(values) == len(series) && !slices.Contains(relabel.BoundLabels, name) {
			slices.Sort(values)
			matchers = append(matchers, fmt.Sprintf("%q=~%q", name, strings.Join(slices.Compact(values), "|")))
		}
	}
	return "{" + strings.Join(matchers, ",") + "}"
}

// read decodes a response of Prometheus' API.
func (t target) read(ctx context.Context, path string, form url.Values, response any) error {
	body, err := t.cluster.FetchWithRetries(ctx, client.Request{
		Method: http.MethodPost, Path: path, ContentType: "application/x-www-form-urlencoded",
		Body: []byte(form.Encode()),
	})
	if err != nil {
		return err
	}
	return json.Unmarshal(body, response)
}
