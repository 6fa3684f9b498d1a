package commands

import (
	"context"
	"encoding/json"
	"fmt"
	"net/url"
	"slices"

	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/labels"

	"github.com/raftmetrics/raftmetrics/adapters/cli/client"
	"github.com/raftmetrics/raftmetrics/adapters/format/bounds"
	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// jobMetric is a metric of one job.
type jobMetric struct{ job, name string }

// findUntyped returns the metrics whose bounds the cluster's scrapes do not normalize, because their targets declare no
// histogram or summary. A history has no types, so only the current series can tell.
func (s *session) findUntyped(ctx context.Context) (map[jobMetric]bool, error) {
	untyped := map[jobMetric]bool{}
	if scrapes, err := s.hasScrapeJobs(ctx); !scrapes { // Current series then stem from an import.
		return untyped, err
	}
	for _, label := range []string{model.BucketLabel, model.QuantileLabel} {
		query := fmt.Sprintf(`group by (__name__, job, %s) ({%[1]s!=""})`, label)
		body, err := s.sendBatch(ctx, client.Request{Path: "/api/v1/query", Query: url.Values{"query": {query}}})
		if err != nil {
			return nil, err
		}
		var response struct{ Data struct{ Result []rawSeries } }
		if err := json.Unmarshal(body, &response); err != nil {
			return nil, err
		}
		current := map[string]bool{}
		for _, one := range response.Data.Result {
			current[labels.FromMap(one.Metric).String()] = true
		}
		for _, one := range response.Data.Result {
			bounds.Normalize(one.Metric)
			if !current[labels.FromMap(one.Metric).String()] {
				untyped[jobMetric{job: one.Metric[model.JobLabel], name: one.Metric[model.MetricNameLabel]}] = true
			}
		}
	}
	return untyped, nil
}

// hasScrapeJobs reports whether the cluster scrapes anything but itself.
func (s *session) hasScrapeJobs(ctx context.Context) (bool, error) {
	body, err := s.Fetch(ctx, client.Request{Path: "/api/v1/targets", Query: url.Values{"state": {"active"}}})
	if err != nil {
		return false, err
	}
	type target struct{ ScrapePool string }
	var response struct {
		Data struct{ ActiveTargets []target }
	}
	if err := json.Unmarshal(body, &response); err != nil {
		return false, err
	}
	isOther := func(t target) bool { return t.ScrapePool != rule.MonitorName }
	return slices.ContainsFunc(response.Data.ActiveTargets, isOther), nil
}

// loadUntyped finds the metrics that --normalize-bounds skips.
func (o *importOptions) loadUntyped(ctx context.Context, s *session) (err error) {
	o.untyped, err = s.findUntyped(ctx)
	switch {
	case err != nil && (o.dryRun || fault.KindOf(err) == fault.Forbidden):
		s.notef("cannot tell which metrics are untyped, so all bounds are normalized: %v", err)
	case err != nil:
		return fmt.Errorf("check how scrapes store bounds: %w", err)
	case len(o.untyped) > 0:
		s.notef("the bounds of %s stay as they are, as in scrapes", plural(len(o.untyped), "untyped metric"))
	}
	return nil
}
