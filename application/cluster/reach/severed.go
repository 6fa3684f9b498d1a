package reach

import (
	"context"
	"maps"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// severedAfter is how long a node must be unreachable before this one checks whether others follow it. If it has died,
// its shards have other leaders by then, or none.
const severedAfter = 4 * time.Second

// Severed returns the shards that other nodes serve and this one does not reach, with the nodes of their leaders. A
// shard without a leader is not among them.
func (l *Locator) Severed() map[shard.ID]cluster.NodeID {
	severed := l.heardButBlocked()
	l.mu.Lock()
	defer l.mu.Unlock()
	maps.Copy(severed, l.mu.severed)
	return severed
}

// findSevered checks whether reachable nodes follow a leader that this node cannot reach. It is one of them itself:
// if it can open no connections, its replicas still hear their leaders.
func (l *Locator) findSevered(ctx context.Context) {
	state := l.View.State()
	var reached []cluster.NodeID
	unreached := map[cluster.NodeID]bool{}
	for _, n := range state.Nodes() {
		reachable, age, known := l.Contact(n.ID())
		switch {
		case n.ID() == l.Self || !known || reachable:
			reached = append(reached, n.ID())
		case age >= severedAfter:
			unreached[n.ID()] = true
		}
	}
	severed := map[shard.ID]cluster.NodeID{}
	if len(unreached) > 0 {
		for _, s := range l.fetchShards(ctx, reached) {
			if leader, follows := followedLeader(state, s); follows && unreached[leader] {
				severed[s.Shard] = leader
			}
		}
	}
	if ctx.Err() != nil {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.mu.severed = severed
}

// followedLeader returns the node of a replica's leader. A learner does not count: it holds on to its last leader.
func followedLeader(state *cluster.State, s outbound.ShardStatus) (_ cluster.NodeID, follows bool) {
	leader, placed := state.Placement(cluster.ShardGroup(s.Shard)).Locate(cluster.ReplicaID(s.LeaderReplica))
	return leader, placed && s.Serving && !s.Learner
}

// fetchShards returns the status of the replicas on the nodes that respond in time.
func (l *Locator) fetchShards(ctx context.Context, nodes []cluster.NodeID) (all []outbound.ShardStatus) {
	ctx, cancel := context.WithTimeout(ctx, statusMax)
	defer cancel()
	for _, list := range outbound.ShardStatuses(ctx, l.peers, nodes) {
		all = append(all, list...)
	}
	return all
}
