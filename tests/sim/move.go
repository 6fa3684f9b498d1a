package sim

import (
	"slices"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/raft/multiraft"
	"github.com/raftmetrics/raftmetrics/adapters/storage/memory"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
)

const (
	// unreachableAfter and lostAfter are the director's timeouts, scaled down.
	unreachableAfter = 300 * time.Millisecond
	lostAfter        = 2 * time.Second
	// movesMax bounds the moves under way.
	movesMax = 2
)

// move plans moves from the nodes' liveness, as the meta group's leader does, and lets the nodes learn of them.
func (w *world) move() {
	for _, n := range w.nodes {
		if n.up && n.frozen <= w.now {
			n.seen = w.now
		}
	}
	quietFor := func(limit time.Duration) func(cluster.NodeID) bool {
		return func(id cluster.NodeID) bool { return w.now-w.named(id).seen > limit }
	}
	see := cluster.Liveness{Lost: quietFor(lostAfter), Unreachable: quietFor(unreachableAfter)}
	for _, m := range w.state.Plan(see, max(0, movesMax-len(w.state.Moving(see.Unreachable)))) {
		if w.mutant == MovesNotReplanned && !w.state.Placement(m.Group).Settled {
			continue
		}
		if err := w.state.Apply(m); err != nil {
			w.failf("apply %+v: %w", m, err)
		}
		if m.Group.Meta { // which is not simulated
			if err := w.state.Settle(m.Group, m.Epoch+1); err != nil {
				w.failf("settle: %w", err)
			}
			continue
		}
		w.counts.Moves++
		for _, r := range w.state.Shard(m.Group.Shard).Replicas {
			w.homes[home{m.Group.Shard, uint64(r.ID)}] = w.named(r.Node)
		}
	}
	for _, n := range w.nodes {
		if n.up && n.frozen <= w.now && w.chance(0.3) {
			n.host()
		}
	}
}

// host makes the node's replicas those that the state wants here. What departs stays.
func (n *node) host() {
	for s, r := range n.shards {
		p := n.state.Shard(r.shard)
		wanted, on := p.On(n.name)
		_, known := p.Locate(cluster.ReplicaID(r.id))
		if id := uint64(wanted.ID); on && id != r.id || !on && !known && r.id != 0 {
			n.replace(s, id)
		}
	}
}

// replace destroys the replica of shard s, if there is one, and creates an empty one named id, if not 0.
func (n *node) replace(s int, id uint64) {
	old := n.shards[s]
	r := &replica{node: n, id: id, shard: old.shard, group: old.group, disk: memory.NewDisk()}
	old.gone, n.shards[s] = true, r
	n.must(n.log.sync(), "sync")
	if old.id != 0 {
		n.must(n.log.Write([]multiraft.LogWrite{{Group: r.group, Destroy: true}}), "destroy")
	}
	if id != 0 {
		n.must(n.log.Write([]multiraft.LogWrite{multiraft.CreateJoiner(r.group, id)}), "join")
		r.start()
	}
}

// drain has a node emptied, or ends that.
func (w *world) drain() {
	id := w.anyNode().name
	for _, n := range w.state.Nodes() {
		if n.Draining() {
			id = n.ID()
		}
	}
	n, _ := w.state.Node(id)
	if !n.Draining() && w.lacksEntries() {
		return // of two replicas none may lose its log
	}
	if err := w.state.SetDraining(id, !n.Draining()); err != nil {
		w.failf("drain: %w", err)
	}
}

// killWhileFilled kills a node permanently while a replica moves to it. Another may follow once all replicas are
// rebuilt, as long as there are enough nodes.
func (w *world) killWhileFilled() {
	// A drain may leave two replicas, of which none may die.
	thin := slices.ContainsFunc(w.state.Nodes(), cluster.Node.Draining) ||
		len(w.state.UnderReplicated(func(cluster.NodeID) bool { return false })) > 0
	left := 0
	for _, n := range w.nodes {
		if !n.dead {
			left++
		}
	}
	for s := range w.swarm.shards {
		p := w.state.Shard(w.nodes[0].shards[s].shard)
		n := w.named(p.Replicas[len(p.Replicas)-1].Node)
		if !p.Settled && !w.fragile && !n.dead && left > replicasWanted+1 && !thin {
			n.crash()
			n.dead, w.fragile = true, true
			w.counts.Killed++
			return
		}
	}
}
