package httpapi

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
	// metricsAtOnce bounds how many metrics are computed at the same time.
	metricsAtOnce = 4
)

// aggregateAll answers all requests or none. The caller must release the answers, also after an error.
func (s *Server) aggregateAll(ctx context.Context, requests []inbound.AggregateRequest) ([]aggregate.Result, error) {
	responses, errs := make([]aggregate.Result, len(requests)), make([]error, len(requests))
	if len(requests) == 1 {
		responses[0], errs[0] = s.ports.Queries.Aggregate(ctx, requests[0])
	} else {
		s.aggregateEach(ctx, requests, responses, errs)
	}
	return responses, fault.Decisive(errs)
}

// aggregateEach answers the requests, a few at a time. An error that a retry would not change cancels only the requests
// after it. So the same request always gets the same error, whichever metric is faster.
func (s *Server) aggregateEach(ctx context.Context, requests []inbound.AggregateRequest, responses []aggregate.Result, errs []error) {
	work, cancels := make([]func(), len(requests)), make([]context.CancelFunc, len(requests))
	for i, request := range requests {
		own, cancel := context.WithCancel(ctx)
		defer cancel()
		cancels[i] = cancel
		work[i] = func() {
			responses[i], errs[i] = s.ports.Queries.Aggregate(own, request)
			if errs[i] == nil || !fault.KindOf(errs[i]).Lasting() {
				return
			}
			for _, cancel := range cancels[i+1:] {
				cancel()
			}
		}
	}
	turns := make(chan struct{}, metricsAtOnce)
	var working sync.WaitGroup
	for _, answer := range work {
		turns <- struct{}{}
		working.Go(func() {
			defer func() { <-turns }()
			answer()
		})
	}
	working.Wait()
}
