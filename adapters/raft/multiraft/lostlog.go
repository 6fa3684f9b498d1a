package multiraft

import (
	"bytes"
	"time"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/raftmetrics/raftmetrics/domain/shard"
)

// revealsLoss reports whether m shows that the log has lost entries that this replica acknowledged. A leader's
// heartbeat carries a commit index up to which this replica has acknowledged the log, so an intact log reaches it even
// if the message is old: committed entries are never replaced. (The commit index of a MsgApp may be beyond the log's
// end.)
func (r *Replica) revealsLoss(m *raftpb.Message) bool {
	return m.GetType() == raftpb.MsgHeartbeat && m.GetCommit() > r.view.last
}

// ignoredHeartbeatsMax is how many heartbeats a leader may send without a response before it is clear that it has a
// quorum without this replica. It covers twice the two election timeouts after which CheckQuorum makes any other leader
// step down.
const ignoredHeartbeatsMax = 4 * electionTicks / heartbeatTicks

// loss tracks the acknowledged entries that a replica's log has lost.
type loss struct {
	leader, term  uint64        // the leader that relies on them
	index         uint64        // the last lost entry
	heartbeats    int           // that leader's heartbeats since, at most one per interval
	lastHeartbeat time.Duration // when the last of these arrived
}

// filterAfterLoss reports whether a message must be hidden from raft because the log has lost entries. The replica does
// not respond to the leader that relies on them. If that leader needs it for a quorum, it steps down, and the next
// leader resends the entries. Otherwise the group continues without this replica, which then retires. Until it has the
// entries, it does not become leader or vote for a candidate that may also lack them.
func (r *Replica) filterAfterLoss(m *raftpb.Message, out *Effects) bool {
	l := &r.loss
	if r.revealsLoss(m) {
		if m.GetTerm() > l.term {
			*l = loss{leader: m.GetFrom(), term: m.GetTerm(), index: l.index}
		}
		l.index = max(l.index, m.GetCommit())
		if m.GetTerm() == l.term && (l.heartbeats == 0 || r.now/heartbeatInterval > l.lastHeartbeat/heartbeatInterval) {
			l.heartbeats++
			l.lastHeartbeat = r.now
		}
		if l.heartbeats > ignoredHeartbeatsMax || r.role == raft.StateLeader {
			r.retire(l.index, out)
		}
		return true
	}
	if l.index <= r.view.last {
		return false
	}
	switch m.GetType() {
	case raftpb.MsgVote, raftpb.MsgPreVote:
		return m.GetFrom() != l.leader
	case raftpb.MsgVoteResp, raftpb.MsgPreVoteResp:
		return true
	default:
		return m.GetTerm() <= l.term
	}
}

// conflictsWithCommitted reports whether a leader's entries, or the history of its snapshot, differ from what this
// replica has applied or is replaying after its start. Every leader is elected with all committed entries, so a
// conflict means that the quorum has lost some. Leaders of earlier terms may legitimately differ.
func (r *Replica) conflictsWithCommitted(m *raftpb.Message) bool {
	if m.GetTerm() < r.term {
		return false
	}
	switch m.GetType() {
	case raftpb.MsgSnap:
		return r.contradictsCommitted(m)
	case raftpb.MsgApp:
		return r.appendConflicts(m, max(r.applied, r.recovered))
	default:
		return false
	}
}

// appendConflicts reports whether an append differs from the log up to a committed index.
func (r *Replica) appendConflicts(m *raftpb.Message, committed uint64) bool {
	differs := func(index, term uint64) bool {
		switch {
		case index > committed:
			return false
		case index < r.view.truncated.Index:
			return r.view.history.Contradicts(shard.History{{Index: index, Term: term}})
		}
		return r.view.pointAt(index).Term != term
	}
	if differs(m.GetIndex(), m.GetLogTerm()) {
		return true
	}
	var shared *raftpb.Entry // the last one with data that the log has too
	for _, e := range m.GetEntries() {
		if differs(e.GetIndex(), e.GetTerm()) {
			return true
		}
		if e.GetIndex() > r.view.truncated.Index && e.GetIndex() <= committed && len(e.GetData()) > 0 {
			shared = e
		}
	}
	if shared == nil {
		return false
	}
	// A reverted quorum has also forgotten its terms, and may use one again. Log times make the data differ.
	own, err := r.view.read(shared.GetIndex(), shared.GetIndex()+1, 0)
	return err == nil && !bytes.Equal(own[0].GetData(), shared.GetData())
}

// acksBeyondLog reports whether a follower acknowledges entries that this leader does not have. Such a follower has
// committed entries that the quorum has lost, and raft would count them as this leader's.
func (r *Replica) acksBeyondLog(m *raftpb.Message) bool {
	return m.GetType() == raftpb.MsgAppResp && r.role == raft.StateLeader && m.GetTerm() == r.term && !m.GetReject() &&
		m.GetIndex() > r.view.last
}

// markDiverged stops a replica that has committed entries which the quorum has lost. The entries are kept.
func (r *Replica) markDiverged() {
	r.diverged = true
	r.role, r.leader, r.settled = raft.StateFollower, raft.None, false
}

// retire stops a replica whose log has lost entries up to the index committed. It no longer sends or processes
// anything. The write resets the log to that index, so the replica does not run after a restart either: recovery finds
// that the state is behind the log.
func (r *Replica) retire(committed uint64, out *Effects) {
	at := LogPoint{Index: committed, Term: r.hardState.term}
	r.retired = &Append{Write: LogWrite{
		Group: r.group, Reset: &at, HardState: &raftpb.HardState{
			Term: new(at.Term), Vote: new(uint64(0)), Commit: new(at.Index),
		},
	}}
	out.Appends = append(out.Appends, r.retired)
	r.role, r.leader, r.settled = raft.StateFollower, raft.None, false
}
