package node

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

const (
	// verificationWaitMax bounds the wait for another node's snapshot, and then for each verifiedBytes of it.
	verificationWaitMax = time.Hour
	verifiedBytes       = 1 << 30
	// skippedRoundsMax bounds the rounds between two searches for an intact replica, each of which costs a flush.
	skippedRoundsMax = 30
)

// quorums finds out which replicas of the cluster serve, and which are intact.
type quorums struct {
	self     cluster.NodeID
	view     outbound.ClusterView
	peers    outbound.Peers
	replicas Replicas
	observer outbound.TaskObserver

	searches, previous map[shard.ID]*search // of this round and of the last one
}

// search is the state of the search for an intact replica of a shard.
type search struct {
	found             cluster.NodeID
	failures, skipped int
}

// beginRound forgets the searches that the last round did not need, so that a later repair gets a proof of its own.
func (q *quorums) beginRound() {
	q.previous = q.searches
	q.searches = map[shard.ID]*search{}
}

// poll returns the replicas of the nodes that respond.
func (q *quorums) poll(ctx context.Context, state *cluster.State) map[cluster.NodeID][]outbound.ShardStatus {
	ctx, cancel := context.WithTimeout(ctx, quarantineInterval)
	defer cancel()
	nodes := make([]cluster.NodeID, len(state.Nodes()))
	for i, n := range state.Nodes() {
		nodes[i] = n.ID()
	}
	return outbound.ShardStatuses(ctx, q.peers, nodes)
}

// hasQuorum reports whether most of a shard's replicas vote and know a leader.
func hasQuorum(id shard.ID, p cluster.Placement, statuses map[cluster.NodeID][]outbound.ShardStatus) bool {
	serving := 0
	for _, r := range p.Replicas {
		if serves(id, statuses[r.Node]) {
			serving++
		}
	}
	return serving > len(p.Replicas)/2
}

func serves(id shard.ID, statuses []outbound.ShardStatus) bool {
	return slices.ContainsFunc(statuses, func(s outbound.ShardStatus) bool {
		return s.Shard == id && s.Serving && !s.Learner
	})
}

// hasIntact reports whether another node serves a replica that is proven to be intact. A quorum alone may have damage
// that no read has met.
func (q *quorums) hasIntact(ctx context.Context, id shard.ID, statuses map[cluster.NodeID][]outbound.ShardStatus) bool {
	s := cmp.Or(q.searches[id], q.previous[id], &search{})
	q.searches[id] = s
	if serves(id, statuses[s.found]) {
		return true
	}
	if s.skipped < min(s.failures, skippedRoundsMax) {
		s.skipped++
		return false
	}
	for node, shards := range statuses {
		if node == q.self || !serves(id, shards) {
			continue
		}
		err := q.verify(ctx, node, id)
		if err == nil {
			*s = search{found: node}
			return true
		}
		q.observer.TaskFailed(fmt.Sprintf("verify shard %d on node %s", id, node), err)
		*s = search{failures: s.failures + 1}
	}
	return false
}

// verify reads a snapshot of a node's replica to its end. Making one checks only the head: the node compares its sealed
// files with their checksums as it sends them.
func (q *quorums) verify(ctx context.Context, node cluster.NodeID, id shard.ID) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	stalled := time.AfterFunc(verificationWaitMax, func() { cancel(context.DeadlineExceeded) })
	defer stalled.Stop()
	return q.peers.At(node).TakeSnapshot(ctx, id, nil, func(_ outbound.ShardSnapshot, data io.Reader) error {
		for {
			stalled.Reset(verificationWaitMax)
			if _, err := io.CopyN(
				io.Discard,
				data,
				verifiedBytes,
			); err == io.EOF { //nolint:errorlint // only the plain one
				return nil
			} else if err != nil {
				return err
			}
		}
	})
}
