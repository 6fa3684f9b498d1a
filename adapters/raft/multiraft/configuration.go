package multiraft

import (
	"context"
	"errors"
	"fmt"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"

	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// caughtUpLagMax is how many entries a replica may be behind and still count as caught up.
const caughtUpLagMax = 256

// Configuration returns the members of the Raft group as its leader sees them; false on any other replica.
func (r *Replica) Configuration() (cluster.Configuration, bool) {
	if !r.settled {
		return cluster.Configuration{}, false
	}
	c := cluster.Configuration{
		Leader: cluster.ReplicaID(r.id), Joint: len(r.confState.GetVotersOutgoing()) > 0 || !r.isMembershipKnown(),
	}
	// Raft visits the replicas in the order of their ids.
	r.node.WithProgress(func(id uint64, kind raft.ProgressType, p tracker.Progress) {
		c.Members = append(c.Members, cluster.Member{
			ID:       cluster.ReplicaID(id),
			Learner:  kind == raft.ProgressTypeLearner,
			CaughtUp: p.State == tracker.StateReplicate && p.Match+caughtUpLagMax >= r.commit,
			Active:   r.isAvailable(id),
		})
	})
	return c, true
}

// isActive reports whether a message from the replica arrived within an election timeout.
func (r *Replica) isActive(id uint64) bool {
	heard, ever := r.lastContact[id]
	return id == r.id || ever && r.now-heard <= electionTimeout
}

// transfer processes TransferLeader. A transfer to the leader itself makes raft cancel the pending one. Only a leader
// may do that: a follower would forward it and become leader.
func (r *Replica) transfer(to uint64) {
	switch {
	case to != raft.None:
		r.node.TransferLeader(to)
	case r.node.BasicStatus().RaftState == raft.StateLeader:
		r.node.TransferLeader(r.id)
	}
}

var _ outbound.GroupController = (*Node)(nil)

// Configuration implements outbound.GroupController. Which members are active and caught up is as of the last tick.
func (n *Node) Configuration(group cluster.RaftGroup) (cluster.Configuration, bool) {
	g := n.lookup(group)
	if g == nil {
		return cluster.Configuration{}, false
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.mu.configuration, g.mu.status.Settled
}

// Change implements outbound.GroupController. Its errors are those of Propose, and Conflict or Invalid when the step
// does not fit the configuration.
func (n *Node) Change(ctx context.Context, group cluster.RaftGroup, step cluster.Step) error {
	g := n.lookup(group)
	if g == nil {
		return outbound.ErrNotProposed
	}
	if step.Kind == cluster.StepTransfer {
		return g.transfer(ctx, uint64(step.Replica))
	}
	changes := changesOf(step)
	if changes == nil {
		return fault.Newf(fault.Internal, "no_step", "step %d changes nothing", step.Kind)
	}
	_, err := n.request(ctx, g, func(t Ticket) Event { return ChangeMembership{Ticket: t, Changes: changes} })
	if err != nil {
		return fmt.Errorf("change members of %s: %w", g.id, err)
	}
	return nil
}

// changesOf converts a step to raft's changes; nil when it does not change the members.
func changesOf(step cluster.Step) (changes []*raftpb.ConfChangeSingle) {
	add := func(kind raftpb.ConfChangeType, id cluster.ReplicaID) {
		changes = append(changes, &raftpb.ConfChangeSingle{Type: kind.Enum(), NodeId: new(uint64(id))})
	}
	switch step.Kind {
	case cluster.StepAddLearner:
		add(raftpb.ConfChangeAddLearnerNode, step.Replica)
	case cluster.StepRemoveLearner:
		add(raftpb.ConfChangeRemoveNode, step.Replica)
	case cluster.StepSwap:
		for _, id := range step.Promote {
			add(raftpb.ConfChangeAddNode, id)
		}
		for _, id := range step.Remove {
			add(raftpb.ConfChangeRemoveNode, id)
		}
	case cluster.StepWait, cluster.StepSettled, cluster.StepTransfer:
		// These leave the members as they are.
	}
	return changes
}

var errNotTransferred = fault.New(fault.Unavailable, "leadership_kept",
	"the other replica did not become leader; try again")

// transfer requests a leadership transfer and waits until this replica is no longer the leader. If ctx ends first it
// cancels the transfer, because the message that starts the other replica's election may have been lost.
func (g *group) transfer(ctx context.Context, to uint64) error {
	g.mu.Lock()
	leads, changed := g.mu.status.Leads, g.mu.leaderChanged
	g.mu.Unlock()
	if !leads {
		return outbound.ErrNotProposed
	}
	if !g.offer(TransferLeader{To: to}, 0, nil) {
		return errQueueFull
	}
	for leads {
		select {
		case <-changed:
		case <-ctx.Done():
			g.offer(TransferLeader{}, 0, nil)
			return errors.Join(errNotTransferred, context.Cause(ctx))
		}
		g.mu.Lock()
		leads, changed = g.mu.status.Leads, g.mu.leaderChanged
		g.mu.Unlock()
	}
	return nil
}

// lookup returns the local replica of a Raft group, or nil if there is none.
func (n *Node) lookup(group cluster.RaftGroup) *group {
	if group.Meta {
		return n.group(MetaGroup)
	}
	return n.group(GroupOf(group.Shard))
}
