package multiraft

import (
	"context"

	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

var _ outbound.MetaGroup = (*Node)(nil)

// ProposeMeta implements outbound.MetaGroup, with the errors of Propose.
func (n *Node) ProposeMeta(ctx context.Context, command []byte) ([]byte, error) {
	return n.propose(ctx, MetaGroup, command)
}

// LeadsMeta implements outbound.MetaGroup.
func (n *Node) LeadsMeta() bool {
	g := n.group(MetaGroup)
	return g != nil && g.status().Settled
}

// MetaLeader returns the leader of the meta group, or 0 if this node has no voter that knows one. A learner holds on to
// its last leader.
func (n *Node) MetaLeader() cluster.ReplicaID {
	g := n.group(MetaGroup)
	if g == nil {
		return 0
	}
	if status := g.status(); status.Voter {
		return cluster.ReplicaID(status.Leader)
	}
	return 0
}

// DurableMeta implements outbound.MetaGroup.
func (n *Node) DurableMeta(index uint64) { n.durable(MetaGroup, index) }
