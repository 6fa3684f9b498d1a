package states

import (
	"sync"

	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// Members are outbound.Peers that remember which of them were asked.
type Members struct {
	// Any answers for all nodes that are not in Nodes.
	Any   outbound.Node
	Nodes map[cluster.NodeID]outbound.Node
	mu    sync.Mutex
	asked []cluster.NodeID
}

// At implements outbound.Peers.
func (m *Members) At(id cluster.NodeID) outbound.Node {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.asked = append(m.asked, id)
	if n, ok := m.Nodes[id]; ok {
		return n
	}
	return m.Any
}

// Asked returns the nodes in the order in which they were asked.
func (m *Members) Asked() []cluster.NodeID {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.asked
}
