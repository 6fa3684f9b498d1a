package multiraft

import (
	"cmp"
	"slices"
	"time"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"
)

const (
	// deferredWait is how long a message off the critical path may be delayed: entries for a follower outside the
	// quorum, and commit notifications. A read contacts the leader, whose response flushes them.
	deferredWait = 100 * time.Millisecond
	// responseWait lets the response to a heartbeat travel with this node's own next heartbeats.
	responseWait = heartbeatInterval + TickInterval/5
	// ackLatencyMax is how quickly the quorum's followers must acknowledge entries. Otherwise no entries are delayed.
	ackLatencyMax = 10 * time.Millisecond
	// deferredEntriesMax bounds the delayed entries. Raft counts them as in flight, and a follower that lags far behind
	// cannot become leader.
	deferredEntriesMax = 64
	// changeTicks is how long nothing is delayed after a change of leader or membership, or a request for one.
	changeTicks = 2 * electionTicks
)

// sendDelay decides how long the messages of a Raft group may be delayed for batching. While a quorum acknowledges
// entries quickly, the other followers receive them in batches, with one frame and one fsync each. This is safe because
// Raft tolerates arbitrary message delays.
type sendDelay struct {
	quorum   []quorumFollower // form a quorum with the leader
	deferred []uint64         // the other up-to-date voters
	leader   uint64           // as of the last step
	ticks    int              // since the last change
}

// quorumFollower is a follower that receives entries immediately.
type quorumFollower struct {
	id      uint64
	fast    bool          // acknowledged the last timed entry within ackLatencyMax
	awaited uint64        // the entry being timed; 0 if none
	sent    time.Duration // when that entry was sent
}

// observe records the events of a step. nodeOf is Transport.NodeOf for this Raft group.
func (t *sendDelay) observe(r *Replica, events []Event, out *Effects, nodeOf func(replica uint64) string) {
	changed, ticks := out.MembershipChanged || r.leader != t.leader || r.leader == raft.None, 0
	for _, event := range events {
		switch e := event.(type) {
		case Receive:
			t.observeAck(e.Message, r.now)
		case Tick:
			ticks += e.Count
		case TransferLeader, ChangeMembership, Unreachable:
			changed = true
		}
	}
	t.ticks += ticks
	if changed {
		*t = sendDelay{leader: r.leader}
	} else if ticks > 0 && t.ticks >= changeTicks && r.settled {
		t.choose(r, nodeOf)
	}
}

// choose splits the up-to-date voters into quorum and deferred followers. All Raft groups of a node prefer the same
// nodes, so that the connections to the others stay idle.
func (t *sendDelay) choose(r *Replica, nodeOf func(uint64) string) {
	var upToDate []uint64
	r.node.WithProgress(func(id uint64, kind raft.ProgressType, p tracker.Progress) {
		if id != r.id && kind == raft.ProgressTypePeer && p.State == tracker.StateReplicate &&
			r.now-r.lastContact[id] <= inactiveAfter {
			upToDate = append(upToDate, id)
		}
	})
	needed := len(r.confState.GetVoters()) / 2
	if len(upToDate) <= needed || len(r.confState.GetVotersOutgoing()) > 0 {
		t.quorum, t.deferred = nil, nil
		return
	}
	slices.SortFunc(upToDate, func(a, b uint64) int { return cmp.Compare(nodeOf(a), nodeOf(b)) })
	t.deferred = upToDate[needed:]
	if slices.EqualFunc(t.quorum, upToDate[:needed], func(f quorumFollower, id uint64) bool { return f.id == id }) {
		return
	}
	t.quorum = make([]quorumFollower, needed)
	for i := range t.quorum {
		t.quorum[i].id = upToDate[i]
	}
}

func (t *sendDelay) observeAck(m *raftpb.Message, now time.Duration) {
	if m.GetType() != raftpb.MsgAppResp {
		return
	}
	if m.GetReject() { // a follower has to catch up
		*t = sendDelay{}
	}
	for i := range t.quorum {
		if f := &t.quorum[i]; f.id == m.GetFrom() && f.awaited != 0 && m.GetIndex() >= f.awaited {
			f.fast, f.awaited = now-f.sent <= ackLatencyMax, 0
		}
	}
}

// delayFor returns how long a message that is sent now may be delayed.
func (t *sendDelay) delayFor(m *raftpb.Message, now time.Duration) time.Duration {
	if t.ticks < changeTicks {
		return 0
	}
	switch m.GetType() {
	case raftpb.MsgHeartbeatResp:
		if len(m.GetContext()) == 0 { // not part of a read
			return responseWait
		}
	case raftpb.MsgApp:
		if t.mayDefer(m, now) || len(m.GetEntries()) == 0 && m.GetCommit() == m.GetIndex() {
			return deferredWait
		}
	default:
	}
	return 0
}

// mayDefer records that a MsgApp is being sent, and reports whether it may be delayed because the quorum does not need
// its receiver.
func (t *sendDelay) mayDefer(m *raftpb.Message, now time.Duration) bool {
	entries, allFast := m.GetEntries(), true
	for i := range t.quorum {
		f := &t.quorum[i]
		if f.id == m.GetTo() && f.awaited == 0 && len(entries) > 0 {
			f.awaited, f.sent = entries[len(entries)-1].GetIndex(), now
		}
		allFast = allFast && f.fast && (f.awaited == 0 || now-f.sent <= ackLatencyMax)
	}
	full := m.GetIndex()/deferredEntriesMax != (m.GetIndex()+uint64(len(entries)))/deferredEntriesMax
	return allFast && !full && slices.Contains(t.deferred, m.GetTo())
}
