package cluster

import (
	"cmp"
	"slices"
	"strconv"

	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/shard"
)

// Limits and defaults of a cluster.
const (
	// ReplicationFactorMax bounds the replication factor.
	ReplicationFactorMax = 7
	// MetaMembersMax is how many members the meta group has where there are that many nodes.
	MetaMembersMax = 3
	// NodesMax bounds the members of a cluster.
	NodesMax = 1024
)

// ReplicaID identifies a replica. The meta group assigns the ids and never reuses one, so a replica that lost its disk
// cannot vote again under its old id.
type ReplicaID uint64

// Replica is a member of a Raft group on one node.
type Replica struct {
	ID   ReplicaID `json:"id"`
	Node NodeID    `json:"node"`
}

// Placement lists the replicas that a Raft group should have. The group's leader changes the Raft configuration step by
// step (NextStep) and then reports the placement as settled. Until then the departing replicas may still vote, so they
// must stay reachable and keep their data.
type Placement struct {
	Epoch     uint64    `json:"epoch"`               // grows with each change of Replicas
	Settled   bool      `json:"settled"`             // the Raft configuration is known to hold exactly Replicas
	Replicas  []Replica `json:"replicas"`            // wanted, ascending by ID
	Departing []Replica `json:"departing,omitempty"` // no longer wanted, but perhaps still in the Raft configuration
}

// On returns the replica on node, if there is one.
func (p Placement) On(node NodeID) (Replica, bool) {
	for _, r := range p.Replicas {
		if r.Node == node {
			return r, true
		}
	}
	return Replica{}, false
}

// RaftGroup names a Raft group: the meta group or a shard's.
type RaftGroup struct {
	Meta  bool     `json:"meta,omitempty"`
	Shard shard.ID `json:"shard"` // 0 if Meta
}

// MetaGroup is the group that holds the State itself.
func MetaGroup() RaftGroup { return RaftGroup{Meta: true} }

// ShardGroup is the group of a shard.
func ShardGroup(id shard.ID) RaftGroup { return RaftGroup{Shard: id} }

// String returns "meta" or "shard N".
func (g RaftGroup) String() string {
	if g.Meta {
		return "meta"
	}
	return "shard " + g.Shard.String()
}

// Blueprint holds the parameters chosen when a cluster is founded. It never changes.
type Blueprint struct {
	ClusterID         string // 128 random bits in hexadecimal
	Shards            shard.Map
	ReplicationFactor int
	// RestoredAt is the first start of a cluster that was made from a backup or by a recovery, and 0 for others.
	// Releases up to cb5d82e3 drop it.
	RestoredAt metric.Timestamp
}

// NotStarted is Blueprint.RestoredAt between a restore and the first start.
const NotStarted metric.Timestamp = -1

// SetRestoredAt sets Blueprint.RestoredAt of a founding state that has not been replicated yet.
func (s *State) SetRestoredAt(at metric.Timestamp) { s.blueprint.RestoredAt = at }

// State is the content of the meta group. Build it with NewState or Restore. A method that returns an error has changed
// nothing.
type State struct {
	blueprint   Blueprint
	epoch       uint64 // incremented by every change
	nextReplica ReplicaID
	nodes       []Node // ascending by id
	meta        Placement
	shards      []Placement // index: shard.ID
	retention   metric.RetentionPolicy
	counted     map[NodeID]ReplicaID // see CountedBelow; replaced, never changed
	level       FormatLevel          // 0 on clusters that predate format levels
	keys        SharedKeys
	objects     []ConfigObject // ascending by kind and name
	archive     archive.State
}

