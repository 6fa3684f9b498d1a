// Package confirmed lets the reads of one request share their read fences, so that it confirms each shard once. A
// replica that has applied all writes from before the request keeps them, so its further reads are linearizable too.
// The confirmations travel in the context of the request, on one node.
package confirmed

import (
	"context"
	"slices"
	"sync"

	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// request has the confirmations of a request. It is safe for concurrent use.
type request struct {
	mu struct {
		sync.Mutex
		byShard  map[shard.ID]confirmation
		expected []string // names of metrics
		boundary archive.Boundary
	}
}

type confirmation struct {
	incarnation uint64 // of the replica, before the round began
	round       *round
}

// round is one call of outbound.Replication.Fence.
type round struct {
	shards      []shard.ID
	hasExpected bool // some of the shards are for later reads
	done        chan struct{}
	succeeded   bool // set before done is closed
}

type requestKey struct{}

// Begin returns the context of a request that has just arrived, without the confirmations of ctx. Its reads need not
// see later writes, so it must serve neither a further request nor a loop that waits for a change.
func Begin(ctx context.Context) context.Context {
	return context.WithValue(ctx, requestKey{}, &request{})
}

// update calls change with the locked request of ctx, if it has one.
func update(ctx context.Context, change func(*request)) {
	if r, ok := ctx.Value(requestKey{}).(*request); ok {
		r.mu.Lock()
		defer r.mu.Unlock()
		change(r)
	}
}

// Forget makes the further reads of a request see all writes that were acknowledged before the call, such as its own.
func Forget(ctx context.Context) {
	update(ctx, func(r *request) { r.mu.byShard = nil })
}

// SetBoundary names the boundary of the archive with which a request reads next, and forgets the confirmations of
// another one. A replica that was confirmed before a day was reopened may have only a part of that day.
func SetBoundary(ctx context.Context, boundary archive.Boundary) {
	update(ctx, func(r *request) {
		if r.mu.boundary != boundary {
			r.mu.boundary, r.mu.byShard = boundary, nil
		}
	})
}

// Expect names the metrics that a request is about to read. Its next Fence confirms their shards too, side by side.
func Expect(ctx context.Context, metrics []string) {
	update(ctx, func(r *request) { r.mu.expected = metrics })
}

// Fence is that of replicas, for the shards that the request of ctx has not confirmed yet. Concurrent reads of a
// request wait for each other's confirmations. Without a request, it confirms all shards.
func Fence(ctx context.Context, replicas outbound.Replication, placement shard.Map, shards []shard.ID) error {
	var own *round
	var rounds []*round // by the index of the shard
	update(ctx, func(r *request) { own, rounds = r.assign(replicas, placement, shards) })
	if own == nil {
		return replicas.Fence(ctx, shards)
	}
	if err := own.run(ctx, replicas); err != nil && !own.hasExpected {
		return err
	}
	var open []shard.ID
	for i, r := range rounds {
		select {
		case <-r.done:
		case <-ctx.Done():
		}
		if _, succeeded := r.outcome(); !succeeded {
			open = append(open, shards[i])
		}
	}
	if len(open) == 0 {
		return nil
	}
	return replicas.Fence(ctx, open) // The failure may be that of another shard, or of another read's context.
}

// assign returns the round that confirms each shard, and a new one that the caller must run. The caller holds the lock.
func (r *request) assign(
	replicas outbound.ReplicaStatus, placement shard.Map, shards []shard.ID,
) (own *round, rounds []*round) {
	own = &round{done: make(chan struct{})}
	for _, id := range shards {
		status, _ := replicas.Shard(id) // A missing replica has no incarnation, and fails the round.
		rounds = append(rounds, r.roundOf(id, status.Incarnation, own))
	}
	needed := len(own.shards)
	var expected []shard.ID
	for _, text := range r.mu.expected {
		if name, err := metric.New(text); err == nil {
			expected = append(expected, placement.OfMetric(name)...)
		}
	}
	r.mu.expected = nil
	slices.Sort(expected)
	for _, id := range slices.Compact(expected) {
		if status, here := replicas.Shard(id); here && status.Serving {
			r.roundOf(id, status.Incarnation, own)
		}
	}
	own.hasExpected = len(own.shards) > needed
	return own, rounds
}

// roundOf returns the round that has confirmed a replica or may still do so. Otherwise it adds the shard to next.
func (r *request) roundOf(id shard.ID, incarnation uint64, next *round) *round {
	if c, known := r.mu.byShard[id]; known && c.incarnation == incarnation {
		if ended, succeeded := c.round.outcome(); succeeded || !ended {
			return c.round
		}
	}
	if r.mu.byShard == nil {
		r.mu.byShard = map[shard.ID]confirmation{}
	}
	r.mu.byShard[id] = confirmation{incarnation: incarnation, round: next}
	next.shards = append(next.shards, id)
	return next
}

func (r *round) run(ctx context.Context, replicas outbound.Replication) error {
	defer close(r.done)
	if len(r.shards) == 0 {
		return nil
	}
	err := replicas.Fence(ctx, r.shards)
	r.succeeded = err == nil
	return err
}

func (r *round) outcome() (ended, succeeded bool) {
	select {
	case <-r.done:
		return true, r.succeeded
	default:
		return false, false
	}
}
