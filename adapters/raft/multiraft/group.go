// Package multiraft replicates shards, and the state of the cluster, with one Raft group for each.
//
// A Node runs all replicas of a process. Build it by New from a Config, and call Run. Propose replicates a command and
// returns its outcome; Fence makes the reads that follow linearizable; Add and Remove change the replicas here, and
// Change the members of a Raft group. The caller supplies the Log, the state machines (inbound.Applier), and, in a
// cluster, a Transport and a SnapshotStore.
//
// Below Node is Replica, the deterministic core of one replica: events go in by Step, effects come out. The simulation
// drives it directly. Start reading at Replica.Step and Node.stepGroups; DESIGN.md follows a write through both.
package multiraft

import (
	"strconv"

	"github.com/raftmetrics/raftmetrics/domain/shard"
)

// GroupID is the number of a Raft group in its cluster: 0 is the meta group, and s+1 the Raft group of shard s.
type GroupID uint64

// MetaGroup is the Raft group that replicates the cluster's state.
const MetaGroup GroupID = 0

// GroupOf returns the Raft group that replicates a shard.
func GroupOf(id shard.ID) GroupID { return GroupID(id) + 1 }

// Shard returns the shard that the Raft group replicates; false for the meta group.
func (g GroupID) Shard() (shard.ID, bool) {
	if g == MetaGroup {
		return 0, false
	}
	return shard.ID(g - 1), true
}

// String returns a human-readable name.
func (g GroupID) String() string {
	if id, ok := g.Shard(); ok {
		return "shard " + id.String()
	}
	if g == MetaGroup {
		return "meta group"
	}
	return "Raft group " + strconv.FormatUint(uint64(g), 10)
}
