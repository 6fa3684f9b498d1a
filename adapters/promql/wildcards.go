package promql

import (
	"context"
	"strings"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/format/dialect"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/wildcard"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// wildcardLookback is for how long a series that has ended still shows that a condition is meant as a pattern.
const wildcardLookback = 24 * time.Hour

// MistakenConditions describes the conditions of aggregate() whose value is meant as a pattern, with their right
// spelling. It reads no samples. An invalid expression has none.
func (e *Engine) MistakenConditions(ctx context.Context, text string, at time.Time) (advice []string, _ error) {
	if !strings.Contains(text, dialect.Aggregate) {
		return nil, nil
	}
	expression, err := e.parser.ParseExpr(text)
	if err != nil {
		return nil, nil //nolint:nilerr // the rule's own evaluation reports it
	}
	for _, call := range callsOf(expression, dialect.Aggregate) {
		arguments, err := parseAggregateCall(call)
		if err != nil || len(arguments.request.Suspects) == 0 {
			continue
		}
		err = rejectWildcards(ctx, e.queries, &arguments.request, at.Add(-wildcardLookback), at)
		switch {
		case codeOf(err) == wildcard.Code:
			advice = append(advice, fault.From(err).Message())
		case err != nil:
			return nil, err
		}
	}
	return advice, nil
}

// rejectWildcards checks the suspects of a request against the series of a time range, without reading samples.
func rejectWildcards(
	ctx context.Context, queries inbound.Queries, req *inbound.AggregateRequest, from, to time.Time,
) error {
	first, last := micros(from.UnixMilli(), 0), micros(to.UnixMilli(), microsPerMilli-1)
	listing, err := metric.NewListing(metric.ListingSpec{
		Kind: metric.ListMetrics, Metric: req.Query.Metric(), Active: true, Limit: 1,
	})
	if err != nil {
		return err
	}
	_, err = queries.ListSeries(ctx, inbound.ListRequest{
		Listing: listing.Needing(first, last), Suspects: req.Suspects, Requirement: req.Requirement,
	})
	return err
}
