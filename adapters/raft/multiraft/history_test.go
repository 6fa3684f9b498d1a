package multiraft

import (
	"math/rand/v2"
	"slices"
	"testing"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/tests/support/testseed"
)

// commit has the leader commit a command several times.
func (c *testCluster) commit(command string, times int) {
	c.t.Helper()
	l := c.leader()
	for range times {
		c.step(l, Propose{Ticket: Ticket(1000 + len(l.done)), Command: []byte(command)})
		c.settle()
	}
	c.pass(2 * readRetryTicks)
}

// TestSnapshotReplacesNoDivergedReplica has a replica return after the others have truncated their logs and restarted.
func TestSnapshotReplacesNoDivergedReplica(t *testing.T) {
	for name, reverted := range map[string]bool{"the quorum was reverted": true, "it is only behind": false} {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t, Limits{TrailingEntriesMax: 1}, 1, 2, 3)
			c.quorumLostEntries = reverted
			absent := c.leader()
			begin := absent.core.view.last
			c.commit("early", 3)
			absent.checkpoint()
			absent.down = true
			for _, m := range c.others(absent) {
				if reverted {
					m.cutLog(begin)
				}
				c.start(m)
			}
			c.commit("late", 20)
			c.pass(int(inactiveAfter/TickInterval) + 1)
			for _, m := range c.others(absent) {
				c.flush(m)
				c.start(m)
			}
			l := c.leader()
			c.start(absent)
			c.pass(2 * electionTicks)
			if absent.diverged != reverted || (absent.installed == 0) != reverted {
				t.Fatalf("diverged %v after %d snapshots", absent.diverged, absent.installed)
			}
			if reverted {
				c.wantApplied(absent, "early", "early", "early")
				return
			}
			c.start(absent)
			for _, p := range l.core.view.history {
				if !slices.Contains(absent.core.view.history, p) {
					t.Errorf("history %v after the snapshot, want the leader's %v in it", absent.core.view.history, p)
				}
			}
		})
	}
}

// TestReusedTermRevealsDivergence sends a follower an applied entry again, and then another with its index and term.
func TestReusedTermRevealsDivergence(t *testing.T) {
	c := newCluster(t, Limits{}, 1, 2, 3)
	c.quorumLostEntries = true
	c.commit("a", 1)
	l := c.leader()
	follower, last := c.others(l)[0], l.core.view.recent[len(l.core.view.recent)-1]
	for i, data := range [][]byte{last.GetData(), appendEnvelope(nil, 0, [][]byte{[]byte("b")})} {
		term := new(last.GetTerm())
		c.step(follower, Receive{Message: &raftpb.Message{
			Type: raftpb.MsgApp.Enum(), From: new(l.id), To: new(follower.id), Term: term,
			Index: new(last.GetIndex() - 1), LogTerm: term,
			Entries: []*raftpb.Entry{{Index: new(last.GetIndex()), Term: term, Data: data}},
		}})
		if follower.diverged != (i == 1) || follower.core.Status().SharesHistory == follower.diverged {
			t.Errorf("append %d: diverged %v, %+v", i, follower.diverged, follower.core.Status())
		}
	}
}

func TestSharedHistoryNeedsTheLeadersConfirmation(t *testing.T) {
	c := newCluster(t, Limits{}, 1, 2, 3)
	c.commit("a", 1)
	l := c.leader()
	follower := c.others(l)[0]
	f := func(when string, m *member, want bool) {
		t.Helper()
		c.pass(3 * electionTicks)
		if got := m.core.Status().SharesHistory; got != want {
			t.Errorf("%s: SharesHistory=%v, want %v", when, got, want)
		}
	}
	f("leader", l, true)
	f("follower", follower, true)
	c.drop = func(m *raftpb.Message) bool { return m.GetType() == raftpb.MsgReadIndexResp }
	c.start(follower)
	f("restarted", follower, false)
	c.drop = nil
	f("confirmed", follower, true)
	follower.cut = true
	f("without a leader", follower, false)
}

func TestHistoryIsBoundedAndRoundTrips(t *testing.T) {
	seed := testseed.Get(t)
	random := rand.New(rand.NewPCG(seed, seed))
	var v view
	for range historyPointsMax + 10 {
		history := v.remember(shard.History{{Index: random.Uint64(), Term: random.Uint64() >> random.IntN(64)}})
		data := AppendHistory(nil, history)
		if got, ok := ParseHistory(data); !ok || !slices.Equal(got, history) || len(got) > historyPointsMax {
			t.Fatalf("seed %d: parsed %v, want %v", seed, got, history)
		}
		if _, ok := ParseHistory(data[:len(data)-1]); ok {
			t.Fatalf("seed %d: parsed a truncated history", seed)
		}
	}
}

// TestDivergedReplicaWinsNoElection has a replica return with elections that the reverted quorum has forgotten. Both
// sides have held one at the same index. Raft's election timeouts are random, so the test repeats.
func TestDivergedReplicaWinsNoElection(t *testing.T) {
	for round := range 40 {
		c := newCluster(t, Limits{}, 1, 2, 3)
		c.quorumLostEntries = true
		first := c.leader()
		begin, term := first.core.view.last, first.core.term
		for range 5 {
			l := c.leader()
			c.start(l)
			if round%2 == 1 { // A restart of all replicas skips terms, so that this side stays ahead.
				for _, m := range c.others(l) {
					c.start(m)
				}
			}
			c.commit("early", 1)
		}
		late := c.others(c.leader())[0]
		late.checkpoint()
		late.down = true
		for _, m := range c.others(late) {
			m.cutLog(begin)
			m.log.mu.groups[testGroup].state.HardState.Term = new(term)
			c.start(m)
		}
		c.commit("late", 1)
		c.start(late)
		c.pass(20 * electionTicks)
		for _, m := range c.others(late) {
			if m.diverged || !late.diverged {
				t.Fatalf("diverged: %v in the quorum, %v outside; want only the latter", m.diverged, late.diverged)
			}
		}
		c.commit("later", 1)
		c.wantApplied(c.leader(), "late", "later")
		c.wantApplied(late, slices.Repeat([]string{"early"}, 5)...)
	}
}
