package multiraft

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestFollowerWithoutMemoryCountsAsDown(t *testing.T) {
	c := newCluster(t, Limits{}, 1, 2, 3)
	l := c.leader()
	full := c.others(l)[0]
	full.outOfMemory = true
	c.pass(1)
	c.step(l, Propose{Ticket: 1, Command: []byte("x")})
	c.pass(10 * electionTicks)
	c.wantDone(l, 1, nil, "did x")
	c.wantApplied(full)
	if l.core.isActive(full.id) {
		t.Error("the leader still counts on it")
	}
	if s := full.core.Status(); s.Leader != l.id || s.CaughtUp || s.SharesHistory {
		t.Errorf("status %+v, want a replica that knows its leader and is behind", s)
	}
	c.step(full, Read{Ticket: 2})
	if full.reads[2].Err == nil {
		t.Error("a read waits, want it rejected")
	}

	full.outOfMemory = false
	c.pass(2 * electionTicks)
	c.wantApplied(full, "x")
	if s := full.core.Status(); s.Leader != l.id || !s.CaughtUp {
		t.Errorf("status %+v, want it caught up with the same leader", s)
	}
}

func TestLeaderWithoutMemoryKeepsServing(t *testing.T) {
	for _, ids := range [][]uint64{{1}, {1, 2, 3}} {
		c := newCluster(t, Limits{}, ids...)
		l := c.leader()
		l.outOfMemory = true
		c.pass(2 * electionTicks)
		c.step(l, Propose{Ticket: 1, Command: []byte("x")})
		c.settle()
		c.wantDone(l, 1, nil, "did x")
	}
}

func TestSuspendedFollowerDoesNotApplyItsBacklog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var canFlush, isFull atomic.Bool
		net := newAdjustedNetwork(t, 1, Limits{}, []uint64{1, 2, 3}, func(net *network, replica uint64, c *Config) {
			if replica == 3 {
				net.setCut(replica, true)
				c.OutOfMemory = func() bool { return isFull.Load() && !canFlush.Load() }
				c.Pace = func(context.Context) {
					isFull.Store(true)
					time.Sleep(time.Second) // fake time, as below
				}
			}
		})
		net.propose(0, "missed")
		net.setCut(3, false)
		time.Sleep(time.Minute)
		late := net.rigs[2].applier
		if got := late.list(0); len(got) > 0 {
			t.Errorf("%q is applied without memory", got)
		}
		canFlush.Store(true)
		time.Sleep(10 * time.Second)
		if len(late.list(0)) == 0 {
			t.Error("nothing is applied after the flush")
		}
		net.close()
	})
}
