package route

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/query/consistency"
	"github.com/raftmetrics/raftmetrics/domain/query/reads"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/ports/panics"
)

const (
	// searchTimeout is how long a read searches for a node that can serve a shard before it fails: about the duration
	// of an election with one failed round. Every holder is tried once, however long the others took.
	searchTimeout = 3 * time.Second
	// retryWait is the pause before the holders of a shard are tried again.
	retryWait = 100 * time.Millisecond
)

// nodeCall reads shards on a node.
type nodeCall func(context.Context, cluster.NodeID, consistency.Read) (reads.Result, error)

// reply is one node's response to its part of a read.
type reply struct {
	node   cluster.NodeID
	shards []shard.ID
	value  reads.Result
	err    error
}

// spread has every shard of read served by exactly one node and returns the results, in no particular order.
func (q *Querier) spread(ctx context.Context, read consistency.Read, call nodeCall) ([]reads.Result, error) {
	deadline := q.clock.Monotonic() + searchTimeout
	var here error
	if q.canServeAll(read) { // the usual case on one node, served on this goroutine
		value, err := call(ctx, q.where.self, read)
		if err == nil {
			return []reads.Result{value}, nil
		}
		if ctx.Err() != nil || !canFailOver(err) {
			return nil, err
		}
		here = err
	}
	var results []reads.Result
	open, tried := slices.Clone(read.Shards), map[shard.ID][]cluster.NodeID{}
	stale := map[shard.ID]bool{} // some node responded, but its replica was too old
	faults := storageFaults{}
	if here != nil {
		for _, id := range faults.add(q.where.self, open, here) {
			tried[id], stale[id] = []cluster.NodeID{q.where.self}, isStale(here)
		}
	}
	for {
		parts, lost := q.assign(open, tried, read.Requirement)
		if len(lost) > 0 {
			if err := faults.onAllReplicas(lost, tried); err != nil {
				return nil, err
			}
			late := errNoReplica(lost)
			if !slices.ContainsFunc(lost, func(id shard.ID) bool { return !stale[id] }) {
				late = consistency.Stale(numbersOf(lost), read.Requirement.FreshnessMax())
			}
			if err := q.pause(ctx, deadline, late); err != nil {
				return nil, err
			}
			for _, id := range lost {
				delete(tried, id)
			}
			continue
		}
		open = open[:0]
		replies := queryAll(ctx, parts, read, call)
		if err := fatalError(ctx, replies); err != nil {
			return nil, err
		}
		for _, r := range replies {
			if r.err == nil {
				q.where.responded(r.node)
				results = append(results, r.value)
				continue
			}
			if !isStale(r.err) {
				q.where.failed(r.node)
			}
			for _, id := range faults.add(r.node, r.shards, r.err) {
				tried[id] = append(tried[id], r.node)
				stale[id] = stale[id] || isStale(r.err)
			}
			open = append(open, r.shards...)
		}
		if len(open) == 0 {
			return results, nil
		}
	}
}

// canServeAll reports whether the local replicas can serve the whole read.
func (q *Querier) canServeAll(read consistency.Read) bool {
	for _, id := range read.Shards {
		if !q.canServe(id, read.Requirement) {
			return false
		}
	}
	return len(read.Shards) == 0 || !q.where.disks.IsImpaired(q.where.self)
}

// canServe reports whether the local replica of the shard can serve a read: it has applied entries, and knows a leader
// unless the read needs none.
func (q *Querier) canServe(id shard.ID, need consistency.Requirement) bool {
	status, here := q.where.replicas.Shard(id)
	return here && status.Applied > 0 && (status.Serving || need == consistency.Of(consistency.None))
}

// queryAll queries all nodes for their shards concurrently and waits for all of them.
func queryAll(ctx context.Context, parts []part, read consistency.Read, call nodeCall) []reply {
	replies := make([]reply, len(parts))
	run := func(i int) {
		p, own := parts[i], read
		own.Shards = p.shards
		value, err := call(ctx, p.node, own)
		replies[i] = reply{node: p.node, shards: p.shards, value: value, err: err}
	}
	if len(parts) == 1 {
		run(0)
		return replies
	}
	var calls panics.Group
	for i := range parts {
		calls.Go(func() { run(i) })
	}
	calls.Wait()
	return replies
}

