package multiraft

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"go.etcd.io/raft/v3/raftpb"
)

// newAbsence returns a cluster with the retention budget, its leader, and a follower that has just gone down.
func newAbsence(t *testing.T, budget uint64) (c *testCluster, leader, absent *member) {
	t.Helper()
	c = newCluster(t, Limits{TrailingEntriesMax: 2}, 1, 2, 3)
	c.retentionBudget = budget
	leader = c.leader()
	c.writeAndFlush(1)
	absent = c.others(leader)[0]
	absent.down = true
	return c, leader, absent
}

// writeAndFlush writes 10 commands of 100 bytes in each of some rounds of 3 s, and then flushes all running replicas.
func (c *testCluster) writeAndFlush(rounds int) {
	c.t.Helper()
	for range rounds {
		l := c.leader()
		for range 10 {
			ticket := Ticket(len(l.applied) + 1)
			c.step(l, Propose{Ticket: ticket, Command: fmt.Appendf(nil, "%4d%s", ticket, strings.Repeat("x", 96))})
			c.settle()
		}
		c.pass(30)
		for _, m := range c.members {
			if !m.down {
				c.flush(m)
			}
		}
	}
}

func (c *testCluster) wantCaughtUp(m *member, snapshots int) {
	c.t.Helper()
	c.pass(2 * snapshotRetryTicks)
	c.wantApplied(m, c.leader().applied...)
	if caughtUp := m.core.Status().CaughtUp; !caughtUp || m.installed != snapshots {
		c.t.Fatalf("CaughtUp=%v after %d snapshots, want true after %d", caughtUp, m.installed, snapshots)
	}
}

func (c *testCluster) wantShortLogs() {
	c.t.Helper()
	for _, m := range c.members {
		if kept := m.durable.Index - m.core.view.truncated.Index; !m.down && kept > 2 {
			c.t.Errorf("replica %d keeps %d flushed entries, want at most 2", m.id, kept)
		}
	}
}

func TestAbsentVoterCatchesUpByLog(t *testing.T) {
	for name, meanwhile := range map[string]func(c *testCluster, leader *member){
		"same leader": func(*testCluster, *member) {},
		"new leader": func(c *testCluster, leader *member) {
			for _, m := range c.others(leader) {
				if !m.down {
					c.step(leader, TransferLeader{To: m.id})
				}
			}
			c.pass(2)
			if c.leader() == leader {
				c.t.Fatal("the leader has not changed")
			}
		},
		"leader restarts": func(c *testCluster, leader *member) { c.start(leader) },
	} {
		t.Run(name, func(t *testing.T) {
			c, leader, absent := newAbsence(t, 1<<20)
			c.writeAndFlush(10)
			meanwhile(c, leader)
			c.writeAndFlush(10)
			c.start(absent)
			if absent.core.Status().CaughtUp {
				t.Fatal("a replica that has just started is caught up")
			}
			c.wantCaughtUp(absent, 0)
			c.wantShortLogs() // without another flush
		})
	}
}

func TestRetentionIsBounded(t *testing.T) {
	t.Run("bytes", func(t *testing.T) {
		const budget = 3000
		c, leader, absent := newAbsence(t, budget)
		for range 20 {
			c.writeAndFlush(1)
			for _, m := range c.others(absent) {
				if v := m.core.view; v.last > v.truncated.Index &&
					m.log.Bytes(testGroup, v.truncated.Index+1, v.last+1) >= budget {
					t.Fatalf("replica %d (leader: %v) keeps entries (%d, %d], more than the budget",
						m.id, m == leader, v.truncated.Index, v.last)
				}
			}
		}
		c.wantShortLogs()
		c.start(absent)
		c.wantCaughtUp(absent, 1)
	})
	t.Run("time", func(t *testing.T) {
		c, _, _ := newAbsence(t, 1<<20)
		c.writeAndFlush(2)
		c.now += absenceMax
		c.pass(2 * truncateTicks)
		c.wantShortLogs()
	})
}

// newSlowSnapshot returns a cluster whose follower has returned after its entries were dropped.
func newSlowSnapshot(t *testing.T, budget uint64) (c *testCluster, leader, late *member) {
	t.Helper()
	c, leader, late = newAbsence(t, 0)
	c.writeAndFlush(12)
	c.retentionBudget = budget
	late.slowFetch = true
	c.start(late)
	return c, leader, late
}

func (c *testCluster) finishFetch(m *member) {
	c.t.Helper()
	if m.fetching == nil || m.core.Status().CaughtUp {
		c.t.Fatalf("fetching %v with CaughtUp=%v, want a snapshot and false", m.fetching, m.core.Status().CaughtUp)
	}
	m.slowFetch = false
	c.step(m, SnapshotFetched{Message: m.fetching})
}

