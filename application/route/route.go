// Package route sends writes and reads to the nodes that can serve them, which makes every node of a cluster a gateway
// to all shards.
//
// Proposer sends a command to the leader of its shard. Querier splits a read over the nodes that hold its shards and
// merges their results. Both use one Map of where the shards are.
package route

import (
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// avoidFor is how long a node that did not respond is only used as a last resort.
const avoidFor = 2 * time.Second

// Disks shows which nodes have a failed or slow disk.
type Disks interface {
	// IsImpaired reports, without blocking, whether the node's disk has stalled or is much slower than the others,
	// or whether it hangs, or its memory is full of samples that it cannot flush. Its replicas may then be far behind.
	IsImpaired(node cluster.NodeID) bool
}

// Map tracks where shards are, from the cluster state, the leaders that the local replicas follow, and earlier
// responses. It is safe for concurrent use.
type Map struct {
	self     cluster.NodeID
	view     outbound.ClusterView
	replicas outbound.ReplicaStatus
	disks    Disks
	clock    outbound.Clock
	mu       struct {
		sync.Mutex
		leaders map[shard.ID]cluster.NodeID      // who took the last write
		avoid   map[cluster.NodeID]time.Duration // until when, by the monotonic clock
	}
}

// NewMap returns the map of the node self.
func NewMap(
	self cluster.NodeID, view outbound.ClusterView, replicas outbound.ReplicaStatus, disks Disks, clock outbound.Clock,
) *Map {
	m := &Map{self: self, view: view, replicas: replicas, disks: disks, clock: clock}
	m.mu.leaders = map[shard.ID]cluster.NodeID{}
	m.mu.avoid = map[cluster.NodeID]time.Duration{}
	return m
}

// holders returns the nodes that may hold a replica of the shard: those in the placement first, recently unreachable
// ones and those with a failed disk last.
func (m *Map) holders(id shard.ID) []cluster.NodeID {
	state := m.view.State()
	if state == nil || int(id) >= state.Blueprint().Shards.Count() {
		return nil
	}
	p := state.Shard(id)
	var nodes []cluster.NodeID
	for _, r := range slices.Concat(p.Replicas, p.Departing) {
		if !slices.Contains(nodes, r.Node) {
			nodes = append(nodes, r.Node)
		}
	}
	slices.SortStableFunc(nodes, func(a, b cluster.NodeID) int { return m.penalty(a) - m.penalty(b) })
	return nodes
}

func (m *Map) penalty(node cluster.NodeID) int {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.mu.avoid[node] > m.clock.Monotonic() || m.disks.IsImpaired(node) {
		return 1
	}
	return 0
}

// failed records that a node did not respond.
func (m *Map) failed(node cluster.NodeID) {
	if node == m.self {
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.mu.avoid[node] = m.clock.Monotonic() + avoidFor
}

// unreachable records that the link to a node is down, so that it probably leads no more.
func (m *Map) unreachable(node cluster.NodeID) {
	m.failed(node)
	m.mu.Lock()
	defer m.mu.Unlock()
	maps.DeleteFunc(m.mu.leaders, func(_ shard.ID, leader cluster.NodeID) bool { return leader == node })
}

// responded records that a node responded.
func (m *Map) responded(node cluster.NodeID) {
	m.mu.Lock()
	defer m.mu.Unlock()
	delete(m.mu.avoid, node)
}

// writers returns the nodes that may lead the shard, the likeliest first: the leader that this node's replica follows,
// else the node that accepted the last write, then the other holders.
func (m *Map) writers(id shard.ID) candidates {
	c := candidates{shard: id, nodes: m.holders(id), followed: m.followed(id)}
	leader := c.followed
	if leader.IsZero() {
		leader = m.lastWriter(id)
	}
	if i := slices.Index(c.nodes, leader); i > 0 {
		c.nodes = slices.Insert(slices.Delete(c.nodes, i, i+1), 0, leader)
	}
	return c
}

// followed returns the leader that this node's replica of the shard knows, or the zero ID.
func (m *Map) followed(id shard.ID) cluster.NodeID {
	status, here := m.replicas.Shard(id)
	if here && status.Leader {
		return m.self
	}
	if here && status.LeaderReplica != 0 {
		if node, ok := m.view.State().Shard(id).Locate(cluster.ReplicaID(status.LeaderReplica)); ok {
			return node
		}
	}
	return cluster.NodeID{}
}

func (m *Map) lastWriter(id shard.ID) cluster.NodeID {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.mu.leaders[id]
}

// leads records the node that accepted a write.
func (m *Map) leads(id shard.ID, node cluster.NodeID) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.mu.leaders[id] = node
}
