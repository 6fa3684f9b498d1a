// Package span makes shards and archive look like shards alone. Querier splits each read at the boundary of the
// archive, spreads the archived days over the nodes, and merges the results. DESIGN.md gives the reasons.
package span

import (
	"context"
	"errors"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/consistency"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

var _ outbound.ShardQuerier = (*Querier)(nil)

// View is this node's copy of the cluster state: meta.View. All methods return at once.
type View interface {
	// Archive returns the state of the archive.
	Archive() archive.State
	// NodeIDs returns the members of the cluster.
	NodeIDs() []cluster.NodeID
}

// Leader is what this node learns from the meta group's leader.
type Leader interface {
	// Fence returns once the View has all changes that were acknowledged before the call.
	Fence(ctx context.Context) error
	// Silent reports, at once, whether a node is unreachable.
	Silent(id cluster.NodeID) bool
}

// Config configures a Querier.
type Config struct {
	Shards outbound.ShardQuerier // of the whole cluster
	Peers  outbound.Peers
	View   View
	Leader Leader
}

// Querier reads shards and archive. In addition to the errors of both it returns Unavailable (archive_state) if it
// needs the current state of the archive and cannot get it. It is safe for concurrent use.
type Querier struct{ config Config }

// New returns a querier.
func New(c Config) *Querier { return &Querier{config: c} }

// attemptsMax bounds how often a read starts over because days were dropped meanwhile.
const attemptsMax = 4

var errState = fault.New(fault.Unavailable, "archive_state",
	"the query reaches into the archive, whose current state this node cannot get from the cluster's leader; "+
		"try again, or use another node").WithRetryAfter(time.Second)

// stateError returns the error of a read that could not get the current state.
func stateError(ctx context.Context, cause error) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return errState.WithCause(cause)
}

// attempt is one try of a read, with one boundary.
type attempt struct {
	Config
	read     consistency.Read
	boundary archive.Boundary
	fenced   bool
}

// run calls try until no shard has dropped more than its boundary says.
func run[T any](ctx context.Context, q *Querier, read consistency.Read, try func(*attempt) (T, error)) (T, error) {
	for n := 1; ; n++ {
		result, err := try(&attempt{Config: q.config, read: read, boundary: q.config.View.Archive().Boundary()})
		if !errors.Is(err, consistency.ErrBoundaryMoved) {
			return result, err
		}
		if n < attemptsMax {
			err = q.config.Leader.Fence(ctx)
		}
		if err != nil {
			return result, stateError(ctx, err)
		}
	}
}

// shardsFrom returns the read of the shards, for samples from a time on.
func (a *attempt) shardsFrom(from metric.Timestamp) consistency.Read {
	read := a.read
	read.CompleteFrom = new(max(from, a.boundary.Dropped))
	return read
}

// hasArchive reports whether days may have been dropped, now or a moment ago.
func (a *attempt) hasArchive() bool { return a.boundary.Closed > metric.TimestampMin }

// selection is the part of the archive that a read needs.
type selection struct {
	from, to metric.Timestamp // both included
	metrics  []metric.Metric  // nil: all
}

// archived returns the selected days before the attempt's boundary, in a state that is as fresh as the read requires.
// That state may have dropped further days, which the attempt reads from the shards.
func (a *attempt) archived(ctx context.Context, s selection) (archive.View, error) {
	s.to = min(s.to, a.boundary.Dropped-1)
	if s.from > s.to {
		return archive.View{}, nil
	}
	if !a.fenced && a.read.Requirement != consistency.Of(consistency.None) {
		if err := a.Leader.Fence(ctx); err != nil {
			return archive.View{}, stateError(ctx, err)
		}
		a.fenced = true
	}
	state := a.View.Archive()
	view := state.View(s.metrics...)
	view.Versions = state.Between(archive.DayOf(s.from), archive.DayOf(s.to)+1)
	return view, nil
}
