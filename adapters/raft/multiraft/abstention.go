package multiraft

import (
	"cmp"
	"maps"
	"slices"

	"go.etcd.io/raft/v3/raftpb"
)

const (
	// abstainTicks is how long a former leader waits for a voter that does not respond. It covers two of its pre-votes.
	abstainTicks = 4 * electionTicks
	// abstainTicksMax caps the abstention. It covers three elections with a slow disk.
	abstainTicksMax = 3 * backoffTicksMax
)

// abstention keeps a former leader from electing a candidate, itself included, while another voter may have a longer
// log. No leader is left to reveal a lost tail of its own log, so its vote could let a lagging follower win against the
// only one that has the entries. Its times are raft's ticks since the replica's start.
type abstention struct {
	now        int
	startTerm  uint64              // that was stored at the start
	mayHaveLed bool                // in that term or a later one; only then does it abstain
	logEnds    map[uint64]LogPoint // of the other voters; zero for a log that has nothing to wait for
	responded  map[uint64]int      // when each of them last showed that it receives messages
	isReported bool
}

func (r *Replica) planAbstention() {
	r.abstention = abstention{
		startTerm: r.term, mayHaveLed: r.hardState.vote == r.id,
		logEnds: map[uint64]LogPoint{}, responded: map[uint64]int{},
	}
}

// filterWhileAbstaining reports whether a message must be hidden from raft because it would help the wrong candidate.
// That ends when there is a leader. With fewer than three voters every election needs all of them anyway.
func (r *Replica) filterWhileAbstaining(m *raftpb.Message, out *Effects) bool {
	a := &r.abstention
	isFromLeader := m.GetType() == raftpb.MsgApp || m.GetType() == raftpb.MsgHeartbeat
	if r.leader == r.id || (isFromLeader && m.GetTerm() >= r.term) {
		a.now = abstainTicksMax
	}
	if a.now >= abstainTicksMax {
		return false
	}
	candidate, isElection := r.observeElection(m)
	if !isElection || !a.mayHaveLed || len(r.confState.GetVoters()) <= 2 || !r.mayAnyVoterExceed(candidate) {
		return false
	}
	if m.GetReject() && a.now >= abstainTicks { // A voter that never campaigns may only be in a later term.
		return false
	}
	if !a.isReported {
		a.isReported = true
		out.Abstains = true
	}
	return true
}

// observeElection records what a message shows of its sender. It returns the end of the candidate's log, or false if
// the message is not part of an election.
func (r *Replica) observeElection(m *raftpb.Message) (candidate LogPoint, isElection bool) {
	a, from := &r.abstention, m.GetFrom()
	switch m.GetType() {
	case raftpb.MsgPreVote, raftpb.MsgVote:
		// A reverted disk does not show the terms that the replica led after its snapshot.
		a.mayHaveLed = a.mayHaveLed || m.GetLogTerm() > a.startTerm
		candidate = LogPoint{Index: m.GetIndex(), Term: m.GetLogTerm()}
		a.logEnds[from] = candidate
		if m.GetType() == raftpb.MsgVote { // It has won a pre-vote.
			a.responded[from] = a.now
		} else if r.contradictsCommitted(m) { // It cannot win; see receivePreVote.
			a.logEnds[from] = LogPoint{}
		}
		return candidate, true
	case raftpb.MsgPreVoteResp, raftpb.MsgVoteResp:
		a.responded[from] = a.now
		if !m.GetReject() { // Its log is no longer than this replica's.
			a.logEnds[from] = LogPoint{}
		}
		return r.view.pointAt(r.view.last), true
	default:
		return LogPoint{}, false
	}
}

// mayAnyVoterExceed reports whether a voter that may be running has a log that is unknown, or ends after candidate.
func (r *Replica) mayAnyVoterExceed(candidate LogPoint) bool {
	a := &r.abstention
	candidates := slices.Collect(maps.Keys(a.logEnds)) // A reverted disk may not know that they are voters.
	voters := slices.Concat(r.confState.GetVoters(), r.confState.GetVotersOutgoing(), candidates)
	return slices.ContainsFunc(voters, func(id uint64) bool {
		if id == r.id || a.now-a.responded[id] >= abstainTicks {
			return false
		}
		end, isKnown := a.logEnds[id]
		return !isKnown || cmp.Or(cmp.Compare(end.Term, candidate.Term), cmp.Compare(end.Index, candidate.Index)) > 0
	})
}