// fatalError returns the error that ends the read, if there is one: no other node can do better, or there is no time
// left to try one.
func fatalError(ctx context.Context, replies []reply) error {
	var errs []error
	for _, r := range replies {
		if r.err != nil && (ctx.Err() != nil || !canFailOver(r.err)) {
			errs = append(errs, r.err)
		}
	}
	return fault.MostRelevant(errs)
}

// canFailOver reports whether another node may be able to serve a read that failed with err. A node that canceled a
// read whose caller still waits is stopping.
func canFailOver(err error) bool {
	switch fault.KindOf(err) {
	case fault.Unavailable, fault.Corrupt, fault.Internal, fault.Canceled:
		return true
	default:
		return isStale(err)
	}
}

// isStale reports whether a node responded, but its replicas were not fresh enough.
func isStale(err error) bool { return fault.From(err).Code() == "stale" }

func numbersOf(ids []shard.ID) []uint32 {
	numbers := make([]uint32, len(ids))
	for i, id := range ids {
		numbers[i] = uint32(id)
	}
	slices.Sort(numbers)
	return numbers
}

// part is the shards that one node is queried for.
type part struct {
	node   cluster.NodeID
	shards []shard.ID
}

// assign gives every open shard to a node that has not failed it: this node where it serves the shard, else the node
// that can take the most, so that few nodes are queried. It returns the shards for which no node is left. Parts are in
// the order of their first shards.
func (q *Querier) assign(
	open []shard.ID, tried map[shard.ID][]cluster.NodeID, need consistency.Requirement,
) (parts []part, lost []shard.ID) {
	candidates := map[shard.ID][]cluster.NodeID{}
	count := map[cluster.NodeID]int{}
	for _, id := range open {
		left := slices.DeleteFunc(q.where.holders(id), func(n cluster.NodeID) bool {
			return slices.Contains(tried[id], n)
		})
		if len(left) == 0 {
			lost = append(lost, id)
			continue
		}
		candidates[id] = left
		for _, n := range left {
			count[n]++
		}
	}
	for _, id := range open {
		left := candidates[id]
		if len(left) == 0 {
			continue
		}
		best := slices.MaxFunc(left, func(a, b cluster.NodeID) int {
			return cmp.Or(
				cmp.Compare(q.where.penalty(b), q.where.penalty(a)),
				cmp.Compare(q.preference(a, id, need), q.preference(b, id, need)),
				cmp.Compare(count[a], count[b]),
			)
		})
		i := slices.IndexFunc(parts, func(p part) bool { return p.node == best })
		if i < 0 {
			i, parts = len(parts), append(parts, part{node: best})
		}
		parts[i].shards = append(parts[i].shards, id)
	}
	return parts, lost
}

// preference is 1 for this node if its replica of the shard can serve the read, -1 if it cannot, and 0 for other nodes.
func (q *Querier) preference(node cluster.NodeID, id shard.ID, need consistency.Requirement) int {
	switch {
	case node != q.where.self:
		return 0
	case q.canServe(id, need):
		return 1
	}
	return -1
}

// pause waits a little before lost shards are looked for again; it returns late when there is no time for that.
func (q *Querier) pause(ctx context.Context, deadline time.Duration, late *fault.Error) error {
	if q.clock.Monotonic() >= deadline {
		return late
	}
	select {
	case <-q.timer.After(retryWait):
		return nil
	case <-ctx.Done():
		return outbound.WaitError(ctx, late)
	}
}

// errNoReplica returns the error for shards that no node could read.
func errNoReplica(lost []shard.ID) *fault.Error {
	numbers := numbersOf(lost)
	return fault.Newf(fault.Unavailable, "no_replica",
		"no replica of shards %v can be read now: a majority or its nodes are missing; try again", numbers).
		WithDetail("shards", numbers)
}
