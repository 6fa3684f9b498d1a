package multiraft

import (
	"slices"
	"strings"
	"testing"

	"go.etcd.io/raft/v3/raftpb"
)

const missedEntries, missedEntryBytes = 40, 50 << 10

// newCatchUp returns a cluster with a follower that has just returned. Most of what it has missed is only on disk.
func newCatchUp(t *testing.T) (c *testCluster, leader, returned *member) {
	t.Helper()
	c = newCluster(t, Limits{TrailingEntriesMax: 1}, 1, 2, 3)
	leader = c.leader()
	returned = c.others(leader)[0]
	returned.down = true
	c.commit(strings.Repeat("x", missedEntryBytes), missedEntries)
	c.start(returned)
	return c, leader, returned
}

func TestCatchUpSendsTheLogOnce(t *testing.T) {
	c, leader, returned := newCatchUp(t)
	var underWay []*raftpb.Message
	sent := 0
	c.drop = func(m *raftpb.Message) bool {
		if m.GetType() != raftpb.MsgApp || m.GetTo() != returned.id {
			return false
		}
		sent += dataBytes(m.GetEntries())
		underWay = append(underWay, m)
		return true
	}
	for range 6 { // Appends take two seconds, and heartbeats overtake them.
		c.pass(2 * electionTicks)
		for _, m := range underWay {
			c.step(returned, Receive{Message: m})
		}
		underWay = nil
	}
	if missed := missedEntries * missedEntryBytes; sent > missed*101/100 ||
		len(returned.applied) != len(leader.applied) {
		t.Errorf("sent %d bytes for %d missed ones, and %d commands are applied", sent, missed, len(returned.applied))
	}
}

func TestLeaderDoesNotWaitForItsColdLog(t *testing.T) {
	for _, truncates := range []bool{false, true} {
		c, leader, returned := newCatchUp(t)
		leader.holdLoads = true
		leader.core.view.log = unreadableLog{Log: leader.log, t: t}
		c.commit("meanwhile", 1)
		if leader.heldLoad == nil || len(returned.applied) > 0 || len(leader.applied) != missedEntries+1 {
			t.Fatalf(
				"load %v, with %d and %d commands applied",
				leader.heldLoad,
				len(returned.applied),
				len(leader.applied),
			)
		}
		leader.core.view.log = leader.log
		if truncates {
			c.flush(leader)
		}
		leader.holdLoads = false
		c.step(leader, leader.heldLoad.Read(leader.log))
		c.pass(electionTicks)
		if !slices.Equal(returned.applied, leader.applied) || (returned.installed > 0) != truncates {
			t.Errorf(
				"truncates=%v: %d commands applied, %d snapshots",
				truncates,
				len(returned.applied),
				returned.installed,
			)
		}
	}
}

// unreadableLog fails the test if the disk is read.
type unreadableLog struct {
	Log
	t *testing.T
}

func (l unreadableLog) Entries(g GroupID, lo, hi, bytesMax uint64) ([]*raftpb.Entry, error) {
	l.t.Errorf("a step reads entry %d", lo)
	return l.Log.Entries(g, lo, hi, bytesMax)
}

func (l unreadableLog) Term(g GroupID, index uint64) (uint64, error) {
	l.t.Errorf("a step reads the term of entry %d", index)
	return l.Log.Term(g, index)
}

// TestOnlyMissedEntriesAreBacklog shows that a disk is judged as usual once it has written what the node has missed.
func TestOnlyMissedEntriesAreBacklog(t *testing.T) {
	c, _, returned := newCatchUp(t)
	backlog := func() (bytes int) {
		for range 10 {
			returned.holdAppends = true
			c.pass(1)
			for _, a := range returned.heldAppends {
				if a.isBacklog {
					bytes += dataBytes(a.Write.Entries)
				}
			}
			c.release(returned)
		}
		return bytes
	}
	if got, want := backlog(), missedEntries*missedEntryBytes; got < want {
		t.Errorf("%d bytes of backlog, want %d", got, want)
	}
	c.step(c.leader(), Propose{Ticket: 1, Command: []byte("new")})
	if got := backlog(); got != 0 || len(returned.applied) != missedEntries+1 {
		t.Errorf("%d bytes of backlog after the catch-up, and %d commands applied", got, len(returned.applied))
	}
}
