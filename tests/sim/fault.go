package sim

import (
	"fmt"
	"strings"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/raft/multiraft"
	"github.com/raftmetrics/raftmetrics/domain/shard"
)

// breakSomething injects one of the swarm's faults, and schedules its repair and the next fault.
func (w *world) breakSomething() {
	if w.healed {
		return
	}
	var faults []func()
	add := func(on bool, do func()) {
		if on {
			faults = append(faults, do)
		}
	}
	add(w.swarm.crashes, w.crashOne)
	add(w.swarm.powerCuts, w.crashAll)
	add(w.swarm.partitions && len(w.nodes) > 1, w.cutLinks)
	add(w.swarm.transfers && len(w.nodes) > 1, w.transfer)
	add(w.swarm.wipes && len(w.nodes) > 1, w.wipe)
	add(w.swarm.tails, w.loseTails)
	add(w.swarm.slowLinks, w.slowDown)
	add(w.swarm.freezes, w.freeze)
	add(w.swarm.spares > 0, w.drain)
	add(w.swarm.spares > 0, w.killWhileFilled)
	add(w.swarm.absences, w.absent)
	if len(faults) > 0 {
		faults[w.rng.IntN(len(faults))]()
	}
	w.after(w.about(w.swarm.calm), w.breakSomething)
}

func (w *world) anyNode() *node { return w.nodes[w.rng.IntN(len(w.nodes))] }

func (w *world) crashOne() { w.crash(w.anyNode(), w.about(500*time.Millisecond)) }

// absent takes a node down for so long that the others may truncate the entries that it lacks.
func (w *world) absent() { w.crash(w.anyNode(), w.about(4*time.Second)) }

// freeze stops a node as a debugger or a starved machine does: it wakes up where it was.
func (w *world) freeze() { n := w.anyNode(); n.frozen = w.now + w.about(1500*time.Millisecond) }

func (w *world) crashAll() {
	for _, n := range w.nodes {
		w.crash(n, w.about(500*time.Millisecond))
	}
}

func (w *world) crash(n *node, down time.Duration) {
	if !n.up {
		return
	}
	n.crash()
	w.after(down, func() {
		if !n.up && !n.dead && !w.healed && w.err == nil {
			n.start()
		}
	})
}

// cutLinks isolates a node from the others, in one direction or both, or cuts a single link.
func (w *world) cutLinks() {
	n, in, out := w.anyNode(), w.chance(0.7), w.chance(0.7)
	only := w.chance(0.3)
	other := w.anyNode()
	var cut []*linkState
	for _, m := range w.nodes {
		if m == n || only && m != other {
			continue
		}
		if in {
			cut = append(cut, w.links[link{m.id, n.id}])
		}
		if out {
			cut = append(cut, w.links[link{n.id, m.id}])
		}
	}
	for _, l := range cut {
		l.cut = true
	}
	w.after(w.about(1500*time.Millisecond), func() {
		for _, l := range cut {
			l.cut = false
		}
	})
}

// slowDown delays a node's messages for a while, often beyond the timers of retries and elections.
func (w *world) slowDown() {
	n := w.anyNode()
	w.setRoundTrip(n, w.about(time.Second))
	w.after(w.about(2*time.Second), func() { w.setRoundTrip(n, 0) })
}

// setRoundTrip sets the round trip between a node and all others.
func (w *world) setRoundTrip(n *node, d time.Duration) {
	for _, other := range w.nodes {
		w.links[link{n.id, other.id}].delay = d / 2
		w.links[link{other.id, n.id}].delay = d / 2
	}
}

func (w *world) transfer() {
	n := w.anyNode()
	if n.up {
		r := n.shards[w.rng.IntN(len(n.shards))]
		if to := w.anyNode().shards[r.shard].id; r.id != 0 && to != 0 {
			r.post(multiraft.TransferLeader{To: to})
		}
	}
}

// heal ends all faults: links pass everything, and every node is up.
func (w *world) heal() {
	w.healed = true
	for _, from := range w.nodes {
		for _, to := range w.nodes {
			w.links[link{from.id, to.id}].cut = false
		}
		from.frozen = 0
		if !from.up && !from.dead {
			from.start()
		}
	}
}

// level reports whether all replicas of each shard have applied the same entries and nothing is in flight.
func (w *world) level() bool {
	for id := range w.swarm.shards {
		replicas := w.replicas(id)
		want := replicas[0]
		for _, r := range replicas {
			if !r.up || !want.up || r.id == 0 || r.retired || want.retired || r.applying || len(r.jobs) > 0 ||
				r.machine.Applied(r.shard) != want.machine.Applied(r.shard) ||
				r.core.Status().Commit != want.core.Status().Commit ||
				r.core.Status().Applied != r.core.Status().Commit {
				return false
			}
		}
	}
	return true
}

// stuck describes what a run that does not end waits for.
func (w *world) stuck() string {
	var b strings.Builder
	for _, n := range w.nodes {
		if !n.up {
			fmt.Fprintf(&b, "\nnode %d is down", n.id)
			continue
		}
		for _, r := range n.hosted() {
			if r.retired {
				fmt.Fprintf(&b, "\nnode %d shard %d replica %d has retired", n.id, r.shard, r.id)
				continue
			}
			fmt.Fprintf(&b,
				"\nnode %d shard %d replica %d: %+v, applied by the machine %d, %d proposals and %d writes open",
				n.id, r.shard, r.id, r.core.Status(), r.machine.Applied(r.shard), len(r.proposals), len(n.writes))
		}
	}
	for id := range w.swarm.shards {
		fmt.Fprintf(&b, "\nshard %d is to be %+v", id, w.state.Shard(shard.ID(id)))
	}
	for _, op := range w.history.ops {
		if !op.over {
			fmt.Fprintf(&b, "\noperation %d (key %v) after %d attempts: %v", op.id, op.key != nil, op.attempts, op.err)
		}
	}
	return b.String()
}
