package lead

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/raftmetrics/raftmetrics/application/cluster/meta"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

const (
	// RepairAfterDefault is the default of REPAIR_AFTER.
	RepairAfterDefault = 5 * time.Minute
	// balanceInterval is the time between two rounds.
	balanceInterval = time.Second
	// ProposalMax bounds one change of the cluster state.
	ProposalMax = 5 * time.Second
)

// Balancer receives the nodes' reports and moves replicas between the nodes. It runs on every node and acts only on the
// one that leads the meta group. Its methods are safe for concurrent use, except Round.
type Balancer struct {
	view        *meta.View
	meta        outbound.MetaGroup
	clock       outbound.Clock
	timer       outbound.Timer
	repairAfter time.Duration
	observer    outbound.TaskObserver
	replies     outbound.LeaderReplies
	slots       moveSlots // only Round uses it
	mu          struct {
		sync.Mutex
		leading bool
		heard   map[cluster.NodeID]time.Duration       // when the last report came, or this node was elected; monotonic
		latest  map[cluster.NodeID]outbound.NodeReport // the last report
	}
}

// NewBalancer returns a balancer that begins with Run. It replaces the replicas of a node that has not reported for
// repairAfter.
func NewBalancer(
	view *meta.View, replies outbound.LeaderReplies, proposer outbound.MetaGroup, clock outbound.Clock,
	timer outbound.Timer, repairAfter time.Duration, observer outbound.TaskObserver,
) *Balancer {
	b := &Balancer{
		view: view, replies: replies, meta: proposer, clock: clock, timer: timer, repairAfter: repairAfter,
		observer: observer,
	}
	b.mu.heard = map[cluster.NodeID]time.Duration{}
	b.mu.latest = map[cluster.NodeID]outbound.NodeReport{}
	return b
}

// Run takes a round every balanceInterval until ctx ends.
func (b *Balancer) Run(ctx context.Context) error {
	for {
		if err := b.Round(ctx); err != nil && ctx.Err() == nil {
			b.observer.TaskFailed("balance replicas", err)
		}
		select {
		case <-ctx.Done():
			return nil
		case <-b.timer.After(balanceInterval):
		}
	}
}

// Round proposes the next moves, removes a drained node that is empty, and ends a change of the cluster's key. It does
// nothing unless this node leads the meta group.
func (b *Balancer) Round(ctx context.Context) error {
	state := b.view.State()
	if state == nil || !b.checkLeading(state) {
		return nil
	}
	for _, n := range state.Nodes() {
		if n.Draining() && state.ReplicaCount(n.ID()) == 0 {
			return b.Propose(ctx, meta.Command{Remove: n.ID()})
		}
	}
	if keys := state.Keys(); !keys.Next.IsZero() && b.haveAllStored(state, keys.Epoch) {
		return b.proposeUnlessChanged(ctx, meta.Command{KeyChanged: keys.Epoch})
	}
	free := b.slots.free(state, b.Silent, b.clock.Monotonic())
	for _, m := range state.Plan(cluster.Liveness{Lost: b.isLost, Unreachable: b.isUnheard}, free) {
		if err := b.proposeUnlessChanged(ctx, meta.Command{Move: &m}); err != nil {
			return err
		}
	}
	return nil
}

// LeadsMeta reports whether this node leads the meta group.
func (b *Balancer) LeadsMeta() bool { return b.meta.LeadsMeta() }

// Report is that of outbound.Node.
func (b *Balancer) Report(ctx context.Context, r outbound.NodeReport) (outbound.ReportReply, error) {
	state := b.view.State()
	if state == nil || !b.checkLeading(state) {
		return outbound.ReportReply{}, outbound.ErrNotProposed
	}
	node, known := state.Node(r.Node)
	if !known && state.Epoch() < r.Epoch {
		return outbound.ReportReply{}, outbound.ErrNotProposed // this new leader has yet to apply what the node knows
	}
	if !known {
		return outbound.ReportReply{}, fault.Newf(fault.NotFound, "unknown_node", "the cluster has no node %s", r.Node)
	}
	if node.Incarnation() != r.Incarnation {
		return outbound.ReportReply{}, fault.Newf(fault.Conflict, "other_incarnation",
			"node %s is known in another incarnation: its NODE_ID is used twice, or its data directory is "+
				"not the newest", r.Node)
	}
	b.mu.Lock()
	b.mu.heard[r.Node] = b.clock.Monotonic()
	b.mu.latest[r.Node] = r
	b.mu.Unlock()
	if err := b.proposeChanges(ctx, state, node, r); err != nil {
		return outbound.ReportReply{}, err
	}
	return b.reply(r.Epoch)
}

