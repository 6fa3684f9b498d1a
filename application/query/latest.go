package query

import (
	"context"

	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/reads"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// Latest implements inbound.Queries, with the same errors as Aggregate.
func (s *Service) Latest(ctx context.Context, req inbound.LatestRequest) (metric.Sample, error) {
	var newest reads.Newest
	err := s.run(ctx, func(ctx context.Context) (err error) {
		newest, err = read(ctx, s, req.Requirement, reads.Latest{Metric: req.Metric, Matchers: req.Matchers})
		if err != nil {
			return err
		}
		check := suspectCheck{
			suspects: req.Suspects, metric: req.Metric, times: metric.AllTime, need: req.Requirement,
			hasSelected: newest.Found,
		}
		if newest.Found { // Older samples cannot change the result.
			check.times = metric.Between(newest.Sample.Timestamp(), metric.TimestampMax)
		}
		if err := s.rejectWildcards(ctx, check); err != nil || newest.Found {
			return err
		}
		return s.explainNoLatest(ctx, &req)
	})
	if err != nil {
		return metric.Sample{}, err
	}
	return newest.Sample, nil
}

// explainNoLatest returns the error for a missing latest value. The selected series may exist, but have no finite
// sample.
func (s *Service) explainNoLatest(ctx context.Context, req *inbound.LatestRequest) error {
	selected, advice := "", "check the name"
	if !req.Matchers.IsZero() {
		selected, advice = " with these tags", "check the name and the tags"
	}
	if s.hasSeries(ctx, req) {
		return fault.Newf(fault.NotFound, "metric_not_found",
			"metric %q has no finite sample%s; use PromQL for native histograms and NaNs", req.Metric, selected)
	}
	return fault.Newf(fault.NotFound, "metric_not_found", "metric %q has no sample%s; %s", req.Metric, selected, advice)
}

// hasSeries reports whether a request is known to select a series. It only words an error, so a failure counts as no.
func (s *Service) hasSeries(ctx context.Context, req *inbound.LatestRequest) bool {
	ctx, cancel := context.WithTimeout(ctx, tagCheckTimeout)
	defer cancel()
	listing, err := metric.NewListing(metric.ListingSpec{
		Kind: metric.ListMetrics, Metric: req.Metric, Matchers: req.Matchers, Limit: 1,
	})
	if err != nil {
		return false
	}
	names, err := read(ctx, s, req.Requirement, reads.List{Listing: listing})
	return err == nil && len(names) > 0
}
