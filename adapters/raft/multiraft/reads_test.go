package multiraft

import (
	"errors"
	"testing"

	"go.etcd.io/raft/v3/raftpb"
)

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
