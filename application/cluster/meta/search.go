package meta

import (
	"errors"
	"slices"
	"sync"

	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// Replica is this node's replica of the meta group.
type Replica interface {
	// MetaLeader returns, without blocking, the leader that the replica follows or is. It returns 0 if the replica
	// knows none, or if this node has no voting replica.
	MetaLeader() cluster.ReplicaID
}

// Search finds the meta group's leader for heartbeats and requests, which all learn from each other's calls. It is safe
// for concurrent use.
type Search struct {
	replica Replica
	mu      struct {
		sync.Mutex
		accepted  cluster.NodeID // the last node that acted as the leader
		unreached cluster.NodeID // the last node that did not respond
	}
}

// NewSearch returns a search that has not called any node yet.
func NewSearch(replica Replica) *Search { return &Search{replica: replica} }

// Round calls the members of the meta group in turn, beginning with the known leader, and then the extra nodes. It ends
// at the first call that succeeds or whose error isFinal, and returns that node. Otherwise it returns the zero node and
// all errors.
func (s *Search) Round(
	state *cluster.State, call func(cluster.NodeID) error, isFinal func(error) bool, extra ...cluster.NodeID,
) (cluster.NodeID, error) {
	var errs []error
	for _, node := range s.candidates(state, extra) {
		err := call(node)
		s.record(node, err)
		if err == nil || isFinal(err) {
			return node, err
		}
		errs = append(errs, err)
	}
	return cluster.NodeID{}, errors.Join(errs...)
}

// candidates returns the nodes to call. One that did not respond comes after the other members, because a call to it
// may take seconds.
func (s *Search) candidates(state *cluster.State, extra []cluster.NodeID) []cluster.NodeID {
	s.mu.Lock()
	leader, unreached := s.mu.accepted, s.mu.unreached
	s.mu.Unlock()
	if followed, known := state.Meta().Locate(s.replica.MetaLeader()); known {
		leader = followed
	}
	var nodes []cluster.NodeID
	add := func(node cluster.NodeID) {
		if _, isMember := state.Node(node); isMember && !slices.Contains(nodes, node) {
			nodes = append(nodes, node)
		}
	}
	add(leader)
	members := state.MetaNodes()
	for _, node := range members {
		if node != unreached {
			add(node)
		}
	}
	for _, node := range append(members, extra...) {
		add(node)
	}
	return nodes
}

// record remembers the outcome of a call.
func (s *Search) record(node cluster.NodeID, err error) {
	kind := fault.KindOf(err)
	if err != nil && kind != fault.Unavailable && kind != fault.Timeout {
		return // The request itself was rejected or canceled.
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.mu.accepted == node {
		s.mu.accepted = cluster.NodeID{}
	}
	if s.mu.unreached == node {
		s.mu.unreached = cluster.NodeID{}
	}
	switch {
	case err == nil:
		s.mu.accepted = node
	case kind == fault.Timeout, errors.Is(err, outbound.ErrUnreachable):
		s.mu.unreached = node
	}
}
