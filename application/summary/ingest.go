package summary

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/consistency"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/ports/panics"
)

const (
	// ingestWindow is the time range whose samples give the ingest rate. It is a multiple of common scrape intervals.
	ingestWindow = time.Minute
	// ingestDelay is how long ago that range ends: newer samples may still be in a scrape or in an agent's queue.
	ingestDelay = 10 * time.Second
	// ingestQueriesMax bounds the metrics that are counted at once, so that their round trips to other nodes overlap.
	ingestQueriesMax = 16
)

// Ingest implements inbound.Summaries.
func (s Service) Ingest(ctx context.Context, requirement consistency.Requirement) (inbound.IngestSummary, error) {
	recent, err := ingestRange(s.Clock.Now())
	if err != nil {
		return inbound.IngestSummary{}, err
	}
	listing, err := metric.NewListing(metric.ListingSpec{Kind: metric.RankMetrics, Limit: metric.RankedMax})
	if err != nil {
		return inbound.IngestSummary{}, err
	}
	listed, err := s.Queries.ListSeries(ctx, inbound.ListRequest{Listing: listing, Requirement: requirement})
	if err != nil {
		return inbound.IngestSummary{}, err
	}
	summary := inbound.IngestSummary{Truncated: listed.Truncated}
	var specs []aggregate.QuerySpec
	for _, item := range listed.Ranked() {
		name, err := metric.New(item.Name)
		if err != nil {
			return inbound.IngestSummary{}, err
		}
		if listing.Covers(name) { // not reserved for the cluster's own state
			specs = append(specs, aggregate.QuerySpec{Metric: name, Range: recent})
			summary.Metrics++
			summary.Series += item.Count
		}
	}
	samples, samplesRead, err := s.countAll(ctx, specs, requirement)
	if err != nil {
		return inbound.IngestSummary{}, err
	}
	summary.SamplesPerSecond = float64(samples) / ingestWindow.Seconds()
	summary.SamplesRead = samplesRead
	return summary, nil
}

func ingestRange(now time.Time) (calendar.TimeRange, error) {
	end := now.Add(-ingestDelay)
	from, errFrom := metric.TimestampOf(end.Add(-ingestWindow + time.Microsecond)) // both ends are inclusive
	to, errTo := metric.TimestampOf(end)
	if err := errors.Join(errFrom, errTo); err != nil {
		return calendar.TimeRange{}, err
	}
	return calendar.NewTimeRange(&from, &to)
}

// countAll adds up the samples of several metrics. The first error cancels the other queries, and is returned.
func (s Service) countAll(
	ctx context.Context, specs []aggregate.QuerySpec, requirement consistency.Requirement,
) (count, samplesRead int64, err error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	var (
		total, totalRead atomic.Int64
		firstFailure     sync.Once
		queries          panics.Group
	)
	slots := make(chan struct{}, ingestQueriesMax)
	for _, spec := range specs {
		slots <- struct{}{}
		queries.Go(func() {
			defer func() { <-slots }()
			samples, read, failure := s.countSamples(ctx, spec, requirement)
			total.Add(samples)
			totalRead.Add(read)
			if failure != nil {
				firstFailure.Do(func() {
					err = failure
					cancel(failure)
				})
			}
		})
	}
	queries.Wait()
	return total.Load(), totalRead.Load(), err
}

// countSamples returns 0 for a metric that was deleted after it was listed.
func (s Service) countSamples(
	ctx context.Context, spec aggregate.QuerySpec, requirement consistency.Requirement,
) (count, samplesRead int64, err error) {
	query, err := aggregate.NewQuery(spec)
	if err != nil {
		return 0, 0, err
	}
	request := aggregate.Request{Query: query, Aggregations: []aggregate.Aggregation{aggregate.Count}}
	result, err := s.Queries.Aggregate(ctx, inbound.AggregateRequest{Request: request, Requirement: requirement})
	defer result.Release()
	if fault.KindOf(err) == fault.NotFound {
		return 0, 0, nil
	}
	if err != nil {
		return 0, 0, err
	}
	reader := result.Read()
	if !reader.NextGroup() || !reader.NextWindow() {
		return 0, result.SamplesRead, nil
	}
	return int64(reader.Values[0].Number), result.SamplesRead, nil
}
