package route

import (
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

var _ outbound.Peers = Peers{}

// Peers resolves a node ID to this node or a remote one. It is the only place that distinguishes the two.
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
