package cluster

import (
	"cmp"
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/shard"
)

// PreferredLeader returns the replica that should lead a shard: one on a live worker if there is one, chosen by the
// shard's number to spread the load. It returns false if no replica is alive.
func (s *State) PreferredLeader(id shard.ID, alive func(NodeID) bool) (Replica, bool) {
	var candidates []Replica
	workers := false
	for _, r := range s.shards[id].Replicas {
		n, ok := s.Node(r.Node)
		if !ok || !alive(r.Node) || n.draining {
			continue
		}
		isWorker := n.role != Control
		if isWorker && !workers {
			candidates, workers = nil, true
		}
		if isWorker == workers {
			candidates = append(candidates, r)
		}
	}
	if len(candidates) == 0 {
		return Replica{}, false
	}
	slices.SortFunc(candidates, func(a, b Replica) int { return cmp.Compare(a.Node.text, b.Node.text) })
	return candidates[int(id)%len(candidates)], true
}

// PreferredMetaLeader returns the replica that should lead the meta group: one on a live control node, because control
// nodes know the hosts to recruit. It returns false if there is none.
func (s *State) PreferredMetaLeader(alive func(NodeID) bool) (Replica, bool) {
	for _, r := range s.meta.Replicas {
		if n, ok := s.Node(r.Node); ok && n.role != Worker && alive(r.Node) && !n.draining {
			return r, true
		}
	}
	return Replica{}, false
}
