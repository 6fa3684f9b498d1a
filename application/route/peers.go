package route

import (
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

var _ outbound.Peers = Peers{}

// Peers finds this node, and all others. It is the one place that asks which of them it is.
type Peers struct {
	Self   cluster.NodeID
	Own    outbound.Node // this one
	Others outbound.Peers
}

// At implements outbound.Peers.
func (p Peers) At(node cluster.NodeID) outbound.Node {
	if node == p.Self {
		return p.Own
	}
	return p.Others.At(node)
}
