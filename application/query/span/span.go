// Package span makes shards and archive look like shards alone. Querier splits each read at the boundary of the
// archive, spreads the archived days over the nodes, and merges the results. DESIGN.md gives the reasons.
package span

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/consistency"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

var _ outbound.ShardQuerier = (*Querier)(nil)

// State is what this node knows of the cluster. All methods return at once.
type State interface {
	// ArchiveBoundary returns how far the archive reaches.
	ArchiveBoundary() archive.Boundary
	// ArchiveView returns all days before the boundary's time Dropped. Callers must not change it.
	ArchiveView() archive.View
	// NodeIDs returns the members of the cluster.
	NodeIDs() []cluster.NodeID
}

// Heartbeat is this node's exchange with the meta group's leader.
type Heartbeat interface {
	// Refresh makes the State at least as new as the leader's was at the call.
	Refresh(ctx context.Context) error
	// Silent reports, at once, whether a node is unreachable.
	Silent(id cluster.NodeID) bool
}

// Config configures a Querier.
type Config struct {
	Shards    outbound.ShardQuerier // of the whole cluster
	Peers     outbound.Peers
	State     State
	Heartbeat Heartbeat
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
	view     *archive.View // nil until it is needed
}

// run calls try until no shard has dropped more than its boundary says.
func run[T any](ctx context.Context, q *Querier, read consistency.Read, try func(*attempt) (T, error)) (T, error) {
	for n := 1; ; n++ {
		result, err := try(&attempt{Config: q.config, read: read, boundary: q.config.State.ArchiveBoundary()})
		if !errors.Is(err, consistency.ErrBoundaryMoved) {
			return result, err
		}
		if n < attemptsMax {
			err = q.config.Heartbeat.Refresh(ctx)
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

// wholeView returns the archive, as fresh as the read requires. It may have days after the attempt's boundary, which
// are read from the shards.
func (a *attempt) wholeView(ctx context.Context) (archive.View, error) {
	if a.view != nil {
		return *a.view, nil
	}
	if a.read.Requirement != consistency.Of(consistency.None) {
		if err := a.Heartbeat.Refresh(ctx); err != nil {
			return archive.View{}, stateError(ctx, err)
		}
	}
	a.view = new(a.State.ArchiveView())
	return *a.view, nil
}

// selection is the part of the archive that a read needs.
type selection struct {
	from, to metric.Timestamp // both included
	metrics  []metric.Metric  // nil: all
}

// archived returns the selected days before the attempt's boundary.
func (a *attempt) archived(ctx context.Context, s selection) (archive.View, error) {
	s.to = min(s.to, a.boundary.Dropped-1)
	if s.from > s.to {
		return archive.View{}, nil
	}
	view, err := a.wholeView(ctx)
	return s.of(view), err
}

// of returns the selected days of a view, with the tombstones that matter for them.
func (s selection) of(whole archive.View) archive.View {
	view := archive.View{URL: whole.URL, Hidden: archive.Hidden{Cutoffs: whole.Hidden.Cutoffs}}
	first, last := archive.DayOf(s.from), archive.DayOf(s.to)
	for _, v := range whole.Versions {
		if v.Day >= first && v.Day <= last {
			view.Versions = append(view.Versions, v)
		}
	}
	for _, t := range whole.Hidden.Tombstones {
		overlaps := archive.DayOf(t.Range.To()) >= first && archive.DayOf(t.Range.From()) <= last
		if overlaps && (s.metrics == nil || slices.Contains(s.metrics, t.Metric)) {
			view.Hidden.Tombstones = append(view.Hidden.Tombstones, t)
		}
	}
	return view
}
