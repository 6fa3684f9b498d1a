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
	"github.com/raftmetrics/raftmetrics/domain/query/reads"
	"github.com/raftmetrics/raftmetrics/ports/confirmed"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

var _ outbound.Reader = (*Querier)(nil)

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
	// ChangeArchive changes the state of the archive.
	ChangeArchive(ctx context.Context, c archive.Change) error
}

// Config configures a Querier.
type Config struct {
	Shards outbound.Reader // of the whole cluster
	Peers  outbound.Peers
	View   View
	Leader Leader
}

// Querier reads shards and archive. In addition to the errors of both it returns Unavailable (archive_state) if it
// needs the current state of the archive and cannot get it. It is safe for concurrent use.
type Querier struct{ config Config }

// New returns a querier.
func New(c Config) *Querier { return &Querier{config: c} }

// futileMax bounds the attempts of a read that shards reject although the state's boundary has not moved. While it does
// move, as with a backlog of days to drop, only the read's deadline limits them.
const futileMax = 4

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
	omit     func(cause error) // nil if the read needs all days
}

// Read implements outbound.Reader for shards. It starts over until no shard has dropped more than its boundary says.
func (q *Querier) Read(ctx context.Context, target reads.Target, op reads.Op) (reads.Result, error) {
	a := &attempt{
		Config: q.config, read: target.Read, omit: target.Omit, boundary: q.config.View.Archive().Boundary(),
	}
	for futile := 0; futile < futileMax; {
		confirmed.SetBoundary(ctx, a.boundary)
		result, err := a.try(ctx, op)
		if !errors.Is(err, consistency.ErrBoundaryMoved) {
			return result, err
		}
		if err := a.Leader.Fence(ctx); err != nil {
			return nil, stateError(ctx, err)
		}
		a.fenced = true
		confirmed.Forget(ctx) // A replica may be behind the state.
		current := a.View.Archive().Boundary()
		if current == a.boundary {
			futile++
		}
		a.boundary = current
	}
	return nil, stateError(ctx, consistency.ErrBoundaryMoved)
}

// try reads with the attempt's boundary. If that has moved, it returns the memory that it took.
func (a *attempt) try(ctx context.Context, op reads.Op) (result reads.Result, err error) {
	if budget, _ := reads.MemoryOf(op); budget != nil && a.hasArchive() {
		memory := outbound.NewMemoryScope(budget)
		op = reads.Charge(op, memory)
		defer func() {
			if errors.Is(err, consistency.ErrBoundaryMoved) {
				memory.Release()
			}
		}()
	}
	result, err = a.Read(ctx, reads.Target{}, op)
	if partials, ok := op.(reads.Partials); ok && err == nil {
		return a.withKnown(ctx, partials.Metric(), partials.Typed(result))
	}
	return result, err
}

// Read implements outbound.Reader, for the attempt's own target. It leaves a read to the shards unless it reaches into
// the archive. Results of consecutive times have the same series, so each kind is joined in its own way.
func (a *attempt) Read(ctx context.Context, _ reads.Target, op reads.Op) (reads.Result, error) {
	if from := earliest(op); from >= a.boundary.Dropped {
		return a.Shards.Read(ctx, a.shardsFrom(from), op)
	}
	switch op := op.(type) {
	case reads.Partials:
		return a.partials(ctx, op.Query)
	case reads.Samples:
		return a.samples(ctx, op.Query)
	case reads.PlanPage:
		return a.planPage(ctx, op)
	case reads.Pushdown:
		return a.pushdown(ctx, op.Query)
	case reads.Latest:
		return a.latest(ctx, op)
	case reads.List:
		return a.list(ctx, op.Listing)
	}
	return nil, reads.Unsupported(op)
}

// earliest returns the first time that op reads of the metrics that are archived.
func earliest(op reads.Op) metric.Timestamp {
	from := metric.TimestampMax
	for _, extent := range op.Extents() {
		if !extent.Metric.IsClusterState() {
			from = min(from, extent.From)
		}
	}
	return from
}

// shardsFrom returns the shards as the target for samples from a time on.
func (a *attempt) shardsFrom(from metric.Timestamp) reads.Target {
	read := a.read
	read.CompleteFrom = new(max(from, a.boundary.Dropped))
	return reads.InShards(read)
}

// readShards applies op to the shards, which must have all its samples after the boundary.
func readShards[R any](ctx context.Context, a *attempt, op reads.Of[R]) (R, error) {
	return outbound.Read(ctx, a.Shards, a.shardsFrom(earliest(op)), op)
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
	if state.Epoch != a.boundary.Epoch && (!state.Enabled() || state.Written.Start() <= s.to) {
		return archive.View{}, consistency.ErrBoundaryMoved // The days were reopened, and may have changed.
	}
	view := state.View(s.metrics...)
	view.Versions = state.Between(archive.DayOf(s.from), archive.DayOf(s.to)+1)
	if a.omit != nil {
		view.Optional = true
		view.Versions = withoutDamaged(view.Versions, state, a.omit)
	}
	return view, nil
}
