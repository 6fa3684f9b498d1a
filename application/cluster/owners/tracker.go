// Package owners tracks which targets and rule groups a node owns.
//
// Tracker long-polls every other member for its ownership.Report and for the reports that it has collected.
// So two nodes whose link is down still know of each other through a third, and neither counts the other as dead. The
// decisions are in domain/ownership; application/cluster/DESIGN.md gives the reasons.
package owners

import (
	"context"
	"reflect"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/raftmetrics/raftmetrics/application/cluster/meta"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/hang"
	"github.com/raftmetrics/raftmetrics/domain/ownership"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

var _ outbound.Ownership = (*Tracker)(nil)

const (
	// pollInterval is the least time between two polls of a peer, and pollTimeout bounds one that does not wait.
	pollInterval = time.Second
	pollTimeout  = 2 * time.Second
	// pollWaitMax is how long a poll waits for a change.
	pollWaitMax = 20 * time.Second
	// retryTimeout bounds the retry of a poll that failed while it waited.
	retryTimeout = 400 * time.Millisecond
	// Handover is how long the previous owner of a task may take to learn of the change and finish what it has begun.
	Handover = 3 * time.Second
	// droppedFor is how long a node remembers a target that it no longer has. It is longer than the time in which all
	// nodes discover a change and notice that one of them is down.
	droppedFor = time.Minute
)

// Local is this node's monitoring configuration.
type Local interface {
	// Status returns its current state. It must not block.
	Status() ownership.Status
}

// Config is what a Tracker needs.
type Config struct {
	Self     cluster.NodeID
	Cluster  *meta.View
	Peers    outbound.Peers
	Replicas outbound.ReplicaStatus
	Clock    outbound.Clock
	Timer    outbound.Timer
	// LeaderChanges is signaled when one of Replicas gains or loses a leader.
	LeaderChanges <-chan struct{}
}

// Tracker keeps an up-to-date ownership.View. It is safe for concurrent use.
type Tracker struct {
	c      Config
	shards shard.Map
	view   atomic.Pointer[ownership.View]
	mu     struct {
		sync.Mutex
		changed  chan struct{}
		own      ownership.Report
		peers    map[cluster.NodeID]*peer
		followed map[cluster.NodeID]bool  // the nodes that this node's replicas follow
		dropped  map[uint64]time.Duration // the targets that this node had recently, and the monotonic time until which

		published publication
	}
}

// New returns a tracker that knows only its own node until Run has polled the others.
func New(c Config) *Tracker {
	t := &Tracker{c: c, shards: c.Cluster.State().Blueprint().Shards}
	t.mu.own.Node = c.Self
	t.mu.changed = make(chan struct{})
	t.mu.published.outdated = make(chan struct{})
	t.mu.peers, t.mu.dropped = map[cluster.NodeID]*peer{}, map[uint64]time.Duration{}
	t.update(func() {})
	return t
}

// View returns the current view.
func (t *Tracker) View() *ownership.View { return t.view.Load() }

// Cuts returns the number of live nodes from which a node is cut off.
func (t *Tracker) Cuts(id cluster.NodeID) int { return t.View().Cuts(id) }

// DiskState returns the state of a node's disk.
func (t *Tracker) DiskState(id cluster.NodeID) ownership.DiskState { return t.View().DiskState(id) }

// IsDiskFull reports whether a live node's disk is full.
func (t *Tracker) IsDiskFull(id cluster.NodeID) bool { return t.View().IsDiskFull(id) }

// Shortage returns the shards that lack disk space. isFull replaces this node's own report, which lags behind its disk.
func (t *Tracker) Shortage(isFull bool) cluster.Shortage {
	return t.c.Cluster.State().Shortage(t.withSelf(t.View().FullNodes(), isFull))
}

// IsFlushBlocked reports whether a live node has full memtables that it cannot flush.
func (t *Tracker) IsFlushBlocked(id cluster.NodeID) bool { return t.View().IsFlushBlocked(id) }

// FlushShortage returns the shards that have no quorum without the nodes whose flushes are in a state or a worse one.
// Nodes with full disks cannot stand in for those. own replaces this node's report.
func (t *Tracker) FlushShortage(state, own ownership.FlushState) cluster.Shortage {
	view := t.View()
	nodes := t.withSelf(view.UnflushedNodes(state), own >= state)
	if len(nodes) == 0 {
		return cluster.Shortage{}
	}
	return t.c.Cluster.State().Shortage(append(nodes, view.FullNodes()...))
}

// withSelf adds this node to nodes, or removes it.
func (t *Tracker) withSelf(nodes []cluster.NodeID, isIncluded bool) []cluster.NodeID {
	nodes = slices.DeleteFunc(nodes, func(id cluster.NodeID) bool { return id == t.c.Self })
	if isIncluded {
		nodes = append(nodes, t.c.Self)
	}
	return nodes
}

// IsCorrupt reports whether a live node has found its replica of a shard corrupt.
func (t *Tracker) IsCorrupt(node cluster.NodeID, id shard.ID) bool {
	return t.View().IsCorrupt(node, id)
}

// Offer implements outbound.Ownership.
func (t *Tracker) Offer(kind ownership.Kind, ids []uint64) {
	now := t.c.Clock.Monotonic()
	t.update(func() {
		before := t.mu.own.Inventory.IDs[ownership.Target]
		t.mu.own.Inventory = t.mu.own.Inventory.With(kind, ids)
		for _, id := range before {
			if !t.mu.own.Inventory.Has(ownership.Task{Kind: ownership.Target, ID: id}) {
				t.mu.dropped[id] = now
			}
		}
	})
}

// Owns implements outbound.Ownership.
func (t *Tracker) Owns(task ownership.Task) bool {
	view := t.View()
	return view.Owner(task, t.leader(view, task.Home(t.shards))) == t.c.Self
}

// Changed implements outbound.Ownership.
func (t *Tracker) Changed() <-chan struct{} {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.mu.changed
}

// announce wakes those who wait for Changed. The caller holds the lock.
func (t *Tracker) announce() {
	close(t.mu.changed)
	t.mu.changed = make(chan struct{})
}

// Leader returns the leader of a shard as this node knows it, or the zero ID. Without one, its tasks have no owner.
func (t *Tracker) Leader(id shard.ID) cluster.NodeID { return t.leader(t.View(), id) }

// Unassigned implements outbound.Ownership.
func (t *Tracker) Unassigned(kind ownership.Kind) bool {
	return slices.ContainsFunc(t.View().Gaps(), func(g ownership.Gap) bool { return g.Tasks[kind] > 0 })
}

// leader returns the leader of a shard, or the zero ID. The local replica learns of a failover before any report does.
func (t *Tracker) leader(view *ownership.View, id shard.ID) cluster.NodeID {
	status, _ := t.c.Replicas.Shard(id)
	if leader, known := t.followed(status); known {
		return leader
	}
	if leader := view.Leader(id); leader != t.c.Self {
		return leader
	}
	return cluster.NodeID{}
}

// followed returns the leader that a local replica knows. A learner does not notice when its leader is gone.
func (t *Tracker) followed(s outbound.ShardStatus) (_ cluster.NodeID, known bool) {
	switch {
	case s.Leader:
		return t.c.Self, true
	case !s.Serving || s.Learner:
		return cluster.NodeID{}, false
	}
	return t.c.Cluster.State().Shard(s.Shard).Locate(cluster.ReplicaID(s.LeaderReplica))
}

// Run refreshes this node's report and polls the other members until ctx ends. A peer that hangs delays no
// other. local is not part of Config, because the scraper and the notifier behind it need the tracker.
func (t *Tracker) Run(ctx context.Context, local Local) error {
	var polls sync.WaitGroup
	defer polls.Wait()
	first := uint64(t.c.Clock.Now().UnixNano()) // unlike the versions from before a restart
	t.update(func() { t.mu.published.setVersion(first) })
	defer t.update(func() { t.mu.published.setVersion(0) })
	for {
		t.refresh(local.Status())
		for id, p := range t.startPolls() {
			polls.Go(func() { t.poll(ctx, id, p) })
		}
		select {
		case <-ctx.Done():
			return nil
		case <-t.c.Timer.After(pollInterval):
		case <-t.c.LeaderChanges:
			t.update(t.announce)
		}
	}
}

// refresh reads the state of this node.
func (t *Tracker) refresh(status ownership.Status) {
	leads, followed := map[shard.ID]uint64{}, map[cluster.NodeID]bool{}
	for _, s := range t.c.Replicas.Shards() {
		if s.Leader {
			leads[s.Shard] = s.Term
		}
		if leader, known := t.followed(s); known {
			followed[leader] = true
		}
	}
	t.update(func() { t.mu.own.Status, t.mu.own.Leads, t.mu.followed = status, leads, followed })
}

// update makes a change with the lock held, and publishes the resulting view.
func (t *Tracker) update(change func()) {
	state := t.c.Cluster.State()
	members, now := state.Nodes(), t.c.Clock.Monotonic()
	t.mu.Lock()
	defer t.mu.Unlock()
	change()
	t.setMembers(members)
	reports := t.collect(members, now)
	reports.Shortage = state.Shortage(reports.FullNodes())
	reports.HungShortage = state.Shortage(reports.HungReplicaNodes())
	view := ownership.NewView(reports)
	t.publish(members)
	if before := t.view.Swap(view); before != nil && !slices.EqualFunc(before.Live, view.Live, isEquivalent) {
		t.announce()
	}
}

// isEquivalent reports whether two reports are equal, except for what changes all the time and decides no owner.
func isEquivalent(a, b ownership.Report) bool {
	a.Disk.Peak = b.Disk.Peak
	a.InFlight = b.InFlight
	a.Problems = b.Problems
	if slices.EqualFunc(
		a.Steps,
		b.Steps,
		func(s, t hang.Step) bool { return s.Kind == t.Kind && s.Overdue == t.Overdue },
	) {
		a.Steps = b.Steps
	}
	return reflect.DeepEqual(a, b)
}
