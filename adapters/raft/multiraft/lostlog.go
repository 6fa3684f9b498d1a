package multiraft

import (
	"slices"
	"time"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
)

// lacks reports whether the log has lost entries that this replica acknowledged. A leader's heartbeat names a commit
// index up to which this replica has acknowledged the log, so an intact log reaches it, also when the message is old:
// committed entries are never replaced. (The commit index of a MsgApp may be beyond the log's end.)
func (r *Replica) lacks(m *raftpb.Message) bool {
	return m.GetType() == raftpb.MsgHeartbeat && m.GetCommit() > r.view.last
}

// silentBeats is how many heartbeats a leader may send without an answer before it is clear that it has a majority without
// this replica: twice those of the two election timeouts after which CheckQuorum ends any other leader.
const silentBeats = 4 * electionTicks / heartbeatTicks

// loss is what a replica knows of entries that its log has lost.
type loss struct {
	leader, term uint64        // who counts on them
	index        uint64        // the last of them
	beats        int           // heartbeats of that leader since, no more than one in each interval
	heard        time.Duration // when the last of these came
}

// withholds reports whether raft must not see a message, because the log lacks entries. The replica does not answer the
// leader that counts on them. If that leader needs it for a majority, it steps down; the next one sends the entries again.
// Otherwise the others do without this replica, which then retires. Until it has the entries, it votes for nobody who may
// lack them too, and does not lead.
func (r *Replica) withholds(m *raftpb.Message, out *Effects) bool {
	l := &r.loss
	if r.lacks(m) {
		if m.GetTerm() > l.term {
			*l = loss{leader: m.GetFrom(), term: m.GetTerm(), index: l.index}
		}
		l.index = max(l.index, m.GetCommit())
		if m.GetTerm() == l.term && (l.beats == 0 || r.now-l.heard >= heartbeatTicks*TickInterval) {
			l.beats++
			l.heard = r.now
		}
		if l.beats > silentBeats || r.role == raft.StateLeader {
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

// contradicts reports whether a leader has other entries than this replica has applied. Every leader is elected with all
// committed entries, so a majority has lost some. Leaders of earlier terms may have others.
func (r *Replica) contradicts(m *raftpb.Message) bool {
	if m.GetType() != raftpb.MsgApp || m.GetTerm() < r.term {
		return false
	}
	differs := func(index, term uint64) bool {
		if index < r.view.truncated.Index || index > r.applied {
			return false
		}
		have, err := r.view.Term(index)
		return err == nil && have != term
	}
	return differs(m.GetIndex(), m.GetLogTerm()) ||
		slices.ContainsFunc(m.GetEntries(), func(e *raftpb.Entry) bool { return differs(e.GetIndex(), e.GetTerm()) })
}

// isBeyond reports whether a follower acknowledges entries that this leader does not have. It has committed ones then
// that a majority has lost. Raft would count them as this leader's.
func (r *Replica) isBeyond(m *raftpb.Message) bool {
	return m.GetType() == raftpb.MsgAppResp && r.role == raft.StateLeader && m.GetTerm() == r.term && !m.GetReject() && m.GetIndex() > r.view.last
}

// setApart ends the replica, which has committed entries that a majority has lost. It keeps them.
func (r *Replica) setApart() {
	r.apart = true
	r.role, r.leader, r.settled = raft.StateFollower, raft.None, false
}

// retire ends the replica, whose log has lost entries before the index committed. From now on it sends and processes
// nothing. The write resets the log to that index, so the replica does not run after a restart either: recovery finds that
// the state is behind the log.
func (r *Replica) retire(committed uint64, out *Effects) {
	at := LogPoint{Index: committed, Term: r.hardState.term}
	r.retired = &Append{Write: LogWrite{
		Group: r.group, Reset: &at, HardState: &raftpb.HardState{Term: new(at.Term), Vote: new(uint64(0)), Commit: new(at.Index)},
	}}
	out.Appends = append(out.Appends, r.retired)
	r.role, r.leader, r.settled = raft.StateFollower, raft.None, false
}
