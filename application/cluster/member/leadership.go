package member

import (
	"context"
	"fmt"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/raftmetrics/raftmetrics/application/cluster/meta"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/ownership"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

const (
	// leadershipInterval is the time between two rounds.
	leadershipInterval = 500 * time.Millisecond
	// transferRoundsMin is how many rounds this node leads a settled Raft group before it transfers it to the preferred
	// leader: 10 s. A node that stops transfers its Raft groups first and must not get them back at once.
	transferRoundsMin = 20
	// handoverRounds is how many rounds pass between two attempts to hand a Raft group to a fitter replica.
	handoverRounds = 4
	// changeMax bounds one change of a configuration.
	changeMax = 10 * time.Second
	// transferMax bounds one transfer of leadership. That is a few round trips, but less than the election timeout: the
	// Raft group accepts no writes while it waits for a replica that did not get the message.
	transferMax = 300 * time.Millisecond
	// slowTransferMax replaces it after a transfer has timed out, since a far replica needs two round trips.
	slowTransferMax = 1500 * time.Millisecond
	// transferRetryWait is the pause before a stopping node checks again which Raft groups it leads.
	transferRetryWait = 50 * time.Millisecond
)

// Nodes shows how fit the nodes are to lead.
type Nodes interface {
	// Cuts returns the number of live nodes from which a node is cut off. It must not block.
	Cuts(id cluster.NodeID) int
	// DiskState returns the state of a node's disk. It must not block.
	DiskState(id cluster.NodeID) ownership.DiskState
	// IsDiskFull reports whether a node's disk is full. It must not block.
	IsDiskFull(id cluster.NodeID) bool
	// IsFlushBlocked reports whether a node has full memtables that it cannot flush. It must not block.
	IsFlushBlocked(id cluster.NodeID) bool
	// IsCorrupt reports whether a node's replica of a shard is known to be corrupt. It must not block.
	IsCorrupt(node cluster.NodeID, id shard.ID) bool
}

// Leadership changes the configuration of the Raft groups that this node leads, step by step, until it matches their
// placement. Then it transfers leadership to the preferred replica. The decisions are cluster.NextStep,
// LeaderPlan and PreferredMetaLeader. A leader that is cut off from a live node hands over to a replica that is
// better connected, so that every node can write again. A corrupt leader hands over too: it cannot send snapshots.
// So does one with a full disk, before its log stalls, and one that cannot flush, before it runs out of memory.
type Leadership struct {
	view     *meta.View
	control  outbound.GroupController
	nodes    Nodes
	timer    outbound.Timer
	observer outbound.TaskObserver
	// consecutive rounds in which this node led the settled Raft group; only Round uses it
	rounds        map[cluster.RaftGroup]int
	backoff       map[cluster.RaftGroup]int // rounds until the next attempt to hand over; only Round uses it
	leaders       cluster.LeaderPlan        // of planned; only Round uses both
	planned       *cluster.State
	stopping      chan struct{} // closed when TransferAll has ended
	slowTransfers sync.Map      // the Raft groups whose last transfer has exceeded transferMax
	mu            struct {
		sync.Mutex
		settled map[cluster.RaftGroup]uint64 // the epoch of the placement that a Raft group led here has reached
	}
}

// NewLeadership returns a Leadership that begins with Run.
func NewLeadership(
	view *meta.View, control outbound.GroupController, nodes Nodes, timer outbound.Timer,
	observer outbound.TaskObserver,
) *Leadership {
	l := &Leadership{
		view: view, control: control, nodes: nodes, timer: timer, observer: observer,
		rounds: map[cluster.RaftGroup]int{}, backoff: map[cluster.RaftGroup]int{}, stopping: make(chan struct{}),
	}
	l.mu.settled = map[cluster.RaftGroup]uint64{}
	return l
}

// Run takes rounds until ctx ends. After TransferAll it only transfers leadership away: other nodes do not know that
// this one is stopping, and may transfer a Raft group to it because it is the preferred leader.
func (l *Leadership) Run(ctx context.Context) error {
	for stopping := false; !stopping; {
		l.Round(ctx)
		select {
		case <-ctx.Done():
			return nil
		case <-l.stopping:
			stopping = true
		case <-l.timer.After(l.interval()):
		}
	}
	// The last attempt comes after ctx has ended, for what was transferred to this node at the last moment. Each
	// attempt takes at most slowTransferMax.
	unended := context.WithoutCancel(ctx)
	for attempt, ended := 0, false; !ended; attempt++ {
		select {
		case <-ctx.Done():
			ended = true
		case <-l.timer.After(transferRetryWait):
		}
		// TransferAll has logged the errors
		l.forEach(func(group cluster.RaftGroup) { _ = l.transfer(unended, group, attempt) })
	}
	return nil
}

// interval returns the time until the next round. A node that is alone has seldom anything to change.
func (l *Leadership) interval() time.Duration {
	if state := l.view.State(); state != nil && len(state.Nodes()) == 1 {
		return 2 * leadershipInterval
	}
	return leadershipInterval
}

// Settled returns the Raft groups led by this node whose configuration matches their placement, in no particular order.
func (l *Leadership) Settled() []outbound.SettledGroup {
	l.mu.Lock()
	defer l.mu.Unlock()
	groups := make([]outbound.SettledGroup, 0, len(l.mu.settled))
	for g, epoch := range l.mu.settled {
		groups = append(groups, outbound.SettledGroup{Group: g, Epoch: epoch})
	}
	return groups
}

// Round takes one step in each Raft group that this node leads. Calls must be serial.
func (l *Leadership) Round(ctx context.Context) {
	state := l.view.State()
	if state == nil {
		return
	}
	if state != l.planned {
		l.planned, l.leaders = state, state.PlanLeaders()
	}
	l.step(ctx, state, cluster.MetaGroup())
	for i := range state.Blueprint().Shards.Count() {
		if ctx.Err() != nil {
			return
		}
		l.step(ctx, state, cluster.ShardGroup(shard.ID(i)))
	}
}

func (l *Leadership) step(ctx context.Context, state *cluster.State, group cluster.RaftGroup) {
	p := state.Placement(group)
	configuration, leads := l.control.Configuration(group)
	if !leads {
		delete(l.rounds, group)
		delete(l.backoff, group)
		l.setSettled(group, 0)
		return
	}
	if step, due := l.handoverStep(state, group, configuration); due && l.backoff[group] == 0 {
		l.backoff[group] = handoverRounds
		if err := l.change(ctx, group, step); err != nil && ctx.Err() == nil {
			l.observer.TaskFailed(fmt.Sprintf("hand over %s", group), err)
		}
		return
	}
	l.backoff[group] = max(l.backoff[group]-1, 0)
	step := cluster.NextStep(p, configuration)
	switch step.Kind {
	case cluster.StepWait:
		l.setSettled(group, 0)
		return
	case cluster.StepSettled:
		l.setSettled(group, p.Epoch)
		l.rounds[group]++
		step = l.transferStep(state, group, configuration)
		if step.Kind != cluster.StepTransfer || l.rounds[group] < transferRoundsMin {
			return
		}
		// Wait again before the next transfer, also if this one fails: a replica that cannot lead returns the Raft
		// group.
		l.rounds[group] = 0
	default:
		l.setSettled(group, 0)
	}
	if err := l.change(ctx, group, step); err != nil && ctx.Err() == nil {
		l.observer.TaskFailed(fmt.Sprintf("change configuration of %s", group), err)
	}
}

// change carries out a step within the time limit of its kind.
func (l *Leadership) change(ctx context.Context, group cluster.RaftGroup, step cluster.Step) error {
	limit := changeMax
	if step.Kind == cluster.StepTransfer {
		limit = transferMax
		if _, isSlow := l.slowTransfers.LoadAndDelete(group); isSlow {
			limit = slowTransferMax
		}
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	err := l.control.Change(ctx, group, step)
	if limit == transferMax && ctx.Err() != nil {
		l.slowTransfers.Store(group, true)
	}
	return err
}

// transferStep returns the transfer to the preferred leader, or the zero Step if there is nothing to transfer. A
// control node keeps the meta group.
func (l *Leadership) transferStep(state *cluster.State, group cluster.RaftGroup, c cluster.Configuration) cluster.Step {
	eligible := l.eligible(group, state.Placement(group), c)
	preferred, ok := state.PreferredMetaLeader(eligible)
	if group.Meta {
		id, known := state.Meta().Locate(c.Leader)
		if node, _ := state.Node(id); known && node.Role() != cluster.Worker {
			return cluster.Step{}
		}
	} else {
		preferred, ok = l.leaders.Preferred(group.Shard, eligible)
	}
	if !ok || preferred.ID == c.Leader {
		return cluster.Step{}
	}
	// Balance is not worth an election that may have to wait for a slow disk. A leader whose disk has failed resigns
	// by itself.
	leader, _ := state.Placement(group).Locate(c.Leader)
	if max(l.nodes.DiskState(leader), l.nodes.DiskState(preferred.Node)) != ownership.DiskHealthy {
		return cluster.Step{}
	}
	return cluster.Step{Kind: cluster.StepTransfer, Replica: preferred.ID}
}

// The handicaps of a leader. Each outweighs those before it; cut links stop writes.
const (
	fullDiskHandicap = 1 << iota
	corruptHandicap
	cutLinkHandicap
	// This outweighs any number of cut links, since only a follower can stop its memory from growing.
	blockedFlushHandicap = cutLinkHandicap << 16
)

// handicap ranks a node as the leader of a Raft group; 0 is best. Leadership is handed over only to a lower handicap,
// so it never goes back and forth.
func (l *Leadership) handicap(group cluster.RaftGroup, node cluster.NodeID) int {
	handicap := cutLinkHandicap * l.nodes.Cuts(node)
	if !group.Meta && l.nodes.IsCorrupt(node, group.Shard) {
		handicap += corruptHandicap
	}
	if !group.Meta && l.nodes.IsFlushBlocked(node) {
		handicap += blockedFlushHandicap
	}
	if l.nodes.IsDiskFull(node) {
		handicap += fullDiskHandicap
	}
	return handicap
}

// handoverStep returns the transfer to a replica with a lower handicap than the leader's, if there is one. It does not
// wait until the placement has settled: the handicap may be what keeps it from settling.
func (l *Leadership) handoverStep(
	state *cluster.State, group cluster.RaftGroup, c cluster.Configuration,
) (_ cluster.Step, due bool) {
	p := state.Placement(group)
	leader, _ := p.Locate(c.Leader)
	own := l.handicap(group, leader)
	if own == 0 {
		return cluster.Step{}, false
	}
	eligible := l.eligible(group, p, c)
	better := slices.DeleteFunc(slices.Clone(p.Replicas), func(r cluster.Replica) bool {
		// A full disk that still has its reserve is better than a slow one.
		isSlower := own == fullDiskHandicap && l.nodes.DiskState(r.Node) != ownership.DiskHealthy
		return !eligible(r.Node) || l.handicap(group, r.Node) >= own || isSlower
	})
	if len(better) == 0 {
		return cluster.Step{}, false
	}
	return cluster.Step{Kind: cluster.StepTransfer, Replica: better[int(group.Shard)%len(better)].ID}, true
}

// eligible returns a predicate for the nodes that may lead: of the voters that are active and caught up, those with the
// lowest handicap.
func (l *Leadership) eligible(
	group cluster.RaftGroup, p cluster.Placement, c cluster.Configuration,
) func(cluster.NodeID) bool {
	handicaps, lowest := map[cluster.NodeID]int{}, math.MaxInt
	for _, r := range p.Replicas {
		canLead := func(m cluster.Member) bool { return m.ID == r.ID && !m.Learner && m.Active && m.CaughtUp }
		if slices.ContainsFunc(c.Members, canLead) {
			handicaps[r.Node] = l.handicap(group, r.Node)
			lowest = min(lowest, handicaps[r.Node])
		}
	}
	return func(node cluster.NodeID) bool {
		n, canLead := handicaps[node]
		return canLead && n == lowest
	}
}

// setSettled records the epoch of the placement that the Raft group has reached. 0 removes the record.
func (l *Leadership) setSettled(group cluster.RaftGroup, epoch uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if epoch == 0 {
		delete(l.mu.settled, group)
		return
	}
	l.mu.settled[group] = epoch
}

// TransferAll transfers every Raft group that this node leads to another replica, all concurrently, until that is done
// or ctx ends. The remaining ones elect a new leader when this node has stopped. If a replica does not take over in
// time, the next one is tried: a node that has just restarted may miss the message. It may be called once.
func (l *Leadership) TransferAll(ctx context.Context) {
	defer close(l.stopping)
	l.forEach(func(group cluster.RaftGroup) {
		if err := l.transferUntilDone(ctx, group); err != nil {
			l.observer.TaskFailed(fmt.Sprintf("transfer leadership of %s", group), err)
		}
	})
}

// forEach calls do for all Raft groups concurrently and waits for the calls.
func (l *Leadership) forEach(do func(cluster.RaftGroup)) {
	state := l.view.State()
	if state == nil {
		return
	}
	var wg sync.WaitGroup
	wg.Go(func() { do(cluster.MetaGroup()) })
	for i := range state.Blueprint().Shards.Count() {
		wg.Go(func() { do(cluster.ShardGroup(shard.ID(i))) })
	}
	wg.Wait()
}

func (l *Leadership) transferUntilDone(ctx context.Context, group cluster.RaftGroup) error {
	for attempt := 0; ; attempt++ {
		err := l.transfer(ctx, group, attempt)
		if err == nil {
			return nil
		}
		select {
		case <-ctx.Done():
			return err
		case <-l.timer.After(transferRetryWait):
		}
	}
}

// transfer transfers leadership of the Raft group to a voter that is active and caught up; attempt selects which one.
// It does nothing if this node does not lead the group or is its only voter.
func (l *Leadership) transfer(ctx context.Context, group cluster.RaftGroup, attempt int) error {
	c, leads := l.control.Configuration(group)
	others := slices.DeleteFunc(slices.Clone(c.Members), func(m cluster.Member) bool {
		return m.ID == c.Leader || m.Learner
	})
	if !leads || len(others) == 0 {
		return nil
	}
	candidates := slices.DeleteFunc(others, func(m cluster.Member) bool { return !m.Active || !m.CaughtUp })
	if len(candidates) == 0 {
		return errNoSuccessor
	}
	return l.change(ctx, group,
		cluster.Step{Kind: cluster.StepTransfer, Replica: candidates[attempt%len(candidates)].ID})
}

var errNoSuccessor = fault.New(fault.Unavailable, "no_successor", "no other replica is active and caught up")
