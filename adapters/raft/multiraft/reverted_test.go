package multiraft

import (
	"testing"

	"go.etcd.io/raft/v3/raftpb"
)

// revertQuorum reverts two replicas, and returns the third, which is down and has much later terms.
func revertQuorum(t *testing.T) (*testCluster, *member) {
	t.Helper()
	c := newCluster(t, Limits{}, 1, 2, 3)
	c.quorumLostEntries = true
	first := c.leader()
	begin, term := first.core.view.last, first.core.term
	for c.leader().core.term < 3*skippedTermsMax {
		for _, m := range c.members {
			c.start(m)
		}
		c.commit("early", 1)
	}
	late := c.others(c.leader())[0]
	late.checkpoint()
	late.down = true
	for _, m := range c.others(late) {
		m.cutLog(begin)
		m.log.mu.groups[testGroup].state.HardState = &raftpb.HardState{Term: new(term), Commit: new(begin)}
		c.start(m)
	}
	return c, late
}

func (c *testCluster) wantQuorumRuns(late *member) {
	c.t.Helper()
	if q := c.others(late); q[0].diverged || q[1].diverged {
		c.t.Fatalf("diverged: %v and %v in the quorum, %v outside", q[0].diverged, q[1].diverged, late.diverged)
	}
}

func TestVoterThatStillAppliesRejectsDivergedReplica(t *testing.T) {
	forSeeds(t, func(t *testing.T, _ int) {
		t.Helper()
		c, late := revertQuorum(t)
		for _, m := range c.others(late) {
			m.holdApplies = true
		}
		c.releaseApplies(c.electWithin(20 * electionTicks))
		c.commit("late", 3)
		c.start(late)
		appends := 0 // A leader and a follower that differ at a committed entry exchange them without end.
		c.drop = func(m *raftpb.Message) bool {
			if m.GetType() != raftpb.MsgApp {
				return false
			}
			appends++
			return appends%100 == 0
		}
		c.pass(5 * electionTicks)
		for _, m := range c.others(late) {
			c.releaseApplies(m)
		}
		c.pass(20 * electionTicks)
		c.wantQuorumRuns(late)
	})
}

// TestLateVoteRequestRespectsLeader delays the requests of a candidate that won its pre-vote before the quorum went on.
func TestLateVoteRequestRespectsLeader(t *testing.T) {
	forSeeds(t, func(t *testing.T, _ int) {
		t.Helper()
		c, late := revertQuorum(t)
		c.start(late)
		c.drop = func(*raftpb.Message) bool { return true }
		c.pass(abstainTicks)
		var delayed []*raftpb.Message
		c.drop = func(m *raftpb.Message) bool {
			if m.GetType() != raftpb.MsgVote {
				return false
			}
			delayed = append(delayed, m)
			return true
		}
		for ticks := 0; len(delayed) == 0; ticks++ {
			if ticks > 20*electionTicks {
				t.Fatal("the replica does not campaign")
			}
			c.step(late, Tick{Count: 1})
			c.settle()
		}
		c.drop, late.down = nil, true // paused
		c.commit("late", 1)
		late.down = false
		for _, m := range delayed {
			c.send(late, m)
		}
		c.settle()
		c.pass(20 * electionTicks)
		c.wantQuorumRuns(late)
	})
}

// TestGrownGroupSkipsTerms restarts replicas whose stored states are from before the group had three voters.
func TestGrownGroupSkipsTerms(t *testing.T) {
	c := newCluster(t, Limits{}, 1)
	l := c.leader()
	for id := uint64(2); id <= 3; id++ {
		c.add(CreateJoiner(testGroup, id), id)
		c.change(l, Ticket(2*id), raftpb.ConfChangeAddLearnerNode, id)
		c.pass(2 * electionTicks)
		c.change(l, Ticket(2*id+1), raftpb.ConfChangeAddNode, id)
	}
	c.commit("x", 3)
	before := l.core.term
	for _, m := range c.members {
		c.start(m)
	}
	if l = c.leader(); l.core.term < before+4 {
		t.Fatalf("term %d after %d, with voters %v", l.core.term, before, l.core.confState.GetVoters())
	}
}

func TestRestartedFollowerDeposesNobody(t *testing.T) {
	forSeeds(t, func(t *testing.T, _ int) {
		t.Helper()
		c := newCluster(t, Limits{}, 1, 2, 3)
		l := c.leader()
		term, f := l.core.term, c.others(l)[0]
		c.drop = func(m *raftpb.Message) bool { return m.GetFrom() == l.id && m.GetTo() == f.id }
		c.start(f)
		c.pass(10 * electionTicks)
		c.drop = nil
		if got := c.leader().core.term; got != term {
			t.Fatalf("term %d, want %d", got, term)
		}
	})
}

// TestLeaderRevertedToFollowerElectsNoLaggingReplica restarts a leader at once from a snapshot that precedes its
// election. Only one follower has its last entry.
func TestLeaderRevertedToFollowerElectsNoLaggingReplica(t *testing.T) {
	forSeeds(t, func(t *testing.T, _ int) {
		t.Helper()
		c := newCluster(t, Limits{}, 1, 2, 3)
		intact := c.leader()
		lost, lags := c.others(intact)[0], c.others(intact)[1]
		snapshot := lost.log.mu.groups[testGroup].state
		c.step(intact, TransferLeader{To: lost.id})
		c.pass(electionTicks)
		c.commitWithout(lost, lags)
		lost.down = true
		lost.cutLog(snapshot.Last)
		lost.log.mu.groups[testGroup].state.HardState = snapshot.HardState
		c.start(lost)
		if next := c.leader(); next != intact {
			t.Fatalf("member %d leads, want %d, which alone has the acknowledged entry", next.id, intact.id)
		}
		c.pass(electionTicks)
		c.wantApplied(lost, "x")
	})
}
