package telemetry

import (
	"context"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// deletions wraps Deletions to count those that succeed.
type deletions struct {
	inbound.Deletions
	succeeded prometheus.Counter
}

// Deletions wraps next to count its deletions.
func (t *Telemetry) Deletions(next inbound.Deletions) inbound.Deletions {
	return deletions{next, t.Counter(Deletions)}
}

// Delete implements inbound.Deletions.
func (w deletions) Delete(ctx context.Context, d inbound.SeriesDeletion) (inbound.DeleteReply, error) {
	reply, err := w.Deletions.Delete(ctx, d)
	if err == nil {
		w.succeeded.Inc()
	}
	return reply, err
}

// queries wraps Queries to count rejected queries.
type queries struct {
	inbound.Queries
	telemetry *Telemetry
}

// Queries wraps next to count, by error code, the queries that it rejects as too large.
func (t *Telemetry) Queries(next inbound.Queries) inbound.Queries {
	return queries{next, t}
}

// Aggregate implements inbound.Queries.
func (q queries) Aggregate(ctx context.Context, req inbound.AggregateRequest) (aggregate.Result, error) {
	result, err := q.Queries.Aggregate(ctx, req)
	if f := fault.From(err); err != nil && f.Kind() == fault.Unprocessable {
		q.telemetry.Counter(QueriesRejected, f.Code()).Inc()
	}
	return result, err
}

// Witness returns next with the samples counted that are rejected as too old.
func (t *Telemetry) Witness(next outbound.ClockWitness) outbound.ClockWitness {
	return countingWitness{next, t}
}

type countingWitness struct {
	outbound.ClockWitness
	telemetry *Telemetry
}

// Rejected implements outbound.ClockWitness.
func (w countingWitness) Rejected(samples int) {
	w.telemetry.Counter(SamplesExpired).Add(float64(samples))
	w.ClockWitness.Rejected(samples)
}
