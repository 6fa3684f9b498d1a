package authz

import (
	"context"
	"time"

	"github.com/raftmetrics/raftmetrics/application/query"
	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/domain/rangefunc"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

var _ inbound.Queries = (*Queries)(nil)

// errWhole refuses what concerns all series.
var errWhole = fault.New(fault.Forbidden, "missing_scope", "this request is about all series, and the token is for a part of them; use one without a pattern")

// errNames refuses what nodes of the earlier version would answer about all metrics.
var errNames = fault.New(fault.Unavailable, "format_level",
	"some nodes may run an earlier version, which cannot list by names as the token's pattern needs it; once all run this version, send POST /cluster/upgrade").
	WithRetryAfter(30 * time.Second)

// Queries asks only about series that the caller may read. Others are as if they did not exist.
type Queries struct {
	inbound.Queries
	listsNames func() bool
}

// NewQueries returns the port in front of next. listsNames reports whether all members read listings that choose metrics by their
// names.
func NewQueries(next inbound.Queries, listsNames func() bool) *Queries {
	return &Queries{Queries: next, listsNames: listsNames}
}

// Aggregate implements inbound.Queries.
func (q *Queries) Aggregate(ctx context.Context, req inbound.AggregateRequest) (none aggregate.Result, err error) {
	if part := inbound.PermissionOf(ctx).Reads; !part.IsAll() {
		if err := q.exists(ctx, part, req); err != nil {
			return none, err
		}
		if req.Query, err = req.Query.OfPart(part); err != nil {
			return none, err
		}
	}
	return q.Queries.Aggregate(ctx, req)
}

// exists returns the error for a metric without series, unless some are in part.
func (q *Queries) exists(ctx context.Context, part metric.Part, req inbound.AggregateRequest) error {
	ctx, release := context.WithCancel(ctx) // which releases the memory of the listing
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
func (q *Queries) Samples(ctx context.Context, req inbound.SamplesRequest) (result rawdata.Result, release func(), err error) {
	if part := inbound.PermissionOf(ctx).Reads; !part.IsAll() {
		if req.Query, err = req.Query.OfPart(part); err != nil {
			return nil, nil, err
		}
	}
	return q.Queries.Samples(ctx, req)
}

// SamplesPage implements inbound.Queries.
func (q *Queries) SamplesPage(ctx context.Context, req inbound.PageRequest) (page inbound.Page, release func(), err error) {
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

// ListSeries implements inbound.Queries. It refuses rankings, which count all series.
func (q *Queries) ListSeries(ctx context.Context, req inbound.ListRequest) (none inbound.Listed, err error) {
	part, asked := inbound.PermissionOf(ctx).Reads, req.Listing
	switch {
	case part.IsAll():
		return q.Queries.ListSeries(ctx, req)
	case asked.IsRanking():
		return none, errWhole
	case asked.Metric().IsZero() && part.ChoosesNames() && !q.listsNames():
		return none, errNames
	}
	if req.Listing, err = asked.Within(part, asked.Metric()); err != nil {
		return none, err
	}
	return q.Queries.ListSeries(ctx, req)
}
