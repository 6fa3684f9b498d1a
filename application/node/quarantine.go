package node

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// quarantineInterval is the time between two rounds, and bounds the wait for other nodes in one.
const quarantineInterval = 2 * time.Second

// Quarantine lists the data that the node has set aside, and removes what the cluster is proven to have. It is safe for
// concurrent use.
type Quarantine struct {
	Store outbound.Quarantine
	Disk  outbound.DiskGauge
	// ReservedBytes must stay free while new replicas arrive.
	ReservedBytes int64
	Timer         outbound.Timer
	Observer      outbound.TaskObserver

	member atomic.Pointer[quorums]
	listed atomic.Pointer[[]outbound.Quarantined]
}

// Attach allows removals, once the node has joined its cluster and opened its data.
func (q *Quarantine) Attach(view outbound.ClusterView, peers outbound.Peers) {
	q.member.Store(&quorums{view: view, peers: peers})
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
	if member == nil || len(removable) == 0 {
		return nil
	}
	state, short := member.view.State(), q.isSpaceShort(removable)
	statuses := member.poll(ctx, state)
	// A quorum may have damage that no read has met. A settled placement rules that out: the new replica has received
	// a verified snapshot.
	isNeeded := func(id shard.ID) bool {
		p := state.Placement(cluster.ShardGroup(id))
		return !hasQuorum(id, p, statuses) || (!p.Settled && !short)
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

// quorums finds out which replicas of the cluster serve.
type quorums struct {
	view  outbound.ClusterView
	peers outbound.Peers
}

// poll returns the replicas of the nodes that respond.
func (q *quorums) poll(ctx context.Context, state *cluster.State) map[cluster.NodeID][]outbound.ShardStatus {
	ctx, cancel := context.WithTimeout(ctx, quarantineInterval)
	defer cancel()
	statuses := map[cluster.NodeID][]outbound.ShardStatus{}
	var mu sync.Mutex
	var wg sync.WaitGroup
	for _, n := range state.Nodes() {
		wg.Go(func() {
			if shards, err := q.peers.At(n.ID()).Shards(ctx); err == nil {
				mu.Lock()
				defer mu.Unlock()
				statuses[n.ID()] = shards
			}
		})
	}
	wg.Wait()
	return statuses
}

// hasQuorum reports whether most of a shard's replicas vote and know a leader.
func hasQuorum(id shard.ID, p cluster.Placement, statuses map[cluster.NodeID][]outbound.ShardStatus) bool {
	serving := 0
	for _, r := range p.Replicas {
		if slices.ContainsFunc(statuses[r.Node], func(s outbound.ShardStatus) bool {
			return s.Shard == id && s.Serving && !s.Learner
		}) {
			serving++
		}
	}
	return serving > len(p.Replicas)/2
}
