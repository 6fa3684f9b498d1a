package multiraft

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

func TestLeaderResignsWithoutItsDisk(t *testing.T) {
	c := newCluster(t, Limits{}, 1, 2, 3)
	old := c.leader()
	old.holdAppends = true
	c.step(old, Propose{Ticket: 1, Command: []byte("x")})
	c.settle()
	c.step(old, Read{Ticket: 2})
	c.settle()
	c.failedDisks = []uint64{old.id}
	c.pass(1)
	next := c.leader()
	if next == old {
		t.Fatal("the replica with the failed disk still leads")
	}
	c.wantDone(old, 1, outbound.ErrAmbiguous, "")
	c.step(old, Read{Ticket: 3})
	if old.reads[2].Err == nil || old.reads[3].Err == nil {
		t.Errorf("reads %v, want the waiting and the new one rejected", old.reads)
	}

	term := next.core.Status().Term
	c.release(old)
	c.step(next, TransferLeader{To: old.id})
	c.pass(2 * electionTicks)
	c.step(next, Propose{Ticket: 4, Command: []byte("y")})
	c.settle()
	c.wantApplied(old, "x", "y")
	if got := next.core.Status().Term; got != term {
		t.Errorf("term %d after a transfer to the failed disk, want still %d", got, term)
	}
}

func TestImpairedFollowerWithABacklogIsNotCaughtUp(t *testing.T) {
	c := newCluster(t, Limits{}, 1, 2, 3)
	leader := c.leader()
	hung := c.others(leader)[0]
	c.pass(electionTicks)
	hung.holdApplies = true
	for ticket := range Ticket(caughtUpLagMax + 2) {
		c.step(leader, Propose{Ticket: ticket + 1, Command: []byte("x")})
		c.settle()
	}
	f := func(want bool) {
		t.Helper()
		c.pass(4 * electionTicks)
		if got := hung.core.Status().CaughtUp; got != want {
			t.Errorf("caught up: %v, want %v", got, want)
		}
	}
	f(true)
	c.failedDisks = []uint64{hung.id}
	f(false)
	c.releaseApplies(hung)
	f(true)
}

// TestUnsettledLeaderResigns has a replica win with the votes of the others, although it cannot write its own.
func TestUnsettledLeaderResigns(t *testing.T) {
	c := newCluster(t, Limits{}, 1, 2, 3)
	first := c.leader()
	stalled := c.others(first)[0]
	stalled.holdAppends = true
	c.step(first, TransferLeader{To: stalled.id})
	c.settle()
	if s := stalled.core.Status(); !s.Leads || s.Settled {
		t.Fatalf("status %+v, want an unsettled leader", s)
	}
	c.failedDisks = []uint64{stalled.id}
	c.pass(1)
	if c.leader() == stalled {
		t.Error("it still leads")
	}
}

func TestLeaderThatTheQuorumNeedsStays(t *testing.T) {
	f := func(prepare func(c *testCluster, follower *member), ids ...uint64) {
		t.Helper()
		c := newCluster(t, Limits{}, ids...)
		l := c.leader()
		prepare(c, c.others(l)[0])
		c.pass(2 * electionTicks)
		c.failedDisks = append(c.failedDisks, l.id)
		c.pass(2 * electionTicks)
		c.step(l, Propose{Ticket: 1, Command: []byte("x")})
		c.settle()
		c.wantDone(l, 1, nil, "did x")
	}
	f(func(*testCluster, *member) {}, 1, 2)
	f(func(_ *testCluster, follower *member) { follower.down = true }, 1, 2, 3)
	f(func(c *testCluster, follower *member) { c.failedDisks = []uint64{follower.id} }, 1, 2, 3)
}

func TestStalledFollowerQueuesBoundedWrites(t *testing.T) {
	c := newCluster(t, Limits{}, 1, 2, 3)
	l := c.leader()
	stalled := c.others(l)[0]
	stalled.holdAppends = true
	c.step(l, Propose{Ticket: 1, Command: []byte("x")})
	c.pass(2 * unsyncedResponsesMax * heartbeatTicks)
	if got := len(stalled.heldAppends); got > unsyncedResponsesMax {
		t.Errorf("%d writes are queued, want at most %d", got, unsyncedResponsesMax)
	}
	c.step(l, Propose{Ticket: 2, Command: []byte("y")})
	c.settle()
	c.release(stalled)
	c.pass(electionTicks)
	c.wantApplied(stalled, "x", "y")
}

func TestLogLatencyIncludesTheUnfinishedWrite(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		rig, cfg := newRig(1)
		rig.run(t, cfg)
		rig.serving(t)
		synctest.Wait()
		afterASecond := func(want ...time.Duration) {
			t.Helper()
			time.Sleep(time.Second)
			if latency, idle := rig.node.LogLatency(); !slices.Equal([]time.Duration{latency, idle}, want) {
				t.Errorf("latency %v, idle for %v, want %v", latency, idle, want)
			}
		}
		rig.log.gate = make(chan struct{})
		rig.node.ProbeLog()
		afterASecond(time.Second, 0)
		afterASecond(2*time.Second, 0)
		close(rig.log.gate)
		afterASecond(2*time.Second, time.Second)
		rig.node.ProbeLog()
		afterASecond(time.Microsecond, time.Second)
		rig.close(t)
	})
}
