package join

import (
	"context"
	"slices"
	"strings"

	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// shardsNamedMax bounds the shards that a rejection names.
const shardsNamedMax = 16

// Damage knows the corrupt replicas of all nodes: owners.Tracker.
type Damage interface {
	// IsCorrupt reports, without blocking, whether a node has found its replica of a shard corrupt.
	IsCorrupt(node cluster.NodeID, id shard.ID) bool
}

// CheckRefill returns Conflict (replicas_needed) unless other nodes can refill all replicas of a silent member. A new
// incarnation evicts these for good, although their volume may only be unmounted.
//
// It calls the nodes, because the last report of one that ended together with the member may still count. The meta
// group needs no check: it commits the change only with a quorum.
func (r *Recruiter) CheckRefill(ctx context.Context, member cluster.NodeID) error {
	ctx, cancel := context.WithTimeout(ctx, ContactMax)
	defer cancel()
	state := r.View.State()
	others := slices.DeleteFunc(slices.Clone(r.View.NodeIDs()), func(id cluster.NodeID) bool { return id == member })
	statuses := outbound.ShardStatuses(ctx, r.Peers, others)
	var needed []string
	for _, id := range state.Blueprint().Shards.All() {
		p := state.Shard(id)
		holds := slices.ContainsFunc(slices.Concat(p.Replicas, p.Departing), func(replica cluster.Replica) bool {
			return replica.Node == member
		})
		if holds && !r.canRefill(id, p, statuses) {
			needed = append(needed, id.String())
		}
	}
	if len(needed) == 0 {
		return nil
	}
	if len(needed) > shardsNamedMax {
		needed = append(needed[:shardsNamedMax], "and others")
	}
	return fault.Newf(fault.Conflict, "replicas_needed",
		"node %s has come back without its data, and these shards have no intact quorum without it: %s; start it on "+
			"its former DATA_DIR, or start the other nodes; if most replicas are lost for good, "+
			"use raftmetrics recover",
		member, strings.Join(needed, ", "))
}

// canRefill reports whether the nodes with these statuses are a quorum of a shard, under a leader that can send
// snapshots. While a placement changes it does not tell who votes, but a leader without a quorum steps down sooner than
// a node counts as silent.
func (r *Recruiter) canRefill(
	id shard.ID,
	p cluster.Placement,
	statuses map[cluster.NodeID][]outbound.ShardStatus,
) bool {
	voters, intactLeader := 0, false
	for _, replica := range slices.Concat(p.Replicas, p.Departing) {
		for _, s := range statuses[replica.Node] {
			if s.Shard == id && s.Serving && !s.Learner {
				voters++
				intactLeader = intactLeader || (s.Leader && !r.Damage.IsCorrupt(replica.Node, id))
			}
		}
	}
	return intactLeader && (!p.Settled || voters > len(p.Replicas)/2)
}
