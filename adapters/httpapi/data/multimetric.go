package data

import (
	"context"
	"sync"

	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

const (
	// MetricsMax bounds the metrics of one request.
	MetricsMax = 20
	// metricsConcurrencyMax bounds how many metrics of a request are computed concurrently.
	metricsConcurrencyMax = 4
)

// aggregateAll runs all requests and fails if any of them fails. The caller must release the results, even after an
// error.
func (a *API) aggregateAll(ctx context.Context, requests []inbound.AggregateRequest) ([]aggregate.Result, error) {
	results, errs := make([]aggregate.Result, len(requests)), make([]error, len(requests))
	if len(requests) == 1 {
		results[0], errs[0] = a.ports.Queries.Aggregate(ctx, requests[0])
	} else {
		a.aggregateEach(ctx, requests, results, errs)
	}
	return results, fault.MostRelevant(errs)
}

// aggregateEach runs the requests with bounded concurrency. A permanent error cancels only the requests after it, so
// the same HTTP request always gets the same error, whichever metric finishes first.
func (a *API) aggregateEach(
	ctx context.Context, requests []inbound.AggregateRequest, results []aggregate.Result, errs []error,
) {
	work, cancels := make([]func(), len(requests)), make([]context.CancelFunc, len(requests))
	for i, request := range requests {
		own, cancel := context.WithCancel(ctx)
		defer cancel()
		cancels[i] = cancel
		work[i] = func() {
			results[i], errs[i] = a.ports.Queries.Aggregate(own, request)
			if errs[i] == nil || !fault.KindOf(errs[i]).IsPermanent() {
				return
			}
			for _, cancel := range cancels[i+1:] {
				cancel()
			}
		}
	}
	slots := make(chan struct{}, metricsConcurrencyMax)
	var working sync.WaitGroup
	for _, run := range work {
		slots <- struct{}{}
		working.Go(func() {
			defer func() { <-slots }()
			run()
		})
	}
	working.Wait()
}
