package admin

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/raftmetrics/raftmetrics/application/cluster/join"
	"github.com/raftmetrics/raftmetrics/application/cluster/lead"
	"github.com/raftmetrics/raftmetrics/application/cluster/meta"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

var errSingleNode = fault.New(fault.Conflict, "single_node",
	"this is a single node, and not a cluster; to form a cluster, start the nodes with NODE_ROLE")

var (
	errNoSecret = fault.New(fault.Conflict, "cluster_secret_missing",
		"nodes can be added by request only while the nodes trust each other by a CLUSTER_SECRET "+
			"of at least 16 characters that is not AUTH_TOKEN; set it on every node, "+
			"or name the node in WORKER_HOSTS of a control node")
	errNoNode = fault.New(fault.Unavailable, "no_node",
		"no node responds at this address; the log of this node says more")
)

// isSingle reports whether this node is a whole cluster, which no other node can join.
func (s *Service) isSingle(state *cluster.State) bool {
	self, _ := state.Node(s.Self)
	return self.Role() == cluster.Embedded
}

// AddNode implements inbound.Cluster.
func (s *Service) AddNode(ctx context.Context, address string) (inbound.AddedNode, error) {
	state, err := s.state()
	if err != nil {
		return inbound.AddedNode{}, err
	}
	if s.isSingle(state) {
		return inbound.AddedNode{}, errSingleNode
	}
	// This node is only built to validate the address before anything is sent there.
	if _, err := cluster.NewNode(s.Self, cluster.Worker, address, 1); err != nil {
		return inbound.AddedNode{}, err
	}
	if !s.SecretOfNodes {
		return inbound.AddedNode{}, errNoSecret
	}
	late := s.Timer.After(noNodeAfter)
	who, err := s.Recruiter.RecruitBy(ctx, address, s.join)
	if err != nil {
		return inbound.AddedNode{}, s.addNodeError(ctx, address, err, late)
	}
	if _, member := s.View.State().Node(who.Node); !member {
		// The node was removed from the cluster, but does not know that and still says that it is a member.
		if err := s.join(ctx, cluster.Node{}, who, address, false); err != nil {
			return inbound.AddedNode{}, err
		}
	}
	known, member := state.Node(who.Node)
	if err := s.confirm(ctx, who, address); err != nil {
		return inbound.AddedNode{}, err
	}
	added := inbound.AddedNode{New: !member || known.Incarnation() != who.Incarnation}
	added.Node, _ = s.View.State().Node(who.Node)
	if self, _ := state.Node(s.Self); added.New && self.Role() == cluster.Control && len(s.Recruiter.Hosts) == 0 {
		added.Warnings = []string{"add " + address + " to WORKER_HOSTS of " + s.Self.String() +
			": a control node without hosts founds a second cluster if it ever starts with an empty DATA_DIR"}
	}
	return added, nil
}

// confirm returns nil once the cluster has the node that responded at address as a member, with that address.
func (s *Service) confirm(ctx context.Context, who outbound.Introduction, address string) error {
	// The leader may have readmitted it a moment ago.
	if err := s.awaitViewFor(ctx, reportsMax, func(state *cluster.State) bool {
		n, _ := state.Node(who.Node)
		return n.Incarnation() == who.Incarnation
	}, fault.Newf(fault.Conflict, "other_incarnation",
		"the cluster knows node %s by another data directory than the one at %s; start it on the directory that it "+
			"had last, or keep this one and start it on an empty one", who.Node, address)); err != nil {
		return err
	}
	node, _ := s.View.State().Node(who.Node)
	if node.Address() != address {
		return s.relocate(ctx, node, address)
	}
	if who.ClusterID == "" || who.Node == s.Self { // It was adopted just now, or is this node.
		return nil
	}
	if silentFor, err := s.silentFor(ctx); err == nil && !silentFor(who.Node, lead.SilentAfter) {
		return nil
	}
	return s.prove(ctx, who.Node, address) // It only says that it is a member, perhaps with an old key.
}

// prove returns nil if a link to the member can be opened at address.
func (s *Service) prove(ctx context.Context, id cluster.NodeID, address string) error {
	if err := s.Prober.Probe(ctx, id, address); err != nil {
		return fault.Wrap(err, fault.Unavailable, "node_unproven",
			"node "+id.String()+" did not prove at "+address+" that it is this member of the cluster; try again when "+
				"it runs, on its newest DATA_DIR and as the only process with that NODE_ID")
	}
	return nil
}

// relocate changes the address of a member, which must prove its identity there.
func (s *Service) relocate(ctx context.Context, node cluster.Node, address string) error {
	moved, err := node.WithAddress(address)
	if err != nil {
		return err
	}
	if err := s.prove(ctx, node.ID(), address); err != nil {
		return err
	}
	if err := s.propose(ctx, meta.Command{Join: &moved}); err != nil {
		return err
	}
	return s.awaitView(ctx, func(state *cluster.State) bool {
		n, _ := state.Node(node.ID())
		return n.Address() == address
	}, fault.Newf(fault.Unavailable, "address_unseen",
		"the address of node %s was changed, but this node has not received the change yet, or it was changed again",
		node.ID()))
}

// noNodeAfter is the fixed delay of the response that no node is at an address. It exceeds the wait for an unresponsive
// address.
const noNodeAfter = join.ContactMax + time.Second/2

// addNodeError returns the error of AddNode for err. Everything that is not a node gets the same error, and not before
// late, so that clients cannot scan the network with it.
func (s *Service) addNodeError(ctx context.Context, address string, err error, late <-chan time.Time) error {
	switch {
	case errors.Is(err, outbound.ErrNoNode):
		s.Observer.NodeNotFound(address, err)
		select {
		case <-late:
		case <-ctx.Done():
		}
		return errNoNode
	case fault.KindOf(err) == fault.Unauthenticated: // the other node rejects this one, not the client's token
		return fault.New(fault.Conflict, fault.From(err).Code(), fault.From(err).Message())
	}
	return err
}

