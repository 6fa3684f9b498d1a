// Package admin serves operators' requests about the cluster, on any of its nodes. Its types are Service, and
// Documents, which stores the config objects of other use cases in the cluster state.
//
// A read or change usually needs the meta group's leader: Service finds it on this node or another (atLeader), and
// either proposes a command there or reads the reports that the leader has received. A change returns when this node's
// own view of the cluster state shows it, so a client reads its own changes from the same node.
//
// GET /cluster is Overview: the cluster state of this node, with the leader's reports of every node, or without a
// leader with the nodes that this one can reach. To show another value of a node there, follow
// application/cluster/DESIGN.md, "The path of a reported value".
package admin

import (
	"context"
	"errors"
	"time"

	"github.com/raftmetrics/raftmetrics/application/cluster/join"
	"github.com/raftmetrics/raftmetrics/application/cluster/lead"
	"github.com/raftmetrics/raftmetrics/application/cluster/meta"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/ownership"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

const (
	// reportsMax bounds the search for the leader's reports.
	reportsMax = 2 * time.Second
	// searchRetryWait is the pause before the members of the meta group are called again.
	searchRetryWait = 200 * time.Millisecond
	// viewWaitMax bounds the wait for a change to appear in this node's view.
	viewWaitMax = 5 * time.Second
)

var errNoLeader = fault.New(fault.Unavailable, "no_leader",
	"the cluster's meta group has no leader now: a majority of its members is missing; try again")

// Config is what a Service needs.
type Config struct {
	Self      cluster.NodeID
	View      *meta.View
	Peers     outbound.Peers
	Search    *meta.Search
	Replicas  outbound.ReplicaStatus
	Recruiter *join.Recruiter
	Prober    outbound.MemberProber
	Locator   outbound.Locator
	// RepairAfter is the time after which the cluster replaces the replicas of an unreachable node.
	RepairAfter time.Duration
	Timer       outbound.Timer
	Entropy     outbound.Entropy
	// SecretOfNodes reports that the nodes trust each other by a secret that no client has and nobody can guess.
	SecretOfNodes bool
	Observer      outbound.Observer
	Health        NodeHealth
	Membership    Membership
}

// Membership knows whether this node is still a member. Its view does not, since a removed node receives no changes.
type Membership interface {
	// IsRemoved reports, without blocking, whether the cluster has removed this node.
	IsRemoved() bool
}

// NodeHealth knows the health of all nodes.
type NodeHealth interface {
	// View returns their newest reports, without blocking.
	View() *ownership.View
}

// Service serves operators' requests. It is safe for concurrent use.
type Service struct{ Config }

// New returns a service.
func New(c Config) *Service { return &Service{c} }

// state returns the newest known cluster state.
func (s *Service) state() (*cluster.State, error) {
	if state := s.View.State(); state != nil {
		return state, nil
	}
	return nil, meta.ErrNotAdopted
}

// errInDoubt is for changes whose outcome was not seen. All of them may be repeated.
var errInDoubt = fault.New(fault.Unavailable, "outcome_unknown",
	"the cluster may have made the change or not; send the same request again, it does no harm if the change was made")

// propose replicates a change of the cluster state. It returns an error if the change was rejected.
func (s *Service) propose(ctx context.Context, c meta.Command) error {
	_, err := s.proposeFor(ctx, c)
	return err
}

// proposeFor is propose, and returns the epoch of the state after the change.
func (s *Service) proposeFor(ctx context.Context, c meta.Command) (epoch uint64, err error) {
	epoch, err = s.send(ctx, c, endsChange)
	if errors.Is(err, outbound.ErrAmbiguous) {
		return 0, errInDoubt.WithCause(err)
	}
	return epoch, err
}

// currentEpoch returns the epoch of the leader's state, by a command that changes nothing. So it can be repeated
// whatever became of it.
func (s *Service) currentEpoch(ctx context.Context) (uint64, error) {
	state, err := s.state()
	if err != nil {
		return 0, err
	}
	epoch, err := s.send(ctx, meta.Command{FormatLevel: state.FormatLevel()}, isRejection)
	if err != nil && fault.From(err).Code() == "level_passed" { // Another node has just raised the level.
		return epoch, nil
	}
	return epoch, err
}

// send has the leader propose a command, and returns the epoch of the state after it.
func (s *Service) send(ctx context.Context, c meta.Command, isFinal func(error) bool) (epoch uint64, err error) {
	data, err := meta.EncodeCommand(c)
	if err != nil {
		return 0, err
	}
	ctx, cancel := context.WithTimeout(ctx, lead.ProposalMax)
	defer cancel()
	var outcome []byte
	_, err = s.atLeader(ctx, isFinal, func(node cluster.NodeID) (err error) {
		outcome, err = s.Peers.At(node).ProposeMeta(ctx, data)
		return err
	})
	if err != nil {
		return 0, err
	}
	return meta.DecodeOutcomeEpoch(outcome)
}

// reports returns the meta group's leader and the reports that it has received.
func (s *Service) reports(ctx context.Context) (leader cluster.NodeID, reports []outbound.HeardReport, err error) {
	ctx, cancel := context.WithTimeout(ctx, reportsMax)
	defer cancel()
	leader, err = s.atLeader(ctx, isRejection, func(node cluster.NodeID) (err error) {
		reports, err = s.Peers.At(node).Reports(ctx)
		return err
	})
	return leader, reports, err
}

// isRejection reports whether a call has failed for another reason than the lack of a leader or of time.
func isRejection(err error) bool {
	kind := fault.KindOf(err)
	return kind != fault.Unavailable && kind != fault.Timeout && kind != fault.Canceled
}

// endsChange reports whether a change must not be sent again after this error.
func endsChange(err error) bool {
	return errors.Is(err, outbound.ErrAmbiguous) || isRejection(err)
}

// atLeader calls the members of the meta group in turn until a call succeeds or its error isFinal, and returns that
// node. It searches again until ctx ends.
func (s *Service) atLeader(
	ctx context.Context, isFinal func(error) bool, call func(cluster.NodeID) error,
) (cluster.NodeID, error) {
	for {
		state, err := s.state()
		if err != nil {
			return cluster.NodeID{}, err
		}
		node, err := s.Search.Round(state, func(node cluster.NodeID) error {
			if ctx.Err() != nil {
				return outbound.ErrNotProposed // The search must not take this node for unreachable.
			}
			return call(node)
		}, isFinal)
		if !node.IsZero() {
			return node, err
		}
		select {
		case <-ctx.Done():
			return cluster.NodeID{}, outbound.WaitError(ctx, errNoLeader.WithCause(err))
		case <-s.Timer.After(searchRetryWait):
		}
	}
}

// awaitView waits until this node's view shows a change. It returns late if that takes longer than viewWaitMax.
func (s *Service) awaitView(ctx context.Context, shows func(*cluster.State) bool, late *fault.Error) error {
	return s.awaitViewFor(ctx, viewWaitMax, shows, late)
}

// awaitViewFor is awaitView with another limit.
func (s *Service) awaitViewFor(
	ctx context.Context, limit time.Duration, shows func(*cluster.State) bool, late *fault.Error,
) error {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	for {
		changed := s.View.Changed()
		if shows(s.View.State()) {
			return nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return outbound.WaitError(ctx, late)
		}
	}
}
