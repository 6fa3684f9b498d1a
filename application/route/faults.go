package route

import (
	"fmt"
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/shard"
)

// storageFaults holds the errors of the replicas that could not serve one read because of a file.
type storageFaults map[replicaOn]error

type replicaOn struct {
	node  cluster.NodeID
	shard shard.ID
}

// add records the error of a node's read of shards, if a file has caused it. It returns the shards that the node cannot
// serve: only that of the file, since the node may have the last intact replica of another one.
func (f storageFaults) add(node cluster.NodeID, shards []shard.ID, err error) (failed []shard.ID) {
	cause := fault.From(err)
	if cause.Code() != "shard_corrupt" && cause.Code() != "shard_unreadable" {
		return shards
	}
	for _, id := range shards {
		// The type of a number changes between nodes.
		names := func(d fault.Detail) bool { return d.Name == "shard" && fmt.Sprint(d.Value) == id.String() }
		if slices.ContainsFunc(cause.Details(), names) {
			f[replicaOn{node, id}] = err
			return []shard.ID{id}
		}
	}
	return shards
}

// onAllReplicas returns the error of a lost shard that every holder failed to read from its file, or nil. Waiting for
// an election does not help such a read.
func (f storageFaults) onAllReplicas(lost []shard.ID, tried map[shard.ID][]cluster.NodeID) error {
	for _, id := range lost {
		otherCause := func(node cluster.NodeID) bool { return f[replicaOn{node, id}] == nil }
		if nodes := tried[id]; len(nodes) > 0 && !slices.ContainsFunc(nodes, otherCause) {
			return f[replicaOn{nodes[0], id}]
		}
	}
	return nil
}
