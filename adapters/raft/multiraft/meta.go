package multiraft

import (
	"context"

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

// DurableMeta implements outbound.MetaGroup.
func (n *Node) DurableMeta(index uint64) { n.durable(MetaGroup, index) }
