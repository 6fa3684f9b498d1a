package multiraft

import (
	"fmt"
	"slices"
	"testing"

	"go.etcd.io/raft/v3/raftpb"
)

// cutLog removes the entries after last from the log of a stopped member, like a disk that loses its last writes. The
// vote is kept.
func (m *member) cutLog(last uint64) {
	g := m.log.mu.groups[testGroup]
	g.entries = g.entries[:last-g.state.Truncated.Index]
	g.state.Last = last
	have := g.state.HardState
	g.state.HardState = &raftpb.HardState{Term: have.Term, Vote: have.Vote, Commit: new(min(have.GetCommit(), last))}
	m.damaged = true
}

// TestLostLogTailRetiresReplica removes acknowledged entries from a follower. The leader still relies on them, and has
// a quorum without it.
func TestLostLogTailRetiresReplica(t *testing.T) {
	c := newCluster(t, Limits{}, 1, 2, 3)
	l := c.leader()
	lost := c.others(l)[0]
	begin := lost.log.mu.groups[testGroup].state.Last
	for i := range 5 {
		c.step(l, Propose{Ticket: Ticket(i), Command: []byte("x")})
		c.settle()
	}
	lost.down = true
	lost.cutLog(begin + 2)
	c.start(lost)
	c.step(lost, Propose{Ticket: 50, Command: []byte("waits")}, Read{Ticket: 51})
	c.pass((ignoredHeartbeatsMax + 2) * heartbeatTicks)
	if !lost.retired || l.core.Status().Term != lost.core.Status().Term {
		t.Fatalf("retired %v, status %+v, want that it ends while the leader stays", lost.retired, lost.core.Status())
	}
	if s := lost.core.Status(); s.Voter || s.Leader != 0 {
		t.Errorf("status %+v, want neither a vote nor a leader", s)
	}
	// It no longer responds to a candidate.
	vote := &raftpb.Message{
		Type: raftpb.MsgVote.Enum(), From: new(l.id), To: new(lost.id), Term: new(uint64(99)), LogTerm: new(uint64(99)),
		Index: new(uint64(99)),
	}
	var out Effects
	if err := lost.core.Step(c.now, []Event{Receive{Message: vote}, Tick{Count: 4 * electionTicks}},
		&out); err != nil || len(out.Send)+len(out.Appends) > 0 {
		t.Errorf("a retired replica sends %v and writes %v (%v), want nothing", out.Send, out.Appends, err)
	}
	// Nor does it run after a restart.
	rec, err := Recover(lost.log, testGroup, lost.durable)
	if err != nil || !rec.NeedsSnapshot {
		t.Errorf("recovery %+v, %v, want one that needs a snapshot", rec, err)
	}
	// The others continue, and another replica replaces it.
	c.step(l, Propose{Ticket: 10, Command: []byte("y")})
	c.settle()
	c.wantDone(l, 10, nil, "did y")
	c.flush(l)
	joined := c.add(CreateJoiner(testGroup, 4), 4)
	c.step(l, ChangeMembership{Ticket: 11, Changes: []*raftpb.ConfChangeSingle{
		{Type: raftpb.ConfChangeRemoveNode.Enum(), NodeId: new(lost.id)},
		{Type: raftpb.ConfChangeAddNode.Enum(), NodeId: new(joined.id)},
	}})
	c.pass(2 * electionTicks)
	c.wantApplied(joined, "x", "x", "x", "x", "x", "y")
}

// TestLostLogTailIsResentWhenQuorumNeedsReplica removes acknowledged entries from a follower without which the leader
// has no quorum. The replica is not replaced, and clients keep writing.
func TestLostLogTailIsResentWhenQuorumNeedsReplica(t *testing.T) {
	for name, test := range map[string]struct {
		voters []uint64 // the third one is down
		stored bool     // the state machine has more than the log
	}{
		"two voters":                        {voters: []uint64{1, 2}},
		"two voters, the state is ahead":    {voters: []uint64{1, 2}, stored: true},
		"three voters, one of them is down": {voters: []uint64{1, 2, 3}},
	} {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t, Limits{}, test.voters...)
			l := c.leader()
			lost := c.others(l)[0]
			for _, m := range c.others(l)[1:] {
				m.down = true
			}
			begin := l.log.mu.groups[testGroup].state.Last
			var want []string
			write := func() {
				command := fmt.Sprint("write ", len(want))
				c.step(l, Propose{Ticket: Ticket(len(want)), Command: []byte(command)})
				c.settle()
				want = append(want, command)
			}
			for range 5 {
				write()
				c.wantDone(l, Ticket(len(want)-1), nil, "did "+want[len(want)-1])
			}
			c.pass(heartbeatTicks)
			if test.stored {
				lost.checkpoint()
				write()
			}
			acknowledged := len(want)
			lost.down = true
			lost.cutLog(begin + 2)
			c.start(lost)
			for ticket := Ticket(100); l.core.Status().Leads; ticket++ {
				c.step(l, Propose{Ticket: ticket, Command: []byte("no majority")})
				if ticket > 200 {
					t.Fatal("the leader stays without a majority")
				}
				c.pass(1)
			}
			next := c.leader()
			if next != l || lost.retired {
				t.Fatalf("member %d leads, retired %v; want the one that has all entries, and no other replica",
					next.id, lost.retired)
			}
			c.step(l, Propose{Ticket: 300, Command: []byte("after")})
			c.pass(ignoredHeartbeatsMax * heartbeatTicks)
			c.wantDone(l, 300, nil, "did after")
			if !slices.Equal(lost.applied, l.applied) || !slices.Equal(lost.applied[:acknowledged], want) {
				t.Errorf("the replica has %q, the leader %q, want what was acknowledged: %q",
					lost.applied, l.applied, want)
			}
		})
	}
}

