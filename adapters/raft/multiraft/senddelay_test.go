package multiraft

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/raftmetrics/raftmetrics/domain/beat"
	"github.com/raftmetrics/raftmetrics/domain/shard"
)

// TestOnlyEntriesOutsideQuorumAreDelayed observes a leader whose followers are fast, slow and unreachable.
func TestOnlyEntriesOutsideQuorumAreDelayed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		net := newNetwork(t, 1, Limits{})
		defer net.close()
		leader := net.leader(0)
		followers := slices.Delete([]uint64{1, 2, 3}, leader, leader+1)
		quorum, deferred := followers[0], followers[1]
		var delay time.Duration // of all messages to the quorum follower
		waits := map[uint64]time.Duration{}
		net.setDelay(func(m *raftpb.Message, wait time.Duration) time.Duration {
			if len(m.GetEntries()) > 0 {
				waits[m.GetTo()] = wait
			}
			if m.GetTo() == quorum {
				return wait + delay
			}
			return wait
		})
		write := func(when string, wantWait, wantTook time.Duration) {
			t.Helper()
			time.Sleep(beat.Until(time.Now(), beat.Interval) + time.Millisecond) // A heartbeat flushes entries.
			began := time.Now()
			if _, err := net.rigs[leader].node.Propose(t.Context(), 0, []byte(when)); err != nil {
				t.Fatalf("%s: %v", when, err)
			}
			net.Lock()
			if took := time.Since(began); waits[quorum] != 0 || waits[deferred] != wantWait || took != wantTook {
				t.Errorf("%s: entries wait %v and %v, and take %v; want 0 and %v, and %v",
					when, waits[quorum], waits[deferred], took, wantWait, wantTook)
			}
			net.Unlock()
			time.Sleep(3 * deferredWait) // fake time
		}
		write("of a new leader", 0, 0)
		time.Sleep(changeTicks * TickInterval) // fake time
		write("before a measurement", 0, 0)
		write("with a quick follower", deferredWait, 0)

		net.Lock()
		delay = 3 * ackLatencyMax
		net.Unlock()
		write("when it becomes slow", deferredWait, 3*ackLatencyMax)
		write("while it is slow", 0, 0)
		net.Lock()
		delay = 0
		net.Unlock()
		write("when it is quick again", 0, 0)
		write("while it is quick again", deferredWait, 0)

		net.Lock()
		delay = time.Hour
		net.Unlock()
		write("when it freezes", deferredWait, deferredWait)
		write("while it is frozen", 0, 0)
	})
}

// delayingNetwork returns a network that delays each message as long as allowed, and its established leader.
func delayingNetwork(t *testing.T) (*network, *Node) {
	t.Helper()
	net := newNetwork(t, 1, Limits{})
	leader := net.rigs[net.leader(0)].node
	time.Sleep(2 * changeTicks * TickInterval) // fake time
	net.setDelay(func(_ *raftpb.Message, wait time.Duration) time.Duration { return wait })
	return net, leader
}

func TestReadsAreNotDelayed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		net, leader := delayingNetwork(t)
		defer net.close()
		began := time.Now()
		if err := leader.Fence(t.Context(), []shard.ID{0}); err != nil || time.Since(began) != 0 {
			t.Errorf("Fence took %v: %v", time.Since(began), err)
		}
	})
}

// TestBusyShardBoundsFollowerLag writes a burst of more entries than Raft allows in flight.
func TestBusyShardBoundsFollowerLag(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		net, leader := delayingNetwork(t)
		defer net.close()
		for range 2 * messagesInFlightMax {
			if _, err := leader.Propose(t.Context(), 0, []byte("x")); err != nil {
				t.Fatal(err)
			}
			synctest.Wait()
		}
		for i, rig := range net.rigs {
			if behind := 2*messagesInFlightMax - len(rig.applier.list(0)); behind > deferredEntriesMax+1 {
				t.Errorf("node %d is %d entries behind", i, behind)
			}
		}
	})
}
