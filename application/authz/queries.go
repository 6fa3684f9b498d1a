package authz

import (
	"context"
	"time"

	"github.com/raftmetrics/raftmetrics/application/query"
	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/domain/rangefunc"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

var _ inbound.Queries = (*Queries)(nil)

// errRestricted rejects a request that concerns all series.
var errRestricted = fault.New(fault.Forbidden, "missing_scope",
	"this request is about all series, and the token is restricted to some of them; use one without a pattern")

// errNameFilter rejects a listing whose filter on metric names nodes of an earlier version would ignore.
var errNameFilter = fault.New(fault.Unavailable, "format_level",
	"some nodes may run an earlier version, which cannot list by names as the token's pattern needs it; "+
		"once all run this version, send POST /cluster/upgrade").
	WithRetryAfter(30 * time.Second)

// Queries narrows queries to the series that the caller may read. Other series appear not to exist.
type Queries struct {
	inbound.Queries
	features outbound.Features
}

// NewQueries returns the port in front of next.
func NewQueries(next inbound.Queries, features outbound.Features) *Queries {
	return &Queries{Queries: next, features: features}
}

// Aggregate implements inbound.Queries.
func (q *Queries) Aggregate(ctx context.Context, req inbound.AggregateRequest) (none aggregate.Result, err error) {
	if part := inbound.PermissionOf(ctx).Reads; !part.IsAll() {
		if err := q.checkExists(ctx, part, req); err != nil {
			return none, err
		}
		if req.Query, err = req.Query.OfPart(part); err != nil {
			return none, err
		}
	}
	return q.Queries.Aggregate(ctx, req)
}

// checkExists returns the error for an unknown metric unless the metric has series in part.
func (q *Queries) checkExists(ctx context.Context, part metric.Part, req inbound.AggregateRequest) error {
	ctx, release := context.WithCancel(ctx) // releases the memory of the listing
	defer release()
	listing, err := metric.NewListing(metric.ListingSpec{Kind: metric.ListMetrics, Limit: 1})
	if err == nil {
		listing, err = listing.Within(part, req.Query.Metric())
	}
	if err != nil {
		return err
	}
	found, err := q.Queries.ListSeries(ctx, inbound.ListRequest{Listing: listing, Requirement: req.Requirement})
	if err == nil && len(found.Items) == 0 {
		err = query.NotFound(req.Query.Metric(), metric.Matchers{})
	}
	return err
}

// Latest implements inbound.Queries.
func (q *Queries) Latest(ctx context.Context, req inbound.LatestRequest) (none metric.Sample, err error) {
	if part := inbound.PermissionOf(ctx).Reads; !part.IsAll() {
		if req.Matchers, err = part.Select(req.Metric, req.Matchers); err != nil {
			return none, err
		}
	}
	return q.Queries.Latest(ctx, req)
}

// Samples implements inbound.Queries.
func (q *Queries) Samples(
	ctx context.Context, req inbound.SamplesRequest,
) (result rawdata.Result, release func(), err error) {
	if part := inbound.PermissionOf(ctx).Reads; !part.IsAll() {
		if req.Query, err = req.Query.OfPart(part); err != nil {
			return nil, nil, err
		}
	}
	return q.Queries.Samples(ctx, req)
}

// SamplesPage implements inbound.Queries.
func (q *Queries) SamplesPage(
	ctx context.Context, req inbound.PageRequest,
) (page inbound.Page, release func(), err error) {
	if part := inbound.PermissionOf(ctx).Reads; !part.IsAll() {
		if req.Selector, err = req.Selector.OfPart(part); err != nil {
			return page, nil, err
		}
	}
	return q.Queries.SamplesPage(ctx, req)
}

// Pushdown implements inbound.Queries.
func (q *Queries) Pushdown(ctx context.Context, req inbound.PushdownRequest) (result rangefunc.Result, err error) {
	if part := inbound.PermissionOf(ctx).Reads; !part.IsAll() {
		if req.Query, err = req.Query.OfPart(part); err != nil {
			return nil, err
		}
	}
	return q.Queries.Pushdown(ctx, req)
}

// ListSeries implements inbound.Queries. It rejects rankings, which count all series.
func (q *Queries) ListSeries(ctx context.Context, req inbound.ListRequest) (none inbound.Listed, err error) {
	part, listing := inbound.PermissionOf(ctx).Reads, req.Listing
	switch {
	case part.IsAll():
		return q.Queries.ListSeries(ctx, req)
	case listing.IsRanking():
		return none, errRestricted
	case listing.Metric().IsZero() && part.RestrictsNames() && !q.features.Enabled(cluster.ListedNames):
		return none, errNameFilter
	}
	if req.Listing, err = listing.Within(part, listing.Metric()); err != nil {
		return none, err
	}
	return q.Queries.ListSeries(ctx, req)
}
