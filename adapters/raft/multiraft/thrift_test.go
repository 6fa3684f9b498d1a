package multiraft

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/raftmetrics/raftmetrics/domain/shard"
)

// TestOnlySpareEntriesWait follows a leader whose followers are quick, slow and gone.
func TestOnlySpareEntriesWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		net := newNetwork(t, 1, Limits{})
		defer net.close()
		leader := net.leader(0)
		followers := slices.Delete([]uint64{1, 2, 3}, leader, leader+1)
		prompt, spare := followers[0], followers[1]
		var delay time.Duration // of all to the prompt follower
		waits := map[uint64]time.Duration{}
		net.setDelay(func(m *raftpb.Message, wait time.Duration) time.Duration {
			if len(m.GetEntries()) > 0 {
				waits[m.GetTo()] = wait
			}
			if m.GetTo() == prompt {
				return wait + delay
			}
			return wait
		})
		write := func(when string, wantWait, wantTook time.Duration) {
			t.Helper()
			began := time.Now()
			if _, err := net.rigs[leader].node.Propose(t.Context(), 0, []byte(when)); err != nil {
				t.Fatalf("%s: %v", when, err)
			}
			net.Lock()
			if took := time.Since(began); waits[prompt] != 0 || waits[spare] != wantWait || took != wantTook {
				t.Errorf("%s: entries wait %v and %v, and take %v; want 0 and %v, and %v", when, waits[prompt], waits[spare], took, wantWait, wantTook)
			}
			net.Unlock()
			time.Sleep(3 * spareWait) // fake time
		}
		write("of a new leader", 0, 0)
		time.Sleep(changeTicks * TickInterval) // fake time
		write("before a measurement", 0, 0)
		write("with a quick follower", spareWait, 0)

		net.Lock()
		delay = 3 * promptMax
		net.Unlock()
		write("when it becomes slow", spareWait, 3*promptMax)
		write("while it is slow", 0, 0)
		net.Lock()
		delay = 0
		net.Unlock()
		write("when it is quick again", 0, 0)
		write("while it is quick again", spareWait, 0)

		net.Lock()
		delay = time.Hour
		net.Unlock()
		write("when it freezes", spareWait, spareWait)
		write("while it is frozen", 0, 0)
	})
}

// thriftyNetwork returns a network in which each message waits as long as it may, and its leader, which is not new any more.
func thriftyNetwork(t *testing.T) (*network, *Node) {
	t.Helper()
	net := newNetwork(t, 1, Limits{})
	leader := net.rigs[net.leader(0)].node
	time.Sleep(2 * changeTicks * TickInterval) // fake time
	net.setDelay(func(_ *raftpb.Message, wait time.Duration) time.Duration { return wait })
	return net, leader
}

func TestReadsDoNotWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		net, leader := thriftyNetwork(t)
		defer net.close()
		began := time.Now()
		if err := leader.Fence(t.Context(), []shard.ID{0}); err != nil || time.Since(began) != 0 {
			t.Errorf("Fence took %v: %v", time.Since(began), err)
		}
	})
}

// TestBusyShardsKeepAllFollowersNear writes more in a moment than Raft has in flight.
func TestBusyShardsKeepAllFollowersNear(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		net, leader := thriftyNetwork(t)
		defer net.close()
		for range 2 * messagesInFlightMax {
			if _, err := leader.Propose(t.Context(), 0, []byte("x")); err != nil {
				t.Fatal(err)
			}
			synctest.Wait()
		}
		for i, rig := range net.rigs {
			if behind := 2*messagesInFlightMax - len(rig.applier.list(0)); behind > spareEntriesMax+1 {
				t.Errorf("node %d is %d entries behind", i, behind)
			}
		}
	})
}
