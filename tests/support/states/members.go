package states

import (
	"sync"

	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// Members are outbound.Peers that record which nodes were called.
type Members struct {
	// Any serves the calls to all nodes that are not in Nodes.
	Any    outbound.Node
	Nodes  map[cluster.NodeID]outbound.Node
	mu     sync.Mutex
	called []cluster.NodeID
}

// At implements outbound.Peers.
func (m *Members) At(id cluster.NodeID) outbound.Node {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.called = append(m.called, id)
	if n, ok := m.Nodes[id]; ok {
		return n
	}
	return m.Any
}

// Called returns the nodes in the order in which they were called.
func (m *Members) Called() []cluster.NodeID {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.called
}
