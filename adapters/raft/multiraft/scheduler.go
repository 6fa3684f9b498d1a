package multiraft

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/hang"
	"github.com/raftmetrics/raftmetrics/ports/progress"
)

// group is a replica with its mailbox and the queue of its state machine. While it has events it is in Node.ready
// exactly once, until a worker has stepped it. So only one worker at a time steps its core, as in the scheduler of
// CockroachDB's store.
type group struct {
	node      *Node
	id        GroupID
	toMachine applyFunc
	core      *Replica     // guarded by stepping
	sendDelay sendDelay    // guarded by stepping
	settled   bool         // as last published; guarded by stepping
	solo      atomic.Bool  // reads need no confirmation: see Status.Solo
	confirmed atomic.Int64 // start of the newest confirmed fence, on the node's clock; 0: none
	stepBegan atomic.Int64 // of the running step, on the node's clock; 0: none
	closed    atomic.Bool  // the group is not stepped any more; set under mu

	incarnation atomic.Uint64 // see outbound.ShardStatus

	stepping sync.Mutex // held while a worker steps the group
	applying sync.Mutex // held while a worker applies to its state machine
	loading  sync.Mutex // held while a worker reads its log

	mu struct {
		sync.Mutex
		events  []Event
		spare   []Event // memory of the last batch, for reuse
		ticks   int
		queued  bool
		waiters map[Ticket]*waiter
		status  Status

		configuration cluster.Configuration // while Settled, as of the last tick
		leaderHeard   time.Duration         // when the last message of the leader arrived; 0 without a leader
		leaderChanged chan struct{}         // closed and replaced when this replica gains or loses leadership
	}
	apply struct {
		sync.Mutex
		items  []applyItem
		paused bool // Config.Pace was called for the next turn
		queued bool
	}
	snapshots snapshotWork

	stepLoop, applyLoop progress.Loop
}

func newGroup(n *Node, r replicaSpec, core *Replica) *group {
	g := &group{node: n, id: r.group, toMachine: r.apply, core: core}
	g.incarnation.Store(n.incarnations.Add(1))
	g.stepLoop = progress.Watch(n.cfg.Watchdog, hang.Raft, r.group.String())
	g.applyLoop = progress.Watch(n.cfg.Watchdog, hang.Apply, r.group.String())
	g.mu.waiters = map[Ticket]*waiter{}
	g.mu.leaderChanged = make(chan struct{})
	g.mu.status = core.Status()
	return g
}

// post adds an event that must not be lost to the mailbox.
func (g *group) post(e Event) {
	g.mu.Lock()
	g.mu.events = append(g.mu.events, e)
	g.wakeLocked()
}

// offer adds an event to the mailbox and registers w, if not nil, for the ticket's result. It returns false if the
// mailbox is full or the group is closed.
func (g *group) offer(e Event, ticket Ticket, w *waiter) bool {
	g.mu.Lock()
	if g.closed.Load() || len(g.mu.events) >= g.node.cfg.MailboxEventsMax {
		g.mu.Unlock()
		return false
	}
	if w != nil {
		g.mu.waiters[ticket] = w
	}
	g.mu.events = append(g.mu.events, e)
	g.wakeLocked()
	return true
}

func (g *group) wake() {
	g.mu.Lock()
	g.wakeLocked()
}

// wakeLocked queues the group and unlocks it. The queue has capacity for every group, so this never blocks.
func (g *group) wakeLocked() {
	queue := !g.mu.queued && !g.closed.Load()
	g.mu.queued = g.mu.queued || queue
	g.mu.Unlock()
	if queue {
		g.node.out.steps.Add(1)
		g.node.ready <- g
	}
}

// stepGroups is a worker. It takes the group that has waited longest, passes all its events to the core, and dispatches
// the effects.
func (n *Node) stepGroups(ctx context.Context) {
	var out Effects
	for {
		select {
		case <-ctx.Done():
			return
		case g := <-n.ready:
			if err := g.step(&out); err != nil {
				n.fail(err)
				return
			}
			n.finishStep()
		}
	}
}

