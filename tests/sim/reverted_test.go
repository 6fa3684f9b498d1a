package sim

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/testseed"
)

// forScripts runs a script for each seed, on three nodes with one shard, under load and without other faults.
func forScripts(t *testing.T, script func(w *world)) {
	t.Helper()
	forAdjustedScripts(t, func(*swarm) {}, script)
}

// forAdjustedScripts is forScripts with a change of the drawn settings.
func forAdjustedScripts(t *testing.T, adjust func(*swarm), script func(w *world)) {
	t.Helper()
	for _, seed := range testseed.Range(t, shortened(50)) {
		result := runWith(t, seed, func() Result {
			w := newWorld(seed, None, nil)
			drawn := drawSwarm(w.rng)
			w.swarm = swarm{
				nodes: 3, shards: 1, clients: drawn.clients, pause: drawn.pause, calm: time.Hour, delay: drawn.delay,
				sync: drawn.sync, flush: drawn.flush, keyed: drawn.keyed, storage: drawn.storage,
				machine: drawn.machine, replica: drawn.replica,
			}
			adjust(&w.swarm)
			if err := w.build(seed); err != nil {
				return Result{Err: err}
			}
			script(w)
			return Result{Err: w.err}
		})
		if result.Err != nil {
			t.Errorf("seed=%d: %v", seed, result.Err)
		}
	}
}

func (w *world) pass(d time.Duration) { w.until(w.now+d, func() bool { return false }) }

// awaitLeader returns the leader's node, and the other two in random order.
func (w *world) awaitLeader(patience time.Duration) (leader *node, others []*node) {
	leads := func(n *node) bool { return n.up && n.shards[0].core.Status().Settled }
	if !w.until(w.now+patience, func() bool { return slices.ContainsFunc(w.nodes, leads) }) {
		w.failf("no leader after %v: %s", patience, w.stuck())
	}
	i := max(0, slices.IndexFunc(w.nodes, leads))
	others = slices.Delete(slices.Clone(w.nodes), i, i+1)
	if w.chance(0.5) {
		slices.Reverse(others)
	}
	return w.nodes[i], others
}

// snapshotDisks copies all disks. The result crashes a node and puts its copy back.
func (w *world) snapshotDisks() (revert func(*node)) {
	restore := map[*node]func(){}
	for _, n := range w.nodes {
		log, _ := n.log.(*logDisk)
		r := n.shards[0]
		image, files, fetched := log.durable.clone(), r.disk.Clone(), r.fetched
		restore[n] = func() {
			r.cut = r.core.Status().Commit
			n.crash()
			n.log = &logDisk{visible: image.clone(), durable: image}
			r.disk, r.fetched = files, fetched
		}
	}
	return func(n *node) { restore[n]() }
}

// TestRevertedLeaderLosesNothing restarts a leader from a snapshot, which may precede its election, while one follower
// lags. In some runs the followers cannot reach each other, so that no election succeeds without the reverted node.
func TestRevertedLeaderLosesNothing(t *testing.T) {
	forScripts(t, func(w *world) {
		w.awaitLeader(time.Minute)
		revert := w.snapshotDisks()
		for range 4 {
			w.transfer()
			w.pass(300 * time.Millisecond)
		}
		leader, others := w.awaitLeader(time.Minute)
		lagging := w.links[link{leader.id, others[0].id}]
		lagging.cut = true
		w.pass(300 * time.Millisecond)
		revert(leader)
		lagging.cut = false
		if w.chance(0.5) {
			w.links[link{others[0].id, others[1].id}].cut = true
			w.links[link{others[1].id, others[0].id}].cut = true
		}
		w.pass(w.about(200 * time.Millisecond))
		leader.start()
		w.awaitLeader(10 * time.Second)
		w.swarm.duration = w.now + time.Second
		w.play()
	})
}

// TestRevertedQuorumIsDetected lets two reverted nodes continue without the third, which must stop when it returns.
func TestRevertedQuorumIsDetected(t *testing.T) {
	forScripts(t, func(w *world) {
		w.awaitLeader(time.Minute)
		revert := w.snapshotDisks()
		w.transfer()
		w.pass(2 * time.Second)
		w.heal() // The clients stop, since they would notice the loss first.
		w.until(w.now+time.Minute, func() bool { return w.idle() && w.level() })
		intact := w.anyNode()
		intact.shards[0].machine.Cut(0)
		intact.shards[0].flush()
		intact.crash()
		for _, n := range w.nodes {
			if n != intact {
				revert(n)
			}
		}
		w.pass(time.Second)
		for _, n := range w.nodes {
			if n != intact {
				n.start()
			}
		}
		w.awaitLeader(15 * time.Second)
		w.pass(time.Second)
		intact.start()
		w.pass(20 * time.Second)
		w.failf("node %d has not noticed the loss", intact.id)
		if errors.Is(w.err, errDiverged) && strings.Contains(w.err.Error(), fmt.Sprintf("node %d:", intact.id)) {
			w.err = nil
		}
	})
}
