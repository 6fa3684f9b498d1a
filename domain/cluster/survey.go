package cluster

import (
	"slices"
	"time"
)

// sparingReplicasMin is the size from which a Raft group keeps its quorum without one replica.
const sparingReplicasMin = 3

// Survey is what the nodes and replicas of a cluster report at one moment. Whatever a node does not report
// stays zero.
type Survey struct {
	Nodes  map[NodeID]NodeCondition
	Meta   GroupCondition
	Shards []GroupCondition // by shard.ID
}

// NodeCondition is a node in a Survey.
type NodeCondition struct {
	Unreachable bool
	Reported    bool
	ReportAge   time.Duration // if Reported
	CutFrom     []NodeID      // the live nodes that it does not reach

	DiskFailed    bool
	Hung          bool
	DiskFreeBytes *int64 // nil if unknown
	FlushFails    bool
	Corrupt       bool // one of its replicas is
}

// GroupCondition is a Raft group in a Survey.
type GroupCondition struct {
	Leader   NodeID // zero if unknown
	Replicas []ReplicaCondition
}

// ReplicaCondition is a replica in a Survey. Those of the meta group have only their Node.
type ReplicaCondition struct {
	Node                  NodeID
	Learner, Departing    bool
	Reported              bool
	Term, Commit, Applied uint64 // if Reported
}

// GroupCount is a number of Raft groups.
type GroupCount struct {
	Shards int
	Meta   bool
}

// PausedBy counts the groups that have too few replicas ever to do without a node.
func (s *Survey) PausedBy(node NodeID) (paused GroupCount) {
	paused.Meta = !s.metaCanSpare() && hasReplicaOn(s.Meta.Replicas, node)
	if s.shardsCanSpare() {
		return paused
	}
	for _, g := range s.Shards {
		if hasReplicaOn(g.Replicas, node) {
			paused.Shards++
		}
	}
	return paused
}

// shardsCanSpare reports whether shards have a spare replica, or are getting one like the others.
func (s *Survey) shardsCanSpare() bool {
	return slices.ContainsFunc(s.Shards, func(g GroupCondition) bool { return g.placed() >= sparingReplicasMin })
}

func (s *Survey) metaCanSpare() bool { return len(s.Meta.Replicas) >= sparingReplicasMin }

// placed returns the number of replicas that the group has once its move is over.
func (g GroupCondition) placed() (count int) {
	for _, r := range g.Replicas {
		if !r.Departing {
			count++
		}
	}
	return count
}

func hasReplicaOn(replicas []ReplicaCondition, node NodeID) bool {
	return slices.ContainsFunc(replicas, func(r ReplicaCondition) bool { return r.Node == node })
}
