package inbound

import (
	"context"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/query/running"
)

// QueryOverview is what the cluster's nodes know of their queries.
type QueryOverview struct {
	running.Report
	Missing map[string]string // nodes that did not respond, with the reasons
}

// Running tracks clients' queries, so that they can be listed and canceled. It works on every node.
type Running interface {
	// Watch registers a running query, of which ID, Route, Text and Span are set. The returned context ends with ctx,
	// after timeout, or on EndQuery. The caller must call done once, with the number of samples that were read and the
	// query's error. done returns the error to respond with: Conflict (query_ended) after EndQuery.
	Watch(
		ctx context.Context, timeout time.Duration, q running.Query,
	) (_ context.Context, done func(samplesRead int64, err error) error)
	// Queries returns the client queries of all reachable nodes.
	Queries(ctx context.Context) QueryOverview
	// EndQuery cancels the queries of the client's request with this id, whichever node has it. It returns NotFound
	// (query_not_found), or Unavailable (query_unseen) if nodes that may have it did not respond.
	EndQuery(ctx context.Context, id string) error
}
