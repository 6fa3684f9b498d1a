package multiraft

import "go.etcd.io/raft/v3/raftpb"

const (
	// abstainTicks is how long a former leader stays out of elections after its start, and after the last sign that
	// the others can elect a leader without it. It covers two of its pre-votes.
	abstainTicks = 4 * electionTicks
	// abstainTicksMax caps the abstention. It covers three elections with a slow disk.
	abstainTicksMax = 3 * backoffTicksMax
)

// abstention keeps a former leader out of elections. Its times are ticks since the replica's start.
type abstention struct {
	now, until int
	startTerm  uint64         // that was stored at the start
	mayHaveLed bool           // in that term or a later one; only then does it abstain
	responded  map[uint64]int // when each other replica last responded to a pre-vote
	rejected   bool           // one rejected it, and so may have entries that this replica lost
}

// planAbstention keeps a replica that may have led the last term out of the next election. No leader is left to
// reveal a lost tail of its log, and with its vote a lagging follower could win against the only one that has the
// entries. With fewer than three voters every election needs all of them anyway.
func (r *Replica) planAbstention() {
	r.abstention = abstention{
		until: abstainTicks, startTerm: r.term, mayHaveLed: r.hardState.vote == r.id, responded: map[uint64]int{},
	}
}

// filterWhileAbstaining reports whether a message must be hidden from raft because it would let the replica vote or
// win. That ends when there is a leader.
func (r *Replica) filterWhileAbstaining(m *raftpb.Message) bool {
	a := &r.abstention
	if r.leader == r.id {
		a.until = 0
	}
	if a.now >= a.until {
		return false
	}
	switch m.GetType() {
	case raftpb.MsgPreVoteResp:
		r.extendAbstention(m)
	case raftpb.MsgVote, raftpb.MsgPreVote:
		// A reverted disk does not show the terms that the replica led after its snapshot.
		a.mayHaveLed = a.mayHaveLed || m.GetLogTerm() > a.startTerm
	case raftpb.MsgVoteResp:
	case raftpb.MsgApp, raftpb.MsgHeartbeat:
		if m.GetTerm() >= r.term {
			a.until = 0
		}
		return false
	default:
		return false
	}
	return a.mayHaveLed && len(r.confState.GetVoters()) > 2
}

// extendAbstention gives the others more time while those that respond to pre-votes are a quorum. A replica with a slow
// disk responds without delay, and one that is down or abstains too does not respond.
func (r *Replica) extendAbstention(response *raftpb.Message) {
	a := &r.abstention
	a.responded[response.GetFrom()] = a.now
	a.rejected = a.rejected || response.GetReject()
	responds := func(id uint64) bool {
		at, ever := a.responded[id]
		return ever && a.now-at < abstainTicks
	}
	if a.rejected && r.othersFormQuorum(responds) {
		a.until = min(a.now+abstainTicks, abstainTicksMax)
	}
}
