// Package deletion deletes series by their tags, and previews that.
//
// A selector without a name is resolved to metrics here, by a listing. The shards then get the names and the matchers,
// and find the series themselves.
package deletion

import (
	"context"
	"errors"
	"slices"
	"strconv"

	"github.com/raftmetrics/raftmetrics/application/ingest"
	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/ports/optional"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

var _ inbound.Deletions = (*Service)(nil)

// ErrTooManyMetrics is the error of a selector that matches more metrics than one listing has.
var ErrTooManyMetrics = fault.Newf(fault.Unprocessable, "too_many_selectors",
	"a selector matches more than %d metrics, and nothing was deleted; delete them in parts, by __name__",
	metric.ListingMax).WithDetail("limit", metric.ListingMax)

// Config is what a Service needs. Recorder and Queries enforce the caller's permission.
type Config struct {
	Recorder inbound.Recorder
	Queries  inbound.Queries
	Features outbound.Features
	Cluster  Cluster
}

// Cluster provides the archive's state.
type Cluster interface {
	// State returns the newest known state, or nil if there is none yet.
	State() *cluster.State
}

// Service implements inbound.Deletions.
type Service struct{ config Config }

// New returns a service.
func New(c Config) *Service { return &Service{config: c} }

// Delete implements inbound.Deletions.
func (s *Service) Delete(ctx context.Context, d inbound.SeriesDeletion) (inbound.DeleteReply, error) {
	if err := s.check(d); err != nil {
		return inbound.DeleteReply{}, err
	}
	var samples, exemplars, unseen []inbound.DeleteRequest
	for _, selector := range d.Selectors {
		own, err := s.requestsOf(ctx, selector, d.Range)
		if err != nil {
			return inbound.DeleteReply{}, err
		}
		about, err := s.exemplarsOf(ctx, selector, d.Range)
		if err != nil {
			return inbound.DeleteReply{}, err
		}
		samples, exemplars = append(samples, own...), append(exemplars, about...)
		further, err := s.unseenOf(ctx, selector, d.Range)
		if err != nil {
			return inbound.DeleteReply{}, err
		}
		unseen = append(unseen, further...)
	}
	all := inbound.DeleteReply{Counted: true}
	var notFound []error
	for i, req := range slices.Concat(samples, exemplars, unseen) {
		reply, err := s.config.Recorder.Delete(ctx, req)
		switch {
		case err == nil:
			all.Samples, all.Counted = all.Samples+reply.Samples, all.Counted && reply.Counted
			all.Unrecorded = all.Unrecorded || reply.Unrecorded
		case fault.KindOf(err) != fault.NotFound:
			return inbound.DeleteReply{}, err
		case i < len(samples):
			notFound = append(notFound, err)
		}
	}
	nameless := func(s metric.Selector) bool { return s.Metric.IsZero() }
	if len(notFound) == len(d.Selectors) && !slices.ContainsFunc(d.Selectors, nameless) {
		return inbound.DeleteReply{}, notFound[0]
	}
	if all.Samples == 0 && len(unseen) > 0 {
		all.Counted = false // A count would say that nothing was deleted.
	}
	all.NamesUnknown = len(unseen) > 0 && slices.ContainsFunc(d.Selectors, nameless)
	return all, nil
}

// check returns the error for a deletion that must not start.
func (s *Service) check(d inbound.SeriesDeletion) error {
	if n := len(d.Selectors); n == 0 || n > inbound.DeletionSelectorsMax {
		return fault.Field("match[]", "has "+strconv.Itoa(n)+" selectors",
			"1 to "+strconv.Itoa(inbound.DeletionSelectorsMax)+`; one selector can list values, as in {host=~"a|b"}`)
	}
	for _, selector := range d.Selectors {
		whole := !selector.Metric.IsZero() && selector.Matchers.IsZero()
		switch {
		case selector.Metric.IsClusterState() && !d.AllowClusterState:
			return fault.Newf(fault.Forbidden, "series_not_allowed",
				"the metric %s holds the cluster's own state, whose series cannot be deleted by selector",
				selector.Metric)
		case !whole && !s.config.Features.Enabled(cluster.DeleteByLabel):
			return ingest.ErrDeleteByLabel
		case (selector.Matchers.IsLong() || selector.Names.IsLong()) &&
			!s.config.Features.Enabled(cluster.LongMatchers):
			return cluster.ErrLongMatchers
		}
	}
	return nil
}

// requestsOf returns the requests that delete what a selector selects.
func (s *Service) requestsOf(
	ctx context.Context, selector metric.Selector, span aggregate.TimeRange,
) (requests []inbound.DeleteRequest, err error) {
	names := []metric.Metric{selector.Metric}
	if selector.Metric.IsZero() {
		if names, err = s.resolve(ctx, selector, span); err != nil {
			return nil, err
		}
	}
	return requestsFor(names, inbound.DeleteRequest{Matchers: selector.Matchers, Range: span}), nil
}

// requestsFor returns copies of req that name the metrics.
func requestsFor(names []metric.Metric, req inbound.DeleteRequest) (requests []inbound.DeleteRequest) {
	for some := range slices.Chunk(names, outbound.DeletionMetricsMax) {
		req.Metric, req.Others = some[0], some[1:]
		requests = append(requests, req)
	}
	return requests
}

// unseenOf returns the requests for days that no listing covers, such as those of a detached archive. There a selector
// may match exemplars, and one without a name any of the cluster's metrics.
func (s *Service) unseenOf(
	ctx context.Context, selector metric.Selector, span aggregate.TimeRange,
) ([]inbound.DeleteRequest, error) {
	if state := s.config.Cluster.State(); state == nil || !state.Archive().HasUnseen(span) {
		return nil, nil
	}
	about, err := selector.OfExemplars()
	if err != nil {
		return nil, err
	}
	requests := []inbound.DeleteRequest{{Metric: about.Metric, Matchers: about.Matchers, Range: span, UnseenOnly: true}}
	if !selector.Metric.IsZero() {
		return requests, nil
	}
	var archived optional.Archive
	names, err := s.metricsOf(archived.Allow(ctx), metric.Selector{Names: selector.Names}, aggregate.AllTime())
	if err != nil && !errors.Is(err, ErrTooManyMetrics) { // A store that is gone must not block deletions.
		return nil, err
	}
	req := inbound.DeleteRequest{Matchers: selector.Matchers, Range: span, UnseenOnly: true}
	return append(requests, requestsFor(names, req)...), nil
}

// exemplarsOf returns the request that deletes the exemplars of the selected series, if there may be any.
func (s *Service) exemplarsOf(
	ctx context.Context, selector metric.Selector, span aggregate.TimeRange,
) ([]inbound.DeleteRequest, error) {
	if !s.config.Features.Enabled(cluster.DeleteByLabel) {
		return nil, nil
	}
	about, err := selector.OfExemplars()
	if err != nil {
		return nil, err
	}
	var archived optional.Archive
	found, err := s.metricsOf(archived.Allow(ctx), about, span)
	if err != nil || (len(found) == 0 && archived.Omitted() == nil) {
		return nil, err
	}
	return s.requestsOf(ctx, about, span)
}

// resolve is metricsOf for a selector that may lack a name. Tombstones need names, which only the store has for
// archived days.
func (s *Service) resolve(
	ctx context.Context, selector metric.Selector, span aggregate.TimeRange,
) ([]metric.Metric, error) {
	var archived optional.Archive
	names, err := s.metricsOf(archived.Allow(ctx), selector, span)
	switch cause := fault.From(archived.Omitted()); {
	case err != nil || cause == nil:
		return names, err
	case !selector.Metric.IsZero():
		return []metric.Metric{selector.Metric}, nil
	default:
		return nil, cause.WithKindAndMessage(cause.Kind(), "nothing was deleted, because the archived metrics cannot "+
			"be listed; name the metrics, or start the range at a day that the shards have: "+cause.Message())
	}
}

// metricsOf returns the metrics that have a selected series that reaches into span, ascending.
func (s *Service) metricsOf(
	ctx context.Context, selector metric.Selector, span aggregate.TimeRange,
) ([]metric.Metric, error) {
	listed, err := s.list(ctx, metric.ListMetrics, selector, span)
	if err != nil {
		return nil, err
	}
	if listed.Truncated {
		return nil, ErrTooManyMetrics
	}
	names := make([]metric.Metric, len(listed.Items))
	for i, text := range listed.Items {
		if names[i], err = metric.New(text); err != nil {
			return nil, err
		}
	}
	return names, nil
}

// list lists items of the selected series that reach into span.
func (s *Service) list(
	ctx context.Context, kind metric.ListingKind, selector metric.Selector, span aggregate.TimeRange,
) (inbound.Listed, error) {
	spec := metric.ListingSpec{
		Kind: kind, Metric: selector.Metric, Names: selector.Names, Matchers: selector.Matchers,
		Limit: metric.ListingMax,
	}
	if span.From() > metric.TimestampMin {
		spec.Since = span.From()
	}
	if span.To() < metric.TimestampMax {
		spec.Before = span.To() + 1
	}
	listing, err := metric.NewListing(spec)
	if err != nil {
		return inbound.Listed{}, err
	}
	ctx, release := context.WithCancel(ctx) // Canceling releases the items' memory.
	defer release()
	return s.config.Queries.ListSeries(ctx, inbound.ListRequest{Listing: listing})
}
