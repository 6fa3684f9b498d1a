package cluster

import (
	"cmp"
	"slices"
)

// wantedMeta returns the nodes that the meta group should have. It prefers control nodes to workers, and current
// members to others, to avoid needless moves.
func (s *State) wantedMeta(usable func(NodeID) bool) []NodeID {
	candidates := slices.DeleteFunc(slices.Clone(s.nodes), func(n Node) bool { return !usable(n.id) })
	rank := func(n Node) int {
		r := 0
		if n.role == Worker {
			r += 2
		}
		if _, member := s.meta.On(n.id); !member {
			r++
		}
		return r
	}
	slices.SortStableFunc(candidates, func(a, b Node) int { return cmp.Compare(rank(a), rank(b)) })
	ids := make([]NodeID, 0, MetaMembersMax)
	for _, n := range candidates[:min(MetaMembersMax, len(candidates))] {
		ids = append(ids, n.id)
	}
	return ids
}

// planMeta returns a move that brings the meta group closer to wantedMeta. While its placement is changing, it replaces
// only members that are lost or drained.
func (s *State) planMeta(liveness Liveness) (Move, bool) {
	wanted := s.wantedMeta(func(id NodeID) bool {
		n, _ := s.Node(id)
		_, member := s.meta.On(id)
		return s.acceptsReplicas(n, liveness) || member && s.isUsable(n, liveness)
	})
	m := Move{Group: MetaGroup(), Epoch: s.meta.Epoch}
	for _, r := range slices.Backward(s.meta.Replicas) { // as planRepair does
		n, _ := s.Node(r.Node)
		if !slices.Contains(wanted, r.Node) && (s.meta.Settled || !s.isUsable(n, liveness)) {
			m.From = r.Node
			break
		}
	}
	if m.From.IsZero() && !s.meta.Settled {
		return Move{}, false
	}
	for _, id := range wanted {
		if _, member := s.meta.On(id); !member {
			m.To = id
			break
		}
	}
	if m.To.IsZero() && !m.From.IsZero() {
		// There are fewer usable nodes than members. A lost member stays until there is a replacement, but a draining
		// one is removed.
		if n, _ := s.Node(m.From); !n.draining || !s.onAllUsable(s.meta, liveness) {
			return Move{}, false
		}
	}
	return m, !m.From.IsZero() || !m.To.IsZero()
}
