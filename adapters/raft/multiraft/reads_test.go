package multiraft

import (
	"errors"
	"testing"

	"go.etcd.io/raft/v3/raftpb"
)

// holdConfirmations keeps the responses to read requests from being delivered, and collects them.
func (c *testCluster) holdConfirmations() *[]*raftpb.Message {
	var held []*raftpb.Message
	c.drop = func(m *raftpb.Message) bool {
		if m.GetType() != raftpb.MsgReadIndexResp {
			return false
		}
		held = append(held, m)
		return true
	}
	return &held
}

func TestLateConfirmationCountsOnlyForEarlierReads(t *testing.T) {
	c := newCluster(t, Limits{}, 1, 2, 3)
	c.commit("a", 1)
	follower := c.others(c.leader())[0]
	held := c.holdConfirmations()
	c.step(follower, Read{Ticket: 1})
	c.pass(readRetryTicks)
	c.commit("b", 1) // The first response now has an old index, which is no divergence.
	second := len(*held)
	c.step(follower, Read{Ticket: 2})
	c.pass(readRetryTicks)

	for _, m := range (*held)[:second] {
		c.step(follower, Receive{Message: m})
		if read, done := follower.reads[1]; !done || read.Err != nil || len(follower.reads) != 1 {
			t.Fatalf("completed reads %v, want only the first", follower.reads)
		}
	}
	c.step(follower, Receive{Message: (*held)[second]})
	if read, done := follower.reads[2]; !done || read.Err != nil {
		t.Errorf("the second read: done %v, %v", done, read.Err)
	}
	requests := len(*held)
	c.pass(4 * readRetryTicks)
	if further := len(*held) - requests; further > 0 {
		t.Errorf("%d requests after the last read, want none", further)
	}
}

func TestRepeatedRequestRevealsDivergence(t *testing.T) {
	c := newCluster(t, Limits{}, 1, 2, 3)
	c.commit("a", 1)
	follower := c.others(c.leader())[0]
	held := c.holdConfirmations()
	c.step(follower, Read{Ticket: 1})
	c.settle()
	c.commit("b", 1)
	c.pass(readRetryTicks)

	c.quorumLostEntries = true
	last := (*held)[len(*held)-1]
	last.Index = (*held)[0].Index
	c.step(follower, Receive{Message: last})
	if !follower.diverged || len(follower.reads) > 0 {
		t.Errorf("diverged=%v with the reads %v, want a divergence and no read", follower.diverged, follower.reads)
	}
}

func TestUnheardFollowerRejectsReads(t *testing.T) {
	c := newCluster(t, Limits{}, 1, 2, 3)
	c.commit("a", 1)
	follower := c.others(c.leader())[0]
	f := func(ticket Ticket, ticks int, want error) {
		t.Helper()
		c.step(follower, Read{Ticket: ticket})
		c.pass(ticks)
		if read, done := follower.reads[ticket]; !done || !errors.Is(read.Err, want) {
			t.Errorf("read %d: done %v, %v, want %v", ticket, done, read.Err, want)
		}
	}
	c.drop = func(m *raftpb.Message) bool { return m.GetFrom() == follower.id }
	f(1, int(DefaultLimits().LeaderWaitMax/TickInterval), errNoReadLeader)
	f(2, 1, errNoReadLeader)
	c.drop = nil
	c.pass(readRetryTicks)
	f(3, 1, nil)
}
