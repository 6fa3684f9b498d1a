package cluster

import (
	"cmp"
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/shard"
)

// LeaderPlan says which replicas should lead the shards of a state. Every node computes the same one.
type LeaderPlan struct {
	state    *State
	balanced []Replica // index: shard.ID; nil unless roles are equal
}

// PlanLeaders returns the plan for this state. It visits every shard, so keep it while the state is the same.
func (s *State) PlanLeaders() LeaderPlan {
	if !s.hasEqualRoles() {
		return LeaderPlan{state: s}
	}
	return LeaderPlan{state: s, balanced: s.balanceLeaders()}
}

// Preferred returns the replica that should lead a shard, or false if none is alive. With equal roles the leaders are
// balanced over all nodes. Otherwise it is a replica on a live worker if there is one, chosen by the shard's number to
// spread the load.
func (p LeaderPlan) Preferred(id shard.ID, alive func(NodeID) bool) (Replica, bool) {
	candidates := p.state.leaderCandidates(id, alive)
	if len(candidates) == 0 {
		return Replica{}, false
	}
	onControl := func(r Replica) bool {
		n, _ := p.state.Node(r.Node)
		return n.role == Control
	}
	if p.balanced == nil {
		if workers := slices.DeleteFunc(slices.Clone(candidates), onControl); len(workers) > 0 {
			candidates = workers
		}
	} else if slices.Contains(candidates, p.balanced[id]) {
		return p.balanced[id], true
	}
	return candidates[int(id)%len(candidates)], true
}

// leaderCandidates returns the replicas of a shard on nodes that are alive and not draining, ascending by node.
func (s *State) leaderCandidates(id shard.ID, alive func(NodeID) bool) []Replica {
	candidates := slices.DeleteFunc(slices.Clone(s.shards[id].Replicas), func(r Replica) bool {
		n, ok := s.Node(r.Node)
		return !ok || !alive(r.Node) || n.draining
	})
	slices.SortFunc(candidates, func(a, b Replica) int { return cmp.Compare(a.Node.text, b.Node.text) })
	return candidates
}

// balanceLeaders returns a leader for each shard, spread as evenly as the placements allow. It starts from the choice
// by the shard's number and improves it along augmenting paths, as in bipartite matching.
func (s *State) balanceLeaders() []Replica {
	b := leaderBalance{leaders: make([]Replica, len(s.shards)), led: map[NodeID][]shard.ID{}}
	for i := range s.shards {
		candidates := s.leaderCandidates(shard.ID(i), func(NodeID) bool { return true })
		b.candidates = append(b.candidates, candidates)
		if len(candidates) > 0 {
			b.assign(shard.ID(i), candidates[i%len(candidates)])
		}
	}
	for improved := true; improved; { // Each improvement lowers the sum of the squared loads.
		improved = false
		for _, n := range s.nodes {
			for b.shed(n.id, len(b.led[n.id])-2, map[NodeID]bool{}) {
				improved = true
			}
		}
	}
	return b.leaders
}

// leaderBalance is the state of balanceLeaders.
type leaderBalance struct {
	candidates [][]Replica // index: shard.ID
	leaders    []Replica   // index: shard.ID
	led        map[NodeID][]shard.ID
}

func (b *leaderBalance) assign(id shard.ID, leader Replica) {
	b.leaders[id] = leader
	b.led[leader.Node] = append(b.led[leader.Node], id)
}

// shed passes one of a node's shards to a node that leads at most ledMax, or that can shed one in turn. It reports
// whether there was such a path.
func (b *leaderBalance) shed(from NodeID, ledMax int, visited map[NodeID]bool) bool {
	visited[from] = true
	for i, id := range b.led[from] {
		for _, r := range b.candidates[id] {
			if !visited[r.Node] && (len(b.led[r.Node]) <= ledMax || b.shed(r.Node, ledMax, visited)) {
				b.led[from] = slices.Delete(b.led[from], i, i+1)
				b.assign(id, r)
				return true
			}
		}
	}
	return false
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
