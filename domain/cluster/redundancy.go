package cluster

import (
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/shard"
)

// UnderReplicated returns the shards with fewer live replicas than wanted, ascending. Wanted is the replication factor,
// or the number of nodes that are not draining if that is lower.
func (s *State) UnderReplicated(unreachable func(NodeID) bool) []shard.ID {
	wanted := 0
	for _, n := range s.nodes {
		if !n.draining {
			wanted++
		}
	}
	wanted = min(wanted, s.blueprint.ReplicationFactor)
	return s.shardsWith(func(p Placement) bool { return p.live(unreachable) < wanted })
}

// Repairable reports whether each under-replicated shard has a quorum, and is getting a new replica or has a reachable
// node that could take one.
func (s *State) Repairable(unreachable func(NodeID) bool) bool {
	moving := s.Moving(unreachable)
	for _, id := range s.UnderReplicated(unreachable) {
		_, found := s.bestTarget(id, Liveness{Lost: unreachable, Unreachable: unreachable}, nil)
		if !found && !slices.Contains(moving, id) {
			return false
		}
	}
	return len(s.WithoutQuorum(unreachable)) == 0
}

// WithoutQuorum returns the shards with too few live replicas to elect a leader, ascending.
func (s *State) WithoutQuorum(unreachable func(NodeID) bool) []shard.ID {
	return s.shardsWith(func(p Placement) bool {
		return alive(p.Replicas, unreachable)+alive(p.Departing, unreachable) <= len(p.Replicas)/2
	})
}

// Moving returns the shards whose placement is changing, ascending. It omits those that wait for an unreachable node,
// either for a new replica or for a quorum.
func (s *State) Moving(unreachable func(NodeID) bool) []shard.ID {
	return s.shardsWith(func(p Placement) bool {
		if p.Settled {
			return false
		}
		added := p.Replicas[max(0, len(p.Replicas)-p.catchingUp()):]
		voters := len(p.Replicas) + len(p.Departing) - p.catchingUp()
		return alive(added, unreachable) == len(added) && p.live(unreachable) > voters/2
	})
}

func (s *State) shardsWith(property func(Placement) bool) []shard.ID {
	var ids []shard.ID
	for i, p := range s.shards {
		if property(p) {
			ids = append(ids, shard.ID(i))
		}
	}
	return ids
}

// live counts the replicas on reachable nodes that have the shard's data.
func (p Placement) live(unreachable func(NodeID) bool) int {
	return alive(p.Replicas, unreachable) + alive(p.Departing, unreachable) - p.catchingUp()
}

// catchingUp returns how many replicas may not have their data yet: one for each change that has not settled.
func (p Placement) catchingUp() int {
	if p.Settled {
		return 0
	}
	return max(1, len(p.Departing))
}

func alive(replicas []Replica, unreachable func(NodeID) bool) int {
	count := 0
	for _, r := range replicas {
		if !unreachable(r.Node) {
			count++
		}
	}
	return count
}
