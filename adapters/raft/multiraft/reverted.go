package multiraft

import (
	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"
)

// skippedTermsMax bounds the terms that one election skips. It is also the odds against two of them choosing alike.
const skippedTermsMax = 9973

// planTermSkip chooses how many terms the replica skips if it campaigns before it has seen a leader. A new group has no
// terms to forget.
func (r *Replica) planTermSkip(random uint64) {
	if r.term > foundingPoint.Term {
		r.election.termsToSkip = 1 + random%skippedTermsMax
	}
}

// skipTerms moves a candidacy that has just begun to a random later term. A reverted quorum would otherwise use the
// terms again that it has forgotten, and raft takes entries of equal index and term for equal.
func (r *Replica) skipTerms() {
	e := &r.election
	if e.termsToSkip == 0 {
		return
	}
	switch s := r.node.BasicStatus(); {
	case s.Lead != raft.None:
		e.termsToSkip = 0
	case s.RaftState == raft.StateCandidate && len(r.confState.GetVoters()) > 2: // Else all are in the quorum.
		// This message starts an election without repeating the pre-vote.
		term := s.GetTerm() + e.termsToSkip
		r.step(&raftpb.Message{Type: raftpb.MsgTimeoutNow.Enum(), To: new(r.id), Term: &term})
		e.termsToSkip, e.skippedTo = 0, term+1
	}
}

// receivePreVote has raft reject a candidate whose log differs from what this replica has committed, however late its
// terms are. It could win only after the quorum was reverted, and would then stop all replicas that have continued.
func (r *Replica) receivePreVote(m *raftpb.Message) {
	if r.contradictsCommitted(m) {
		m = proto.CloneOf(m)
		m.Index, m.LogTerm = nil, nil // Raft rejects an empty log.
	}
	r.step(m)
}
