package running

import (
	"context"
	"slices"
	"time"

	"github.com/raftmetrics/raftmetrics/application/route"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/query/running"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

var _ inbound.Running = (*Admin)(nil)

// errUnknown is the error of a query that does not run.
var errUnknown = fault.New(fault.NotFound, "query_not_found",
	"no query of a request with this id runs; GET /queries lists those that do")

// Admin lists and cancels the client queries on any node of the cluster.
type Admin struct {
	journal *Journal
	view    outbound.ClusterView
	peers   outbound.Peers
}

// NewAdmin returns the use case of a node with its journal.
func NewAdmin(journal *Journal, view outbound.ClusterView, peers outbound.Peers) *Admin {
	return &Admin{journal: journal, view: view, peers: peers}
}

// Watch implements inbound.Running.
func (a *Admin) Watch(
	ctx context.Context, timeout time.Duration, q running.Query,
) (context.Context, func(int64, error) error) {
	return a.journal.Watch(ctx, timeout, q)
}

// Queries implements inbound.Running.
func (a *Admin) Queries(ctx context.Context) inbound.QueryOverview {
	reports, missing := route.Broadcast(ctx, a.peers, a.view.NodeIDs(),
		func(ctx context.Context, n outbound.Node) (running.Report, error) { return n.Queries(ctx) })
	return inbound.QueryOverview{Report: running.Merge(reports...), Missing: missing}
}

// EndQuery implements inbound.Running.
func (a *Admin) EndQuery(ctx context.Context, id string) error {
	if a.journal.End(id) > 0 { // without waiting for nodes that are down
		return nil
	}
	ended, missing := route.Broadcast(ctx, a.peers, a.view.NodeIDs(),
		func(ctx context.Context, n outbound.Node) (int, error) { return n.EndQuery(ctx, id) })
	switch {
	case slices.Max(append(ended, 0)) > 0:
		return nil
	case len(missing) > 0:
		return fault.New(fault.Unavailable, "query_unseen",
			"no node that responded runs this query, but some did not respond; try again").
			WithDetail("missing", missing)
	}
	return errUnknown
}
