package multiraft

import (
	"context"
	"fmt"
	"slices"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

var _ outbound.Replication = (*Node)(nil)

// errAbandoned is returned to callers that are still waiting when the node stops.
var errAbandoned = outbound.ErrAmbiguous.WithCause(errStopped)

// errStuck is returned to callers that are still waiting when a step becomes overdue. It may yet handle their events.
var errStuck = outbound.ErrAmbiguous.WithCause(errImpaired)

// Propose implements outbound.Replication. It also returns Exhausted (proposal_queue_full) and TooLarge
// (command_too_large); nothing was proposed then.
func (n *Node) Propose(ctx context.Context, id shard.ID, command []byte) ([]byte, error) {
	return n.propose(ctx, GroupOf(id), command)
}

func (n *Node) propose(ctx context.Context, id GroupID, command []byte) ([]byte, error) {
	g := n.group(id)
	if g == nil || ctx.Err() != nil {
		return nil, outbound.ErrNotProposed
	}
	since := n.cfg.Clock.Monotonic()
	deadline := n.deadline(ctx, since)
	outcome, err := n.request(ctx, g, func(t Ticket) Event {
		return Propose{Ticket: t, Command: command, Deadline: deadline}
	})
	n.cfg.Observer.ProposalFinished(n.cfg.Clock.Monotonic()-since, err)
	return outcome, err
}

// request passes an event to a Raft group and waits for its ProposalDone.
func (n *Node) request(ctx context.Context, g *group, event func(Ticket) Event) ([]byte, error) {
	n.inFlight.Add(1)
	defer n.proposalEnded()
	w := &waiter{results: make(chan result, 1)}
	ticket := Ticket(n.tickets.Add(1))
	if err := n.offer(g, event(ticket), ticket, w); err != nil {
		return nil, err
	}
	select {
	case a := <-w.results:
		return a.outcome, a.err
	case <-ctx.Done():
		g.forget(ticket)
		return nil, outbound.ErrAmbiguous.WithCause(context.Cause(ctx))
	}
}

// offer passes an event to a Raft group, which will send the result to w. On error, the group has not received the
// event.
func (n *Node) offer(g *group, e Event, ticket Ticket, w *waiter) error {
	switch {
	case n.stopping.Load() || g.isStuck():
		return outbound.ErrNotProposed
	case g.offer(e, ticket, w):
		return nil
	case n.stopping.Load() || g.closed.Load():
		return outbound.ErrNotProposed
	}
	return errQueueFull
}

// ProposeEach implements outbound.Replication.
func (n *Node) ProposeEach(
	ctx context.Context, commands []outbound.ShardCommand, done func(i int, outcome []byte, err error),
) {
	since := n.cfg.Clock.Monotonic()
	deadline := n.deadline(ctx, since)
	w := &waiter{results: make(chan result, len(commands))}
	first := Ticket(n.tickets.Add(uint64(len(commands)))) - Ticket(len(commands)) + 1
	open := make(map[GroupID]int, len(commands))
	end := func(i int, outcome []byte, err error) {
		n.proposalEnded()
		n.cfg.Observer.ProposalFinished(n.cfg.Clock.Monotonic()-since, err)
		done(i, outcome, err)
	}
	n.inFlight.Add(int64(len(commands)))
	for i, c := range commands {
		g, ticket := n.group(GroupOf(c.Shard)), first+Ticket(i)
		if g == nil || ctx.Err() != nil {
			end(i, nil, outbound.ErrNotProposed)
			continue
		}
		if err := n.offer(g, Propose{Ticket: ticket, Command: c.Command, Deadline: deadline}, ticket, w); err != nil {
			end(i, nil, err)
			continue
		}
		open[g.id] = i
	}
	for len(open) > 0 {
		select {
		case a := <-w.results:
			i := open[a.group]
			delete(open, a.group)
			end(i, a.outcome, a.err)
		case <-ctx.Done():
			for id, i := range open {
				if g := n.group(id); g != nil {
					g.forget(first + Ticket(i))
				}
				end(i, nil, outbound.ErrAmbiguous.WithCause(context.Cause(ctx)))
			}
			return
		}
	}
}

func (n *Node) proposalEnded() {
	if n.inFlight.Add(-1) == 0 && n.stopping.Load() {
		select {
		case n.idle <- struct{}{}:
		default:
		}
	}
}

// deadlineMargin is how long before its context's deadline a queued request is rejected, so that the caller learns that
// it was definitely not proposed.
const deadlineMargin = 2 * TickInterval

// deadline converts a context's deadline to the cores' clock; 0 when it has none.
func (n *Node) deadline(ctx context.Context, now time.Duration) time.Duration {
	at, ok := ctx.Deadline()
	if !ok {
		return 0
	}
	left := at.Sub(n.cfg.Clock.Now())
	return now + max(left-deadlineMargin, left/2)
}

// Fence implements outbound.Replication. A shard led by a local sole voter needs no confirmation: every acknowledged
// write was applied here first, and no other replica can acknowledge anything.
func (n *Node) Fence(ctx context.Context, shards []shard.ID) error {
	var pending []*group
	groups := n.groups.Load().byID
	for _, id := range shards {
		g := groups[GroupOf(id)]
		if g == nil {
			return noReadLeader([]shard.ID{id}, nil)
		}
		if !g.solo.Load() {
			pending = append(pending, g)
		}
	}
	if len(pending) == 0 {
		return nil
	}
	return n.fence(ctx, pending)
}

func (n *Node) fence(ctx context.Context, pending []*group) error {
	if n.stopping.Load() {
		return noReadLeader(shardsOf(pending), errStopped)
	}
	now := n.cfg.Clock.Monotonic()
	deadline := n.deadline(ctx, now)
	w := &waiter{results: make(chan result, len(pending))}
	first := Ticket(n.tickets.Add(uint64(len(pending)))) - Ticket(len(pending)) + 1
	waiting := make(map[GroupID]Ticket, len(pending))
	defer func() {
		for _, g := range pending {
			if t, open := waiting[g.id]; open {
				g.forget(t)
			}
		}
	}()
	var failed []shard.ID
	var cause error
	for i, g := range pending {
		if g.isStuck() {
			failed, cause = append(failed, shardOf(g)), errImpaired
			continue
		}
		t := first + Ticket(i)
		if !g.offer(Read{Ticket: t, Deadline: deadline}, t, w) {
			if n.stopping.Load() || g.closed.Load() {
				return noReadLeader(shardsOf(pending), errStopped)
			}
			return errReadsFull
		}
		waiting[g.id] = t
	}
	for len(waiting) > 0 {
		select {
		case a := <-w.results:
			delete(waiting, a.group)
			if a.err != nil {
				id, _ := a.group.Shard()
				failed, cause = append(failed, id), a.err
			} else if g := n.group(a.group); g != nil {
				g.confirm(now)
			}
		case <-ctx.Done():
			for _, g := range pending {
				if _, open := waiting[g.id]; open {
					failed = append(failed, shardOf(g))
				}
			}
			return fmt.Errorf("wait for a leader to confirm a read: %w",
				outbound.WaitError(ctx, noReadLeader(failed, context.Cause(ctx))))
		}
	}
	switch {
	case len(failed) == 0:
		return nil
	case fault.KindOf(cause) == fault.Exhausted:
		return cause
	}
	return noReadLeader(failed, cause)
}

func shardsOf(groups []*group) []shard.ID {
	ids := make([]shard.ID, len(groups))
	for i, g := range groups {
		ids[i] = shardOf(g)
	}
	return ids
}

func noReadLeader(shards []shard.ID, cause error) *fault.Error {
	slices.Sort(shards)
	return errNoReadLeader.WithDetail("shards", shards).WithCause(cause)
}

// confirm records that a fence which started at start was confirmed.
func (g *group) confirm(start time.Duration) {
	for {
		have := g.confirmed.Load()
		if int64(start) <= have || g.confirmed.CompareAndSwap(have, int64(start)) {
			return
		}
	}
}

// Freshness implements outbound.Replication: the time since the last confirmed fence started. Raft's heartbeats
// cannot replace it, because they never name a commit index beyond the entries that the receiver has.
func (n *Node) Freshness(id shard.ID) (age time.Duration, known bool) {
	g := n.group(GroupOf(id))
	if g == nil {
		return 0, false
	}
	if g.solo.Load() {
		return 0, true
	}
	at := g.confirmed.Load()
	return n.cfg.Clock.Monotonic() - time.Duration(at), at != 0
}

// LeaderSilence returns the time since the last message from the leader of a shard, or false if this node follows none.
func (n *Node) LeaderSilence(id shard.ID) (silence time.Duration, follows bool) {
	g := n.group(GroupOf(id))
	if g == nil {
		return 0, false
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	return n.cfg.Clock.Monotonic() - g.mu.leaderHeard, g.mu.leaderHeard > 0 && !g.mu.status.Leads
}

// Durable implements outbound.Replication.
func (n *Node) Durable(id shard.ID, index uint64) {
	n.durable(GroupOf(id), index)
}

func (n *Node) durable(id GroupID, index uint64) {
	if g := n.group(id); g != nil && !n.stopping.Load() {
		g.post(Durable{Index: index})
	}
}

// Shards implements outbound.Replication.
func (n *Node) Shards() []outbound.ShardStatus {
	groups := n.groups.Load().list
	list := make([]outbound.ShardStatus, 0, len(groups))
	for _, g := range groups {
		if id, ok := g.id.Shard(); ok {
			list = append(list, g.shardStatus(id))
		}
	}
	return list
}

// Meta returns the status of this node's replica of the meta group, as if that were a shard, and whether there is one.
func (n *Node) Meta() (outbound.ShardStatus, bool) {
	g := n.group(MetaGroup)
	if g == nil {
		return outbound.ShardStatus{}, false
	}
	return g.shardStatus(0), true
}

// Shard implements outbound.Replication.
func (n *Node) Shard(id shard.ID) (outbound.ShardStatus, bool) {
	g := n.group(GroupOf(id))
	if g == nil {
		return outbound.ShardStatus{}, false
	}
	return g.shardStatus(id), true
}

func (g *group) shardStatus(id shard.ID) outbound.ShardStatus {
	s := g.status()
	return outbound.ShardStatus{
		Shard: id, Learner: !s.Voter, Leader: s.Leads, Serving: s.Leader != 0 && (s.Settled || !s.Leads),
		CaughtUp: s.CaughtUp, LeaderReplica: s.Leader, Term: s.Term, Commit: s.Commit, Applied: s.Applied,
		SharesHistory: s.SharesHistory, Incarnation: g.incarnation.Load(),
	}
}

// Receive takes ownership of a message from another node and delivers it. It drops the message if the Raft group has no
// local replica or its mailbox is full.
func (n *Node) Receive(group GroupID, m *raftpb.Message) {
	if g := n.group(group); g != nil {
		g.offer(Receive{Message: m}, 0, nil)
	}
}

// Lost reports a message that the transport could not deliver. The leader then stops sending entries, and stops waiting
// for a snapshot, until the replica responds again.
func (n *Node) Lost(group GroupID, m *raftpb.Message) {
	g := n.group(group)
	if g == nil {
		return
	}
	if m.GetType() == raftpb.MsgSnap {
		g.offer(SnapshotSent{To: m.GetTo(), Failed: true}, 0, nil)
		return
	}
	g.offer(Unreachable{Replica: m.GetTo()}, 0, nil)
}
