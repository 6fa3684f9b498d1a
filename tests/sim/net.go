package sim

import (
	"time"

	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/raftmetrics/raftmetrics/adapters/raft/multiraft"
	"github.com/raftmetrics/raftmetrics/application/command"
	"github.com/raftmetrics/raftmetrics/application/ingest"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

const (
	// linkTimeout is how long a gateway takes to notice that its request or the response was lost.
	linkTimeout = 1200 * time.Millisecond
	// requestTimeout is the deadline of proposals and reads.
	requestTimeout = ingest.TimeoutDefault
	// snapshotTimeout is the delay until a sender learns the outcome of a snapshot.
	snapshotTimeout = time.Second
)

// link is one direction between two nodes.
type link struct{ from, to uint64 }

type linkState struct {
	cut   bool
	delay time.Duration // of every message, besides the random one
}

// passes decides whether something sent now arrives.
func (w *world) passes(from, to uint64) bool {
	ok := from == to || !w.links[link{from, to}].cut && (w.healed || !w.chance(w.swarm.loss))
	if !ok {
		w.counts.Lost++
	}
	return ok
}

// send carries a raft message, as bytes, to the replica that it is for: perhaps not, late, or twice.
func (w *world) send(from *replica, m *raftpb.Message) {
	wire, err := proto.Marshal(m)
	if err != nil {
		from.must(err, "marshal")
		return
	}
	to := w.homes[home{from.shard, m.GetTo()}]
	if to == nil {
		return
	}
	arrived := new(bool) // the snapshot that m may be, and all of its data
	if m.GetType() == raftpb.MsgSnap {
		from.after(snapshotTimeout, func() {
			from.post(multiraft.SnapshotSent{To: m.GetTo(), Failed: !*arrived})
		})
	}
	times := 1
	if !w.healed && w.chance(w.swarm.repeat) {
		times = 2
	}
	for range times {
		if !w.passes(from.node.id, to.id) {
			continue
		}
		w.after(from.hop(to), func() {
			if !to.up || w.links[link{from.node.id, to.id}].cut || to.shards[from.shard].id != m.GetTo() {
				return
			}
			received := &raftpb.Message{}
			if err := proto.Unmarshal(wire, received); err != nil {
				to.must(err, "unmarshal")
				return
			}
			*arrived = true
			to.shards[from.shard].post(multiraft.Receive{Message: received})
		})
	}
}

// propose proposes a gateway's command.
func (n *node) propose(id shard.ID, data []byte, done func(outcome []byte, err error)) {
	n.forward(id, data, (*replica).propose, done)
}

// forward carries a gateway's request to the node that it believes to lead the shard, and the response back. Unless n
// crashes, done is called once, with the response or an unknown outcome.
func (n *node) forward(
	id shard.ID, data []byte, by func(r *replica, data []byte, done func([]byte, error)),
	done func(outcome []byte, err error),
) {
	responded := false
	respond := func(outcome []byte, err error) {
		if !responded {
			responded = true
			done(outcome, err)
		}
	}
	leader := n.leader(id)
	if leader == 0 {
		n.after(n.about(time.Millisecond), func() { respond(nil, outbound.ErrNotProposed) })
		return
	}
	if n.mutant == AckOnPropose {
		if header, _, err := command.DecodeHeader(data); err == nil && header.Kind == command.Write {
			n.after(0, func() { respond(command.AppendOutcome(nil, command.Outcome{Verdict: command.Applied}), nil) })
		}
	}
	to := n.homes[home{id, leader}]
	// The gateway does not give up on a request that is merely slow.
	lost, leaderLife := !n.passes(n.id, to.id), to.life
	for wait := linkTimeout; wait < requestTimeout+linkTimeout; wait += linkTimeout {
		n.after(min(wait, requestTimeout), func() {
			if lost || !to.up || to.life != leaderLife || n.leader(id) != leader || wait >= requestTimeout {
				respond(nil, outbound.ErrAmbiguous)
			}
		})
	}
	if lost {
		return
	}
	life := n.life
	n.world.after(n.hop(to), func() {
		if !to.up || to.shards[id].id == 0 {
			lost = true
			return
		}
		by(to.shards[id], data, func(outcome []byte, err error) {
			if !to.passes(to.id, n.id) {
				lost = true
				return
			}
			n.world.after(n.hop(to), func() {
				if n.up && n.life == life {
					n.after(0, func() { respond(outcome, err) })
				}
			})
		})
	})
}

// leader returns which replica leads a shard as far as this node's replica knows, or else another.
func (n *node) leader(id shard.ID) uint64 {
	if r := n.shards[id]; r.id != 0 && !r.retired {
		return r.core.Status().Leader
	}
	for _, other := range n.nodes {
		if r := other.shards[id]; other.up && r.id != 0 && !r.retired && r.core.Status().Leader != 0 {
			return r.core.Status().Leader
		}
	}
	return 0
}

// hop is the latency of a request or response between two nodes.
func (n *node) hop(to *node) time.Duration {
	if to == n {
		return 0
	}
	return n.links[link{n.id, to.id}].delay + n.about(n.swarm.delay)
}