// join is a join.Joiner that proposes to the meta group's leader, on any node.
func (s *Service) join(
	ctx context.Context, known cluster.Node, who outbound.Introduction, address string, member bool,
) error {
	if member {
		silentFor, err := s.silentFor(ctx)
		if err != nil {
			return err
		}
		if !silentFor(who.Node, lead.SilentAfter) {
			return join.ErrLivingNode(known, address)
		}
		if err := s.Recruiter.CheckRefill(ctx, who.Node); err != nil {
			return err
		}
	}
	node, err := who.At(address)
	if err != nil {
		return err
	}
	if err := s.propose(ctx, meta.Command{Join: &node}); err != nil {
		return err
	}
	return s.awaitView(ctx, func(state *cluster.State) bool {
		n, member := state.Node(node.ID())
		return member && n.Incarnation() == node.Incarnation()
	}, fault.Newf(fault.Unavailable, "join_unseen",
		"node %s was added, but this node has not received the change yet; try again", node.ID()))
}

// silentFor fetches the reports from the meta group's leader. The result reports whether a node has not reported for
// longer than a duration.
func (s *Service) silentFor(ctx context.Context) (func(cluster.NodeID, time.Duration) bool, error) {
	_, reports, err := s.reports(ctx)
	if err != nil {
		return nil, err
	}
	return func(id cluster.NodeID, duration time.Duration) bool {
		i := slices.IndexFunc(reports, func(r outbound.HeardReport) bool { return r.Node == id })
		return i >= 0 && reports[i].Age > duration
	}, nil
}

// RemoveNode implements inbound.Cluster. Once it has returned Gone, this node rejects the connections of the removed
// one.
func (s *Service) RemoveNode(ctx context.Context, id cluster.NodeID) (inbound.Removal, error) {
	removal, err := s.drain(ctx, id)
	if id == s.Self && s.Membership.IsRemoved() { // The others reject its proposals.
		return inbound.Removal{Gone: true}, nil
	}
	if err != nil || !removal.Gone || id == s.Self { // who is removed receives no changes any more
		return removal, err
	}
	return removal, s.awaitView(ctx, func(state *cluster.State) bool {
		_, member := state.Node(id)
		return !member
	}, fault.Newf(fault.Unavailable, "removal_unseen",
		"node %s was removed, but this node has not received the change yet; try again", id))
}

// drain starts to drain the node, and removes it if it has no replicas. Otherwise lead.Balancer does when it is empty.
func (s *Service) drain(ctx context.Context, id cluster.NodeID) (inbound.Removal, error) {
	state, err := s.state()
	if err != nil {
		return inbound.Removal{}, err
	}
	node, member := state.Node(id)
	if !member {
		return inbound.Removal{Gone: true}, nil
	}
	if s.isSingle(state) {
		return inbound.Removal{}, errSingleNode
	}
	stays := func(n cluster.Node) bool { return n.ID() != id && !n.Draining() }
	if !slices.ContainsFunc(state.Nodes(), stays) {
		return inbound.Removal{}, fault.Newf(fault.Conflict, "last_node",
			"node %s is the last one that is not being drained; add another before", id)
	}
	if !node.Draining() {
		err := s.propose(ctx, meta.Command{Drain: &meta.DrainCommand{Node: id, Draining: true}})
		if err != nil {
			return removalOf(err)
		}
	}
	if replicas := state.ReplicaCount(id); replicas > 0 {
		return inbound.Removal{Replicas: replicas}, nil
	}
	return removalOf(s.propose(ctx, meta.Command{Remove: id}))
}

// removalOf converts the outcome of a proposal. This node's view may be old, so the node may be gone already
// (NotFound), or still have replicas (Conflict).
func removalOf(err error) (inbound.Removal, error) {
	switch {
	case err == nil, fault.KindOf(err) == fault.NotFound:
		return inbound.Removal{Gone: true}, nil
	case fault.KindOf(err) == fault.Conflict:
		return inbound.Removal{}, nil
	}
	return inbound.Removal{}, err
}

// Rebalance implements inbound.Cluster: it does one round of lead.Balancer now. Both may plan concurrently,
// because a move is rejected if its placement has changed since it was planned.
func (s *Service) Rebalance(ctx context.Context) (inbound.Rebalance, error) {
	state, err := s.state()
	if err != nil {
		return inbound.Rebalance{}, err
	}
	if s.isSingle(state) {
		return inbound.Rebalance{}, nil
	}
	silentFor, err := s.silentFor(ctx)
	if err != nil {
		return inbound.Rebalance{}, err
	}
	result := inbound.Rebalance{UnderWay: state.Unsettled()}
	liveness := cluster.Liveness{
		Lost:        func(id cluster.NodeID) bool { return silentFor(id, s.RepairAfter) },
		Unreachable: func(id cluster.NodeID) bool { return silentFor(id, lead.SilentAfter) },
	}
	for _, m := range state.Plan(liveness, max(0, lead.MovesMax-len(state.Moving(liveness.Unreachable)))) {
		switch err := s.propose(ctx, meta.Command{Move: &m}); {
		case err == nil:
			result.Moves = append(result.Moves, m)
			if !m.Group.Meta {
				result.UnderWay++
			}
		case fault.KindOf(err) != fault.Conflict: // a Conflict means that the balancer was faster
			return result, err
		}
	}
	return result, nil
}
