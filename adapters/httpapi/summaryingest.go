package httpapi

import (
	"context"
	"errors"
	"net/http"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/raftmetrics/raftmetrics/adapters/format/params"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/response"
	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/consistency"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

const (
	// ingestWindow is the time range whose samples give the ingest rate. It is a multiple of common scrape intervals.
	ingestWindow = time.Minute
	// ingestDelay is how long ago that range ends: newer samples may still be in a scrape or in an agent's queue.
	ingestDelay = 10 * time.Second
	// ingestQueriesMax bounds the metrics that are counted at once, so that their round trips to other nodes overlap.
	ingestQueriesMax = 16
)

type ingestSummaryJSON struct {
	Metrics          int     `json:"metrics"`
	Series           int     `json:"series"`
	SamplesPerSecond float64 `json:"samples_per_second"`
	Truncated        bool    `json:"truncated"`
}

// getIngestSummary counts the active series and their recent samples. It reads the store and not the nodes' counters,
// so it covers every node and every protocol, scrapes and rules included.
func (s *Server) getIngestSummary(x *response.Exchange, r *http.Request, _ map[string]string) (err error) {
	p, err := params.Parse(r, "level", "freshness", "timeout")
	if err != nil {
		return err
	}
	requirement, err := p.Requirement()
	if err != nil {
		return err
	}
	recent, err := ingestRange(s.ports.Now())
	if err != nil {
		return err
	}
	ctx, end, err := s.beginRead(x, r, p, requirement)
	if err != nil {
		return err
	}
	defer func() { err = end(err) }()
	listing, err := metric.NewListing(metric.ListingSpec{Kind: metric.RankMetrics, Limit: metric.RankedMax})
	if err != nil {
		return err
	}
	listed, err := s.ports.Queries.ListSeries(ctx, inbound.ListRequest{Listing: listing, Requirement: requirement})
	if err != nil {
		return err
	}
	summary := ingestSummaryJSON{Truncated: listed.Truncated}
	var names []metric.Metric
	for _, item := range listed.Ranked() {
		name, err := metric.New(item.Name)
		if err != nil {
			return err
		}
		if listing.Covers(name) { // not reserved for the cluster's own state
			names = append(names, name)
			summary.Series += item.Count
		}
	}
	var samples, samplesRead atomic.Int64
	queries, ctx := errgroup.WithContext(ctx)
	queries.SetLimit(ingestQueriesMax)
	for _, name := range names {
		queries.Go(func() error {
			count, read, err := s.countSamples(ctx, aggregate.QuerySpec{Metric: name, Range: recent}, requirement)
			samples.Add(count)
			samplesRead.Add(read)
			return err
		})
	}
	if err := queries.Wait(); err != nil {
		return err
	}
	x.SamplesRead += samplesRead.Load()
	summary.Metrics, summary.SamplesPerSecond = len(names), float64(samples.Load())/ingestWindow.Seconds()
	return x.SendValue(r, http.StatusOK, summary)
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

// countSamples returns 0 for a metric that was deleted after it was listed.
func (s *Server) countSamples(
	ctx context.Context, spec aggregate.QuerySpec, requirement consistency.Requirement,
) (count, samplesRead int64, err error) {
	query, err := aggregate.NewQuery(spec)
	if err != nil {
		return 0, 0, err
	}
	request := aggregate.Request{Query: query, Aggregations: []aggregate.Aggregation{aggregate.Count}}
	result, err := s.ports.Queries.Aggregate(ctx, inbound.AggregateRequest{Request: request, Requirement: requirement})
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