func TestSlowSnapshotIsFetchedOnce(t *testing.T) {
	t.Run("larger than the budget", func(t *testing.T) {
		c, _, late := newSlowSnapshot(t, 0)
		c.snapshotBytes = 1 << 20
		c.writeAndFlush(20)
		c.finishFetch(late)
		c.wantCaughtUp(late, 1)
		c.wantShortLogs()
	})
	t.Run("slow to make", func(t *testing.T) {
		c, leader, late := newSlowSnapshot(t, 1<<20)
		leader.slowMake = true
		c.writeAndFlush(5)
		c.step(leader, *leader.making)
		c.writeAndFlush(5)
		c.finishFetch(late)
		c.wantCaughtUp(late, 1)
	})
	t.Run("new leader", func(t *testing.T) {
		c, leader, late := newSlowSnapshot(t, 1<<20)
		c.writeAndFlush(5)
		for _, m := range c.others(leader) {
			if m != late {
				c.step(leader, TransferLeader{To: m.id})
			}
		}
		c.pass(2)
		c.writeAndFlush(5)
		c.finishFetch(late)
		if c.leader() == leader || late.installed != 1 {
			t.Fatalf("leader %d after %d, %d snapshots installed, want a new leader and 1",
				c.leader().id, leader.id, late.installed)
		}
		c.wantCaughtUp(late, 1)
	})
}

func TestDeletedSnapshotIsMadeAgain(t *testing.T) {
	c, _, late := newSlowSnapshot(t, 1<<20)
	c.writeAndFlush(2)
	clear(c.snapshots)
	c.pass(2 * snapshotRetryTicks)
	late.slowFetch = false
	c.wantCaughtUp(late, 1)
}

// TestLaggingReplicaIsNotCaughtUp has a replica whose disk takes 3 s for each write: it applies, but stays behind.
func TestLaggingReplicaIsNotCaughtUp(t *testing.T) {
	c, leader, slow := newAbsence(t, 1<<20)
	c.writeAndFlush(1)
	slow.holdAppends = true
	c.start(slow)
	c.pass(30)
	for round := range 3 {
		before, held := slow.state.Index, slow.heldAppends
		slow.heldAppends = nil
		c.writeAndFlush(1)
		for _, a := range held {
			c.step(slow, c.write(slow, a))
		}
		if slow.core.Status().CaughtUp {
			t.Fatalf("round %d: caught up at %d, after %d, while the leader is at %d",
				round, slow.state.Index, before, leader.state.Index)
		}
	}
	c.release(slow)
	c.wantCaughtUp(slow, 0)
}

func TestLearnerIsCaughtUpOnceItVotes(t *testing.T) {
	c := newCluster(t, Limits{}, 1)
	leader := c.leader()
	c.writeAndFlush(1)
	learner := c.add(CreateJoiner(testGroup, 2), 2)
	c.change(leader, 1000, raftpb.ConfChangeAddLearnerNode, 2)
	c.pass(int(time.Second / TickInterval))
	c.wantApplied(learner, leader.applied...)
	if learner.core.Status().CaughtUp {
		t.Fatal("a learner is caught up, but no quorum can use it")
	}
	c.change(leader, 1001, raftpb.ConfChangeAddNode, 2)
	c.wantCaughtUp(learner, 1)
}

func TestReplicaFallsBehindWhileCutOff(t *testing.T) {
	c, _, cut := newAbsence(t, 1<<20)
	if !cut.core.Status().CaughtUp {
		t.Fatal("not caught up before the cut")
	}
	c.writeAndFlush(caughtUpLagMax/10 + 1)
	cut.down, cut.holdAppends = false, true
	c.pass(10)
	if cut.core.Status().CaughtUp {
		t.Fatalf("caught up at %d, while the leader is at %d", cut.state.Index, c.leader().state.Index)
	}
	c.release(cut)
	c.wantCaughtUp(cut, 0)
}

func TestShortDiskEndsRetention(t *testing.T) {
	for name, begin := range map[string]func(*testing.T, uint64) (*testCluster, *member, *member){
		"absent follower": newAbsence, "follower that needs a snapshot": newSlowSnapshot,
	} {
		t.Run(name, func(t *testing.T) {
			c, leader, _ := begin(t, 1<<20)
			c.snapshotBytes = 1 << 20
			c.writeAndFlush(3)
			if kept := leader.durable.Index - leader.core.view.truncated.Index; kept < 20 {
				t.Fatalf("the leader keeps %d flushed entries, want at least 20", kept)
			}
			c.diskShort = true
			c.pass(2 * truncateTicks)
			c.wantShortLogs()
		})
	}
}

func TestSnapshotSizeIsNoBudgetOnceCaughtUp(t *testing.T) {
	c, _, late := newSlowSnapshot(t, 0)
	c.snapshotBytes = 1 << 20
	c.writeAndFlush(2)
	c.finishFetch(late)
	c.wantCaughtUp(late, 1)
	late.down = true
	c.writeAndFlush(3)
	c.wantShortLogs()
}
