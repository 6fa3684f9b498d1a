package sim

import (
	"maps"
	"slices"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/raftmetrics/raftmetrics/adapters/raft/multiraft"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// loseTails crashes a node whose disk has lost the last entries of its logs, although they were synced. The other
// replicas have them: what only a minority forgets must not matter.
func (w *world) loseTails() {
	n := w.anyNode()
	draining := slices.ContainsFunc(w.state.Nodes(), cluster.Node.Draining)
	if !w.whole() || !n.up || draining {
		return
	}
	n.crash()
	for _, r := range n.hosted() {
		if r.othersHaveItsLog() {
			r.loseTail()
		}
	}
	n.start()
}

// othersHaveItsLog reports whether the log of every other replica of the shard has the last entry of this one, and with
// it all before.
func (r *replica) othersHaveItsLog() bool {
	own, err := r.log.Load(r.group)
	r.must(err, "load")
	term, err := r.log.Term(r.group, own.Last)
	r.must(err, "read term")
	p := r.state.Shard(r.shard)
	if at, on := p.On(r.name); !on || uint64(at.ID) != r.id {
		return false
	}
	for _, other := range p.Replicas {
		n := r.named(other.Node)
		if n == r.node {
			continue
		}
		r.must(n.log.sync(), "sync") // Only the model of the log shows a write before its sync.
		log, err := n.log.Load(r.group)
		r.must(err, "load")
		if log.Identity.ReplicaID != uint64(other.ID) || log.Last < own.Last || log.Truncated.Index > own.Last {
			return false
		}
		if has, err := n.log.Term(r.group, own.Last); err != nil || has != term {
			return false
		}
	}
	return true
}

// loseTail takes some of the last entries from the replica's log. The vote stays.
func (r *replica) loseTail() {
	log, err := r.log.Load(r.group)
	r.must(err, "load")
	if log.Last <= log.First() {
		return
	}
	last := log.First() + uint64(r.rng.Int64N(int64(log.Last-log.First())))
	entries, err := r.log.Entries(r.group, last, last+1, 1)
	r.must(err, "read entries")
	hard := &raftpb.HardState{
		Term: new(log.HardState.GetTerm()), Vote: new(log.HardState.GetVote()),
		Commit: new(min(log.HardState.GetCommit(), last)),
	}
	// An entry replaces all that follow it.
	r.must(r.log.Write([]multiraft.LogWrite{{Group: r.group, HardState: hard, Entries: entries}}), "lose entries")
	r.cut, r.fragile = log.Last, true
	r.counts.Cut++
}

// lacks reports whether entries that the disk lost are still missing, so that the replica may have to be replaced.
func (r *replica) lacks() bool {
	log, err := r.log.Load(r.group)
	r.must(err, "load")
	retires := r.cut > 0 && r.core != nil && !r.core.Status().Voter // its log is reset to where the entries ended
	return r.retired || retires || log.Last < r.cut
}

// lacksEntries reports whether any replica lacks what its disk lost.
func (w *world) lacksEntries() bool {
	return slices.ContainsFunc(w.nodes, func(n *node) bool {
		return slices.ContainsFunc(n.hosted(), func(r *replica) bool { return r.lacks() })
	})
}

// retire ends the replica, whose log has lost its end.
func (r *replica) retire() {
	if r.cut == 0 {
		r.failf("node %d: replica %d of shard %d retires, but its disk lost nothing", r.node.id, r.id, r.shard)
		return
	}
	r.counts.Retired++
	r.retired, r.inbox = true, nil
	for _, ticket := range slices.Sorted(maps.Keys(r.proposals)) {
		r.proposals[ticket](nil, outbound.ErrAmbiguous)
	}
	for _, ticket := range slices.Sorted(maps.Keys(r.reads)) {
		r.reads[ticket](outbound.ErrNotProposed)
	}
	clear(r.proposals)
	clear(r.reads)
}

// replaceRetired does what the meta group's leader does with the reports of such replicas.
func (w *world) replaceRetired() {
	for _, n := range w.nodes {
		for s, r := range n.shards {
			p := w.state.Shard(shard.ID(s))
			if at, on := p.On(n.name); !n.up || !r.retired || !on || uint64(at.ID) != r.id || !p.Settled {
				continue
			}
			if err := w.state.Apply(cluster.Move{
				Group: cluster.ShardGroup(r.shard), From: n.name, To: n.name, Epoch: p.Epoch,
			}); err != nil {
				w.failf("replace: %w", err)
				return
			}
			fresh, _ := w.state.Shard(r.shard).On(n.name)
			w.homes[home{r.shard, uint64(fresh.ID)}] = n
			n.replace(s, uint64(fresh.ID))
		}
	}
}