// proposeChanges proposes what a report changes in the cluster state: the node itself, the placements that its
// Raft groups have reached, and its corrupt replicas.
func (b *Balancer) proposeChanges(
	ctx context.Context, state *cluster.State, node cluster.Node, r outbound.NodeReport,
) error {
	if err := b.proposeNode(ctx, state, node, r); err != nil {
		return err
	}
	for _, s := range r.Settled {
		p := state.Placement(s.Group)
		if p.Settled || p.Epoch != s.Epoch {
			continue
		}
		if err := b.proposeUnlessChanged(ctx,
			meta.Command{Settle: &meta.SettleCommand{Group: s.Group, Epoch: s.Epoch}}); err != nil {
			return err
		}
	}
	return b.replaceCorrupt(ctx, state, r)
}

// proposeNode proposes what has changed of the node itself: its address, its role, or its key if the cluster is older
// than the keys of nodes. A node that does not know the newest state may report an address that has been replaced, so
// its next report decides.
func (b *Balancer) proposeNode(
	ctx context.Context, state *cluster.State, node cluster.Node, r outbound.NodeReport,
) error {
	changed := node
	if state.CanChangeRole(node, r.Role) {
		changed = changed.WithRole(r.Role)
	}
	if node.Key().IsZero() {
		changed = changed.WithKey(r.Key)
	}
	if r.Epoch >= state.Epoch() {
		var err error
		if changed, err = changed.WithAddress(r.Address); err != nil {
			return err
		}
	}
	if changed == node {
		return nil
	}
	return b.Propose(ctx, meta.Command{Join: &changed})
}

// replaceCorrupt replaces the node's corrupt replicas by new ones on the same node. The new replicas get new ids,
// because the old ones may have voted and forgotten it. A replica stays until the others serve without it.
func (b *Balancer) replaceCorrupt(ctx context.Context, state *cluster.State, r outbound.NodeReport) error {
	for _, corrupt := range r.Corrupt {
		p := state.Placement(corrupt.Group)
		if _, on := p.On(r.Node); !on || !p.Settled || p.Epoch != corrupt.Epoch ||
			!b.hasQuorumWithout(r.Node, corrupt.Group, p) {
			continue
		}
		m := cluster.Move{Group: corrupt.Group, From: r.Node, To: r.Node, Epoch: p.Epoch}
		if err := b.proposeUnlessChanged(ctx, meta.Command{Move: &m}); err != nil {
			return err
		}
	}
	return nil
}

// hasQuorumWithout reports whether a quorum of the group's replicas serves without the one on node. Corrupt replicas
// count only under an intact leader, from which the new replica gets its data.
func (b *Balancer) hasQuorumWithout(node cluster.NodeID, group cluster.RaftGroup, p cluster.Placement) bool {
	serving, intact, intactLeader := 0, 0, false
	for _, r := range p.Replicas {
		status, corrupt := b.reported(r.Node, group)
		if r.Node == node || b.isUnheard(r.Node) || !status.Serving || status.Learner {
			continue
		}
		serving++
		if !corrupt {
			intact++
			intactLeader = intactLeader || status.Leader
		}
	}
	return intact > len(p.Replicas)/2 || (intactLeader && serving > len(p.Replicas)/2)
}

// reply returns what a node with the cluster state of epoch does not know yet.
func (b *Balancer) reply(epoch uint64) (reply outbound.ReportReply, err error) {
	state := b.view.State()
	clocks, _ := b.clocks(state)
	reply.Clock, reply.ClockLate = clocks.Now, clocks.Late
	for _, n := range state.Nodes() {
		if b.Silent(n.ID()) {
			reply.Silent = append(reply.Silent, n.ID())
		}
	}
	if state.Epoch() > epoch {
		reply.State, err = meta.EncodeState(state)
	}
	return reply, err
}

// proposeUnlessChanged proposes a command and ignores a Conflict: the placement has changed since the decision, and the
// next round or report decides again.
func (b *Balancer) proposeUnlessChanged(ctx context.Context, c meta.Command) error {
	if err := b.Propose(ctx, c); err != nil && fault.KindOf(err) != fault.Conflict {
		return err
	}
	return nil
}

// Propose replicates a change of the cluster state. It returns an error if the change was rejected.
func (b *Balancer) Propose(ctx context.Context, c meta.Command) error {
	data, err := meta.EncodeCommand(c)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, ProposalMax)
	defer cancel()
	outcome, err := b.meta.ProposeMeta(ctx, data)
	if err != nil {
		return fmt.Errorf("change the cluster state: %w", err)
	}
	return meta.DecodeOutcome(outcome)
}
