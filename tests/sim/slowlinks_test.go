package sim

import (
	"testing"
	"time"
)

// TestSlowLinksMakeProgress puts one node or all up to 600 ms away, for good. No read or write may fail and the leader
// must stay. The usual checks follow over the same links, in half of the runs with a failover.
func TestSlowLinksMakeProgress(t *testing.T) {
	// Some seeds draw sessions that expire within a round trip or two, or a log that is too short for a far follower.
	asInProduction := func(s *swarm) {
		s.machine.SessionIdleMax = 0
		s.replica.TrailingEntriesMax = 0
	}
	forAdjustedScripts(t, asInProduction, func(w *world) {
		w.awaitLeader(time.Minute)
		w.pass(time.Second)
		far := w.nodes
		if w.chance(0.5) {
			far = []*node{w.anyNode()}
		}
		roundTrip := time.Duration(300+w.rng.IntN(301)) * time.Millisecond
		for _, n := range far {
			w.setRoundTrip(n, roundTrip)
		}
		before := w.counts
		for range 3 {
			for _, n := range w.nodes {
				confirmed := false
				n.shards[0].read(func(err error) { confirmed = err == nil })
				if !w.until(w.now+4*roundTrip, func() bool { return confirmed }) {
					w.failf("node %d has served no read within four round trips of %v", n.id, roundTrip)
				}
			}
		}
		if now := w.counts; now.Acked == before.Acked || now.Unknown > before.Unknown ||
			now.Elections > before.Elections {
			w.failf("with a round trip of %v, the counts went from %+v to %+v", roundTrip, before, now)
		}
		w.swarm.duration = w.now
		w.play()
	})
}
