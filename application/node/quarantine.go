package node

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// quarantineInterval is the time between two rounds, and bounds the wait for other nodes in one.
const quarantineInterval = 2 * time.Second

// Replicas are this node's replicas.
type Replicas interface {
	// Corrupt is that of outbound.ReplicaManager.
	Corrupt() []cluster.RaftGroup
}

// Quarantine lists the data that the node has set aside, and removes what the cluster is proven to have. The same proof
// precedes setting a corrupt replica aside. It is safe for concurrent use.
type Quarantine struct {
	Store outbound.Quarantine
	Disk  outbound.DiskGauge
	// ReservedBytes must stay free while new replicas arrive.
	ReservedBytes int64
	Timer         outbound.Timer
	Observer      outbound.TaskObserver

	member      atomic.Pointer[quorums]
	listed      atomic.Pointer[[]outbound.Quarantined]
	replaceable atomic.Pointer[[]cluster.RaftGroup]
}

// Attach allows removals, once the node has joined its cluster and opened its data.
func (q *Quarantine) Attach(self cluster.NodeID, view outbound.ClusterView, peers outbound.Peers, replicas Replicas) {
	q.member.Store(&quorums{self: self, view: view, peers: peers, replicas: replicas, observer: q.Observer})
}

// IsReplaceable reports, without blocking, whether another node can refill this node's corrupt replica of a group.
func (q *Quarantine) IsReplaceable(group cluster.RaftGroup) bool {
	proven := q.replaceable.Load()
	return group.Meta || (proven != nil && slices.Contains(*proven, group))
}

// List returns, without blocking, what the last round has found. Callers must not change it.
func (q *Quarantine) List() []outbound.Quarantined {
	if listed := q.listed.Load(); listed != nil {
		return *listed
	}
	return nil
}

// Run takes a round every quarantineInterval until ctx ends.
func (q *Quarantine) Run(ctx context.Context) error {
	for {
		if err := q.round(ctx); err != nil {
			q.Observer.TaskFailed("check quarantined data", err)
		}
		select {
		case <-ctx.Done():
			return nil
		case <-q.Timer.After(quarantineInterval):
		}
	}
}

func (q *Quarantine) round(ctx context.Context) error {
	member := q.member.Load() // first, since a list from before the attachment may show a move in progress
	all, err := q.Store.Quarantined()
	if err != nil {
		return err
	}
	q.listed.Store(&all)
	removable := slices.DeleteFunc(slices.Clone(all), func(one outbound.Quarantined) bool { return isKept(one, all) })
	if member == nil {
		return nil
	}
	member.beginRound()
	corrupt := member.replicas.Corrupt()
	if len(removable) == 0 && len(corrupt) == 0 {
		q.replaceable.Store(nil)
		return nil
	}
	state, short := member.view.State(), q.isSpaceShort(removable)
	statuses := member.poll(ctx, state)
	q.replaceable.Store(new(slices.DeleteFunc(corrupt, func(g cluster.RaftGroup) bool {
		return g.Meta || !member.hasIntact(ctx, g.Shard, statuses)
	})))
	// In a settled placement, the new replica has received a verified snapshot.
	isNeeded := func(id shard.ID) bool {
		p := state.Placement(cluster.ShardGroup(id))
		proven := hasQuorum(id, p, statuses) && (p.Settled || (short && member.hasIntact(ctx, id, statuses)))
		return !proven
	}
	for _, one := range removable {
		shards := []shard.ID{one.Shard}
		if one.Kind == outbound.QuarantinedNode {
			shards = state.Blueprint().Shards.All()
		}
		if !slices.ContainsFunc(shards, isNeeded) {
			err = errors.Join(err, q.Store.RemoveQuarantined(one))
		}
	}
	return err
}

// isKept reports whether one must stay whatever the cluster has. A former incarnation goes after its last replica.
func isKept(one outbound.Quarantined, all []outbound.Quarantined) bool {
	if one.Kind != outbound.QuarantinedNode {
		return one.Kind != outbound.QuarantinedReplica
	}
	return slices.ContainsFunc(all, func(other outbound.Quarantined) bool {
		return strings.HasPrefix(other.Path, one.Path+"/")
	})
}

// isSpaceShort reports whether new replicas may not fit beside the old ones. It allows for shards that have doubled.
func (q *Quarantine) isSpaceShort(old []outbound.Quarantined) bool {
	needed := q.ReservedBytes
	for _, one := range old {
		needed += 2 * one.Bytes
	}
	free, err := q.Disk.FreeBytes()
	return err == nil && free < needed
}
