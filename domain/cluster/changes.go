package cluster

import (
	"cmp"
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// AddNode adds a member. Later moves place replicas on it.
func (s *State) AddNode(n Node) error {
	i, ok := s.find(n.id)
	if ok {
		return errDuplicateNode(n.id)
	}
	if len(s.nodes) >= NodesMax {
		return fault.Newf(fault.Exhausted, "too_many_nodes",
			"the cluster has %d nodes already, the most it can have", NodesMax)
	}
	s.nodes = slices.Insert(s.nodes, i, n)
	s.epoch++
	return nil
}

// CanChangeRole reports whether a member may take another role: a single node may become the first node of a larger
// cluster, and the last node of a cluster may become a single node.
func (s *State) CanChangeRole(n Node, role Role) bool {
	return roleNames[role] != "" && n.role != role && (n.role == Embedded || len(s.nodes) == 1)
}

// Readmit updates a known member. With the same incarnation only its address and role change, and its key is added if
// the cluster does not know it yet. A new incarnation means that its disk was lost, so each of its replicas is replaced
// by a new one on the same node. The caller must check first that the old incarnation is not alive.
func (s *State) Readmit(n Node) error {
	i, ok := s.find(n.id)
	if !ok {
		return errUnknownNode(n.id)
	}
	old := s.nodes[i]
	if old.role != n.role && !s.CanChangeRole(old, n.role) {
		return fault.Newf(fault.Conflict, "role_changed", "node %s is known as %s and cannot return as %s",
			n.id, old.role, n.role)
	}
	if old.incarnation == n.incarnation && !old.key.IsZero() {
		n.key = old.key
	}
	n.draining = old.draining
	s.nodes[i] = n
	s.epoch++
	if old.incarnation == n.incarnation {
		return nil
	}
	s.renew(&s.meta, n.id)
	for i := range s.shards {
		s.renew(&s.shards[i], n.id)
	}
	return nil
}

// renew replaces the replica on node, if there is one, by one with a new id. A departing replica is dropped: it has
// lost its data, so it must not return.
func (s *State) renew(p *Placement, node NodeID) {
	if old, ok := p.On(node); ok {
		s.replace(p, old.ID, node)
		return
	}
	p.Departing = slices.DeleteFunc(slices.Clone(p.Departing), func(r Replica) bool { return r.Node == node })
}

func errUnknownNode(id NodeID) error {
	return fault.Newf(fault.NotFound, "unknown_node", "the cluster has no node %s", id)
}

// SetDraining starts or stops draining a member. The planner moves the replicas of a draining node to other nodes.
func (s *State) SetDraining(id NodeID, draining bool) error {
	i, ok := s.find(id)
	if !ok {
		return errUnknownNode(id)
	}
	if s.nodes[i].draining != draining {
		s.nodes[i] = s.nodes[i].WithDraining(draining)
		s.epoch++
	}
	return nil
}

// ReplicaCount counts the replicas on a node, including the departing ones.
func (s *State) ReplicaCount(id NodeID) int {
	count := s.meta.replicaCount(id)
	for _, p := range s.shards {
		count += p.replicaCount(id)
	}
	return count
}

func (p Placement) replicaCount(id NodeID) int {
	count := 0
	for _, replicas := range [][]Replica{p.Replicas, p.Departing} {
		for _, r := range replicas {
			if r.Node == id {
				count++
			}
		}
	}
	return count
}

// RemoveNode removes a member without replicas.
func (s *State) RemoveNode(id NodeID) error {
	i, ok := s.find(id)
	if !ok {
		return errUnknownNode(id)
	}
	if n := s.ReplicaCount(id); n > 0 {
		return fault.Newf(fault.Conflict, "node_not_empty", "node %s still holds %d replicas; drain it first", id, n)
	}
	s.nodes = slices.Delete(s.nodes, i, i+1)
	s.epoch++
	return nil
}

// Apply carries out one move of the planner. It rejects the move if the placement has changed since it was planned.
// While the placement is changing, only a move that removes or replaces a replica is accepted, so that a change whose
// target was lost can be replanned.
func (s *State) Apply(m Move) error {
	p, err := s.at(m.Group, m.Epoch)
	if err != nil {
		return err
	}
	if !p.Settled && m.From.IsZero() {
		return fault.New(fault.Conflict, "placement_unsettled", "the placement's last change is still in progress")
	}
	if !m.To.IsZero() {
		if _, ok := s.find(m.To); !ok {
			return errUnknownNode(m.To)
		}
		if _, ok := p.On(m.To); ok && m.To != m.From {
			return fault.Newf(fault.Conflict, "replica_exists", "node %s holds a replica already", m.To)
		}
	}
	var from ReplicaID
	if !m.From.IsZero() {
		r, ok := p.On(m.From)
		if !ok {
			return fault.Newf(fault.Conflict, "no_replica", "node %s holds no replica", m.From)
		}
		from = r.ID
	}
	if m.To.IsZero() && len(p.Replicas) < 2 {
		return fault.New(fault.Conflict, "last_replica", "the last replica cannot be removed")
	}
	s.replace(p, from, m.To)
	s.epoch++
	return nil
}

// replace removes replica old, unless it is 0, and adds one on node, unless that is zero. If a replica is departing
// from node, it returns with its data and its vote; otherwise the new one gets a new id. A replica that is replaced on
// its own node has lost its data, so it is removed at once and does not depart. The slices are new, because readers may
// have the old ones.
func (s *State) replace(p *Placement, old ReplicaID, node NodeID) {
	next := Placement{Replicas: make([]Replica, 0, len(p.Replicas)+1), Epoch: p.Epoch + 1}
	var added Replica
	for _, r := range p.Departing {
		if r.Node == node {
			added = r
		} else {
			next.Departing = append(next.Departing, r)
		}
	}
	for _, r := range p.Replicas {
		switch {
		case r.ID != old:
			next.Replicas = append(next.Replicas, r)
		case r.Node != node:
			next.Departing = append(next.Departing, r)
		default:
			added = Replica{}
		}
	}
	if !node.IsZero() {
		if added.ID == 0 {
			added = Replica{ID: s.nextReplica, Node: node}
			s.nextReplica++
		}
		next.Replicas = append(next.Replicas, added)
		slices.SortFunc(next.Replicas, func(a, b Replica) int { return cmp.Compare(a.ID, b.ID) })
	}
	*p = next
}

// Settle records that the group's Raft configuration has reached its placement of epoch.
func (s *State) Settle(group RaftGroup, epoch uint64) error {
	p, err := s.at(group, epoch)
	if err != nil {
		return err
	}
	if !p.Settled {
		*p = Placement{Replicas: p.Replicas, Epoch: p.Epoch, Settled: true}
		s.epoch++
	}
	return nil
}

// at returns a group's placement if it is at epoch.
func (s *State) at(group RaftGroup, epoch uint64) (*Placement, error) {
	p := &s.meta
	if !group.Meta {
		if int(group.Shard) >= len(s.shards) {
			return nil, fault.Newf(fault.Invalid, "unknown_shard", "the cluster has no shard %s", group.Shard)
		}
		p = &s.shards[group.Shard]
	}
	if p.Epoch != epoch {
		return nil, fault.Newf(fault.Conflict, "placement_changed", "the placement is at epoch %d, not %d",
			p.Epoch, epoch)
	}
	return p, nil
}