// NewState returns the state of a new cluster of a format level, with its first placements. The nodes must have
// different ids.
func NewState(b Blueprint, nodes []Node, level FormatLevel) (*State, error) {
	if b.ReplicationFactor < 1 || b.ReplicationFactor > ReplicationFactorMax {
		return nil, fault.Field("replication factor", "is "+strconv.Itoa(b.ReplicationFactor),
			"1 to "+strconv.Itoa(ReplicationFactorMax))
	}
	if b.ClusterID == "" || b.Shards.Count() == 0 {
		return nil, fault.New(fault.Invalid, "invalid_blueprint", "a cluster needs an id and a shard map")
	}
	if len(nodes) == 0 || len(nodes) > NodesMax {
		return nil, fault.Newf(fault.Invalid, "invalid_cluster", "a cluster has 1 to %d nodes, not %d",
			NodesMax, len(nodes))
	}
	s := &State{
		blueprint: b, epoch: 1, nextReplica: 1, nodes: slices.Clone(nodes), shards: make([]Placement, b.Shards.Count()),
	}
	slices.SortFunc(s.nodes, func(x, y Node) int { return cmp.Compare(x.id.text, y.id.text) })
	for i := 1; i < len(s.nodes); i++ {
		if s.nodes[i].id == s.nodes[i-1].id {
			return nil, errDuplicateNode(s.nodes[i].id)
		}
	}
	if err := s.SetFormatLevel(level); err != nil {
		return nil, err
	}
	everyoneAlive := func(NodeID) bool { return true }
	s.meta = s.place(s.wantedMeta(everyoneAlive))
	for i := range s.shards {
		s.shards[i] = s.place(s.firstNodes(shard.ID(i)))
	}
	return s, nil
}

// Locate returns the node of a replica, wanted or departing.
func (p Placement) Locate(id ReplicaID) (NodeID, bool) {
	for _, replicas := range [][]Replica{p.Replicas, p.Departing} {
		for _, r := range replicas {
			if r.ID == id {
				return r.Node, true
			}
		}
	}
	return NodeID{}, false
}

// place returns a new placement on nodes.
func (s *State) place(nodes []NodeID) Placement {
	p := Placement{Epoch: 1, Settled: true}
	for _, n := range nodes {
		p.Replicas = append(p.Replicas, Replica{ID: s.nextReplica, Node: n})
		s.nextReplica++
	}
	return p
}

// Blueprint returns the parameters chosen when the cluster was founded.
func (s *State) Blueprint() Blueprint { return s.blueprint }

// Epoch returns a number that grows with every change.
func (s *State) Epoch() uint64 { return s.epoch }

// Retention returns how long samples are kept; callers must not change its rules.
func (s *State) Retention() metric.RetentionPolicy { return s.retention }

// Nodes returns the members, ascending by id; callers must not change it.
func (s *State) Nodes() []Node { return s.nodes }

// Node returns the member named id.
func (s *State) Node(id NodeID) (Node, bool) {
	i, ok := s.find(id)
	if !ok {
		return Node{}, false
	}
	return s.nodes[i], true
}

// Meta returns the placement of the meta group.
func (s *State) Meta() Placement { return s.meta }

// Shard returns the placement of a shard below Blueprint().Shards.Count().
func (s *State) Shard(id shard.ID) Placement { return s.shards[id] }

// Placement returns the placement of a Raft group; the zero Placement for a shard that the cluster does not have.
func (s *State) Placement(group RaftGroup) Placement {
	if group.Meta {
		return s.meta
	}
	if int(group.Shard) >= len(s.shards) {
		return Placement{}
	}
	return s.shards[group.Shard]
}

// MetaNodes returns the nodes that may hold a replica of the meta group, each once.
func (s *State) MetaNodes() []NodeID {
	var nodes []NodeID
	for _, replica := range slices.Concat(s.meta.Replicas, s.meta.Departing) {
		if !slices.Contains(nodes, replica.Node) {
			nodes = append(nodes, replica.Node)
		}
	}
	return nodes
}

// Unsettled counts the shards whose placement is changing.
func (s *State) Unsettled() int {
	count := 0
	for _, p := range s.shards {
		if !p.Settled {
			count++
		}
	}
	return count
}

// ShardsOn returns the shards whose placement has a replica on node, ascending.
func (s *State) ShardsOn(node NodeID) []shard.ID {
	var ids []shard.ID
	for i, p := range s.shards {
		if _, ok := p.On(node); ok {
			ids = append(ids, shard.ID(i))
		}
	}
	return ids
}

func (s *State) find(id NodeID) (int, bool) {
	return slices.BinarySearchFunc(s.nodes, id, func(n Node, id NodeID) int { return cmp.Compare(n.id.text, id.text) })
}

func errDuplicateNode(id NodeID) error {
	return fault.Newf(fault.Conflict, "node_exists",
		"node id %s belongs to another node of the cluster; give each node its own", id)
}

// Clone returns a copy that shares nothing that either may change.
func (s *State) Clone() *State {
	c := *s
	c.nodes = slices.Clone(s.nodes)
	c.shards = slices.Clone(s.shards) // placements' replica slices are replaced, never changed
	return &c
}