func (g *group) step(out *Effects) error {
	g.stepping.Lock()
	defer g.stepping.Unlock()
	if g.closed.Load() {
		return nil
	}
	g.mu.Lock()
	events := g.mu.events
	g.mu.events, g.mu.spare = g.mu.spare, nil
	ticked := g.mu.ticks > 0
	if ticked {
		events = append(events, Tick{Count: g.mu.ticks})
		g.mu.ticks = 0
	}
	g.mu.Unlock()

	now := g.node.cfg.Clock.Monotonic()
	g.stepBegan.Store(int64(now))
	g.stepLoop.Begin()
	out.Reset()
	if err := g.core.Step(now, events, out); err != nil {
		return err
	}
	// Publish before any message or result is sent: its receiver may become a voter, or read the status.
	g.publish(ticked || out.MembershipChanged)
	if transport := g.node.cfg.Transport; transport != nil {
		g.sendDelay.observe(g.core, events, out, func(replica uint64) string { return transport.NodeOf(g.id, replica) })
	}
	g.dispatch(out)
	switch {
	case out.LogLost:
		g.close()
		g.node.cfg.LogLost(g.id)
	case out.Diverged:
		g.close()
		g.node.cfg.Diverged(g.id)
	case out.Abstains:
		g.node.cfg.Logger.Info().Stringer("raft_group", g.id).
			Msg("this replica may have led before the restart, so it abstains until it knows which log is the longest")
	}
	g.stepLoop.End()
	g.stepBegan.Store(0)

	clear(events)
	g.mu.Lock()
	g.mu.spare = events[:0]
	g.mu.queued = false
	if len(g.mu.events) > 0 || g.mu.ticks > 0 {
		g.wakeLocked()
		return nil
	}
	g.mu.Unlock()
	return nil
}

// isStuck reports whether the running step is overdue. The core can then reject no request, so that would wait for its
// deadline instead of going to another replica.
func (g *group) isStuck() bool {
	began := time.Duration(g.stepBegan.Load())
	return began > 0 && g.node.cfg.Clock.Monotonic()-began >= hang.Raft.Allowance()
}

// publish copies the core's status, and its members when they may have changed, to where other goroutines read them.
func (g *group) publish(members bool) {
	status := g.core.Status()
	g.solo.Store(status.Solo)
	var configuration cluster.Configuration
	members = members || status.Settled != g.settled
	if members {
		configuration, _ = g.core.Configuration()
	}
	g.settled = status.Settled
	g.mu.Lock()
	defer g.mu.Unlock()
	if status.Leads != g.mu.status.Leads {
		close(g.mu.leaderChanged)
		g.mu.leaderChanged = make(chan struct{})
	}
	if status.Leader != g.mu.status.Leader || status.Settled != g.mu.status.Settled {
		select {
		case g.node.leaderChanges <- struct{}{}:
		default:
		}
	}
	g.mu.status = status
	g.mu.leaderHeard = g.core.lastContact[status.Leader]
	if members {
		g.mu.configuration = configuration
	}
}

// dispatch carries out a step's effects, or queues them for other goroutines.
func (g *group) dispatch(out *Effects) {
	n := g.node
	if len(out.Appends) > 0 {
		n.log.add(g, out.Appends)
	}
	if n.cfg.Transport != nil && len(out.Send) > 0 {
		n.out.add(g, out.Send)
	}
	if len(out.Applies) > 0 || out.Install != nil {
		g.addApplies(out)
	}
	if out.Load != nil {
		n.loads <- pendingLoad{group: g, load: out.Load}
	}
	for _, d := range out.Done {
		g.complete(d.Ticket, result{group: g.id, outcome: d.Outcome, err: d.Err})
	}
	for _, r := range out.Reads {
		g.complete(r.Ticket, result{group: g.id, err: r.Err})
	}
	for _, b := range out.Batches {
		n.cfg.Observer.BatchProposed(b.Commands, b.Bytes)
	}
	g.dispatchSnapshots(out)
}

// waiter is a caller that waits for results.
type waiter struct {
	results chan result // buffered for all of them
}

type result struct {
	group   GroupID
	outcome []byte
	err     error
}

// complete sends a result to the caller that waits for the ticket, unless it canceled.
func (g *group) complete(t Ticket, a result) {
	g.mu.Lock()
	w := g.mu.waiters[t]
	delete(g.mu.waiters, t)
	g.mu.Unlock()
	if w != nil {
		w.results <- a
	}
}

// status returns the core's status after its last step.
func (g *group) status() Status {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.mu.status
}

// forget removes the caller that waited for the ticket.
func (g *group) forget(t Ticket) {
	g.mu.Lock()
	delete(g.mu.waiters, t)
	g.mu.Unlock()
}

// close stops the group and fails the callers that are still waiting.
func (g *group) close() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.closed.Store(true)
	g.failWaitersLocked(errAbandoned)
	g.solo.Store(false)
}

// failWaitersLocked ends the wait of all callers. The caller holds g.mu.
func (g *group) failWaitersLocked(err error) {
	for _, w := range g.mu.waiters {
		w.results <- result{group: g.id, err: err}
	}
	clear(g.mu.waiters)
}
