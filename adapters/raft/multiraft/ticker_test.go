package multiraft

import (
	"testing"
	"testing/synctest"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/raftmetrics/raftmetrics/domain/beat"
)

func TestHeartbeatsAreOnTheBeatAndElectionsAreNot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		net, _ := delayingNetwork(t)
		defer net.close()
		leader := net.leader(0)
		time.Sleep(beat.Until(time.Now(), beat.Interval) + time.Millisecond) // fake time
		onBeat, offBeat := map[raftpb.MessageType]int{}, map[raftpb.MessageType]int{}
		net.setDelay(func(m *raftpb.Message, wait time.Duration) time.Duration {
			if beat.Until(time.Now().Add(wait), beat.Interval) == beat.Interval {
				onBeat[m.GetType()]++
			} else {
				offBeat[m.GetType()]++
			}
			return wait
		})
		time.Sleep(50 * beat.Interval) // fake time
		net.Lock()
		if onBeat[raftpb.MsgHeartbeat] != 2*50 || offBeat[raftpb.MsgHeartbeat] != 0 {
			t.Errorf("sent %v on the beat and %v off it, want a heartbeat for each follower and beat", onBeat, offBeat)
		}
		net.Unlock()

		changes := net.rigs[(leader+1)%3].node.LeaderChanges()
		<-changes // of the first election
		net.setCut(uint64(leader+1), true)
		time.Sleep(2*electionTimeout + TickInterval) // fake time
		net.Lock()
		defer net.Unlock()
		if onBeat[raftpb.MsgPreVote] != 0 || offBeat[raftpb.MsgPreVote] == 0 || len(changes) == 0 {
			t.Errorf("sent %v on the beat and %v off it, with %d signals; want pre-votes only off it, and a signal",
				onBeat, offBeat, len(changes))
		}
	})
}
