package cluster

import (
	"slices"
	"strings"

	"github.com/raftmetrics/raftmetrics/domain/shard"
)

// Shortage is the part of a cluster that accepts no writes for lack of disk space. The zero value is none.
type Shortage struct {
	Shards []shard.ID // of which fewer than a quorum of the replicas have space, ascending
	Nodes  []NodeID   // the full nodes that hold these shards, by name
}

// Shortage returns the shards that cannot be written while these nodes have full disks.
func (s *State) Shortage(full []NodeID) (shortage Shortage) {
	if len(full) == 0 {
		return shortage
	}
	for i, p := range s.shards {
		var nodes []NodeID
		for _, r := range p.Replicas {
			if slices.Contains(full, r.Node) {
				nodes = append(nodes, r.Node)
			}
		}
		if withSpace := len(p.Replicas) - len(nodes); withSpace <= len(p.Replicas)/2 {
			shortage.Shards = append(shortage.Shards, shard.ID(i))
			shortage.Nodes = append(shortage.Nodes, nodes...)
		}
	}
	slices.SortFunc(shortage.Nodes, func(a, b NodeID) int { return strings.Compare(a.text, b.text) })
	shortage.Nodes = slices.Compact(shortage.Nodes)
	return shortage
}

// Exists reports whether any shard lacks space.
func (s Shortage) Exists() bool { return len(s.Shards) > 0 }

// String returns a phrase such as "the disk is full on a, b".
func (s Shortage) String() string {
	names := make([]string, len(s.Nodes))
	for i, id := range s.Nodes {
		names[i] = id.text
	}
	return "the disk is full on " + strings.Join(names, ", ")
}