// TestReplicaWithLostEntriesVotesOnlyForItsLeader stops the leader right after its follower has detected the loss. The
// third replica lacks the same entries.
func TestReplicaWithLostEntriesVotesOnlyForItsLeader(t *testing.T) {
	c := newCluster(t, Limits{}, 1, 2, 3)
	l := c.leader()
	lags, lost := c.others(l)[0], c.others(l)[1]
	begin := l.log.mu.groups[testGroup].state.Last
	lags.cut = true
	for i := range 5 {
		c.step(l, Propose{Ticket: Ticket(i), Command: []byte("x")})
		c.settle()
	}
	c.pass(heartbeatTicks)
	lost.down = true
	lost.cutLog(begin)
	c.start(lost)
	c.pass(heartbeatTicks)
	l.down, lags.cut = true, false
	for range 20 * electionTicks {
		c.pass(1)
		if lags.core.Status().Leads || lost.core.Status().Leads {
			t.Fatal("replicas that lack acknowledged entries have elected a leader")
		}
	}
	c.start(l)
	if c.leader() != l {
		t.Error("another replica leads than the one with all entries")
	}
	c.pass(electionTicks)
	c.wantApplied(lost, "x", "x", "x", "x", "x")
	c.wantApplied(lags, "x", "x", "x", "x", "x")
}

// TestFormerLeaderWithLostEntriesElectsNoLaggingFollower restarts a leader at once, without entries that only one
// follower has. Raft's election timeouts are random, so the test repeats.
func TestFormerLeaderWithLostEntriesElectsNoLaggingFollower(t *testing.T) {
	for range 20 {
		c := newCluster(t, Limits{}, 1, 2, 3)
		lost := c.leader()
		lags, intact := c.others(lost)[0], c.others(lost)[1]
		begin := lost.log.mu.groups[testGroup].state.Last
		lags.cut = true
		for i := range 3 {
			c.step(lost, Propose{Ticket: Ticket(i), Command: []byte("x")})
			c.settle()
			c.wantDone(lost, Ticket(i), nil, "did x")
		}
		lost.down, lags.cut = true, false
		lost.cutLog(begin)
		c.start(lost)
		if next := c.leader(); next != intact {
			t.Fatalf("member %d leads, want %d, which alone has the acknowledged entries", next.id, intact.id)
		}
		c.pass(electionTicks)
		c.wantApplied(lost, "x", "x", "x")
		c.wantApplied(lags, "x", "x", "x")
	}
}

// TestFormerLeaderVotesWhenOthersCannotElect restarts a leader while one follower is down.
func TestFormerLeaderVotesWhenOthersCannotElect(t *testing.T) {
	c := newCluster(t, Limits{}, 1, 2, 3)
	l := c.leader()
	other := c.others(l)[0]
	l.down, c.others(l)[1].down = true, true
	c.start(l)
	c.pass(abstainTicks + 10*electionTicks)
	if !l.core.Status().Leads && !other.core.Status().Leads {
		t.Error("two of three replicas elect no leader")
	}
}

// TestReplicaDivergesWhenQuorumLosesEntries lets one follower lag and the other lose its log tail while the leader, the
// only replica with the acknowledged entries, is down. The two elect a new leader.
func TestReplicaDivergesWhenQuorumLosesEntries(t *testing.T) {
	for name, truncated := range map[string]bool{"the log has the entries": false, "the log is truncated": true} {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t, Limits{TrailingEntriesMax: 1}, 1, 2, 3)
			l := c.leader()
			lags, lost := c.others(l)[0], c.others(l)[1]
			begin := l.log.mu.groups[testGroup].state.Last
			lags.cut = true
			for i := range 9 {
				c.step(l, Propose{Ticket: Ticket(i), Command: []byte("acknowledged")})
				c.settle()
				c.wantDone(l, Ticket(i), nil, "did acknowledged")
			}
			c.pass(2)
			if truncated {
				c.pass(int(inactiveAfter/TickInterval) + 1)
				c.flush(l)
			} else {
				l.checkpoint()
			}
			l.down, lost.down = true, true
			lost.cutLog(begin)
			c.start(lost)
			lags.cut, c.quorumLostEntries = false, true
			next := c.leader()
			c.step(next, Propose{Ticket: 50, Command: []byte("new")})
			c.settle()
			c.wantDone(next, 50, nil, "did new")
			c.start(l)
			c.step(l, Read{Ticket: 60})
			c.pass(2 * electionTicks)
			if _, completed := l.reads[60]; completed || !l.diverged || next.down || lags.down || lost.down {
				t.Fatalf(
					"read completed %v, diverged %v, want a replica that stops before it serves the read, "+
						"and others that keep running", completed, l.diverged,
				)
			}
			c.wantApplied(l, slices.Repeat([]string{"acknowledged"}, 9)...)
			c.step(next, Propose{Ticket: 51, Command: []byte("newer")})
			c.settle()
			c.wantDone(next, 51, nil, "did newer")
		})
	}
}
