package cluster

import (
	"slices"
	"strings"

	"github.com/raftmetrics/raftmetrics/domain/shard"
)

// Shortage is the part of a cluster that accepts no writes for lack of space. The zero value is none.
type Shortage struct {
	Shards []shard.ID // of which fewer than a quorum of the replicas have space, ascending
	Nodes  []NodeID   // the full nodes that hold these shards, by name
}

// Shortage returns the shards that cannot be written while these nodes have no space, on disk or in memory.
func (s *State) Shortage(full []NodeID) (shortage Shortage) {
	if len(full) == 0 {
		return shortage
	}
	for i, p := range s.shards {
		nodes := blockingNodes(p.Replicas, full)
		if len(nodes) == 0 && len(p.Departing) > 0 { // these vote until their successors have caught up
			nodes = blockingNodes(slices.Concat(p.Replicas, p.Departing), full)
		}
		if len(nodes) > 0 {
			shortage.Shards = append(shortage.Shards, shard.ID(i))
			shortage.Nodes = append(shortage.Nodes, nodes...)
		}
	}
	slices.SortFunc(shortage.Nodes, func(a, b NodeID) int { return strings.Compare(a.text, b.text) })
	shortage.Nodes = slices.Compact(shortage.Nodes)
	return shortage
}

// blockingNodes returns the full nodes of the replicas if the others are no quorum.
func blockingNodes(replicas []Replica, full []NodeID) (nodes []NodeID) {
	for _, r := range replicas {
		if slices.Contains(full, r.Node) {
			nodes = append(nodes, r.Node)
		}
	}
	if withSpace := len(replicas) - len(nodes); withSpace > len(replicas)/2 {
		return nil
	}
	return nodes
}

// Exists reports whether any shard lacks space.
func (s Shortage) Exists() bool { return len(s.Shards) > 0 }

// String returns a phrase such as "the disk is full on a, b".
func (s Shortage) String() string { return "the disk is full on " + s.NodeNames() }

// NodeNames returns a list such as "a, b".
func (s Shortage) NodeNames() string {
	names := make([]string, len(s.Nodes))
	for i, id := range s.Nodes {
		names[i] = id.text
	}
	return strings.Join(names, ", ")
}
