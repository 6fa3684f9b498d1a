package multiraft

import (
	"slices"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
)

// backoffTicksMax caps what is added to a candidate's election timeout. With fsyncs of 5 s a vote takes up to 10 s,
// because it first waits for the write in progress.
const backoffTicksMax = 15 * electionTicks

// election adapts raft's fixed election timeout to the time that votes take to reach the disk; see DESIGN.md.
type election struct {
	unsyncedVote *Append // the newest write of a term or vote, until it is durable
	termTicks    int     // since the term began
	backoffTicks int     // that are still to be withheld from raft while it is a candidate
	termsToSkip  uint64  // see skipTerms
	skippedTo    uint64  // the term of that candidacy
}

// isStalled reports whether a vote takes longer than any candidate waits. The replica then stops responding to
// pre-votes, so that a former leader does not abstain for its sake.
func (e *election) isStalled() bool { return e.unsyncedVote != nil && e.termTicks > backoffTicksMax }

// tickRaft advances raft's clock by one tick, unless that would give up an election whose votes are being written.
func (r *Replica) tickRaft() {
	e := &r.election
	e.termTicks++
	switch {
	case r.leader != raft.None:
		e.backoffTicks = 0
	case e.unsyncedVote != nil:
		return
	case r.role == raft.StateFollower && r.isSoleVoter(): // Step decides when it campaigns.
		return
	case r.role == raft.StateCandidate && e.backoffTicks > 0:
		e.backoffTicks--
		return
	}
	r.abstention.now++ // Without ticks the replica sends no pre-votes, so the silence of others means nothing.
	r.node.Tick()
}

// backOff extends the election timeout by twice the time that a vote took, so that the next one is in time.
func (r *Replica) backOff(vote *raftpb.Message) {
	e := &r.election
	if vote.GetTerm() == r.term && !vote.GetReject() {
		e.backoffTicks = max(e.backoffTicks, min(2*e.termTicks, backoffTicksMax))
	}
}

// deliverPreVotes delivers the responses to pre-votes, which promise nothing and so need no write, and returns the
// other responses. A replica that is still writing its vote rejects pre-votes, because a new term would void that vote.
func (r *Replica) deliverPreVotes(responses []*raftpb.Message, out *Effects) []*raftpb.Message {
	isPreVote := func(m *raftpb.Message) bool { return m.GetType() == raftpb.MsgPreVoteResp }
	for _, m := range responses {
		if !isPreVote(m) || r.election.isStalled() {
			continue
		}
		if r.election.unsyncedVote != nil {
			m.Reject = new(true)
			m.Term = new(r.term)
		}
		r.deliver([]*raftpb.Message{m}, out)
	}
	return slices.DeleteFunc(responses, isPreVote)
}
