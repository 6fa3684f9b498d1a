package query

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/query/consistency"
	"github.com/raftmetrics/raftmetrics/domain/query/reads"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/confirmed"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

var _ outbound.Reader = (*Local)(nil)

// ComputingMax bounds the concurrent reads of each workload.Class on this node's storage, and so their memory. Further
// reads wait within their deadline. The latest value of few series does not count.
const ComputingMax = 16

// Local reads the replicas on this node. It is safe for concurrent use and owns no goroutine.
type Local struct {
	placement shard.Map
	replicas  outbound.Replication
	store     outbound.ShardReader
	pool      *ResultMemory
	computing slots
}

// NewLocal returns a reader of this node's replicas. Tables for other nodes take memory of pool.
func NewLocal(
	placement shard.Map, replicas outbound.Replication, store outbound.ShardReader, pool *ResultMemory,
) *Local {
	return &Local{placement: placement, replicas: replicas, store: store, pool: pool, computing: newSlots(ComputingMax)}
}

// Read implements outbound.Reader for shards. In addition to its errors and those of storage it returns Timeout
// (query_timeout) and Canceled (query_canceled).
func (l *Local) Read(ctx context.Context, target reads.Target, op reads.Op) (result reads.Result, err error) {
	op, release, err := l.pool.charge(ctx, op)
	if err != nil {
		return nil, err
	}
	defer release()
	if err := l.await(ctx, target.Read); err != nil {
		return nil, err
	}
	if latest, ok := op.(reads.Latest); ok {
		latest.WithoutSlot = true
		result, err = l.run(ctx, target.Read, latest)
		if !errors.Is(err, reads.ErrNeedsSlot) {
			return result, err
		}
	}
	select {
	case l.computing.of(ctx) <- struct{}{}:
		defer func() { <-l.computing.of(ctx) }()
	case <-ctx.Done():
		return nil, classify(ctx, fmt.Errorf("wait for other queries: %w", context.Cause(ctx)))
	}
	return l.run(ctx, target.Read, op)
}

func (l *Local) compute(ctx context.Context, shards []shard.ID, op reads.Op) (reads.Result, error) {
	switch op := op.(type) {
	case reads.Partials:
		return l.store.Partials(ctx, shards, op.Query)
	case reads.Samples:
		return l.store.ReadSamples(ctx, shards, op.Query)
	case reads.PlanPage:
		return l.store.PlanPage(ctx, shards, op.PageQuery)
	case reads.Pushdown:
		return l.store.Pushdown(ctx, shards, op.Query)
	case reads.Latest:
		sample, found, err := l.store.Latest(ctx, shards, op)
		return reads.Newest{Sample: sample, Found: found}, err
	case reads.List:
		return l.store.ListSeries(ctx, shards, op.Listing)
	}
	return nil, reads.Unsupported(op)
}

// catchUpMax bounds CatchUp, which takes two round trips.
const catchUpMax = 2 * time.Second

// CatchUp lets the replicas here apply all that was acknowledged, as far as their leaders respond soon.
func (l *Local) CatchUp(ctx context.Context) {
	var shards []shard.ID
	for _, status := range l.replicas.Shards() {
		shards = append(shards, status.Shard)
	}
	ctx, cancel := context.WithTimeout(ctx, catchUpMax)
	defer cancel()
	_ = l.replicas.Fence(ctx, shards) // the others stay as they are
}

// await returns once the replicas have applied the writes that a linearizable read must see.
func (l *Local) await(ctx context.Context, read consistency.Read) error {
	if err := l.hosts(read.Shards); err != nil {
		return err
	}
	if read.Requirement.Level() == consistency.Linearizable {
		if err := confirmed.Fence(ctx, l.replicas, l.placement, read.Shards); err != nil {
			return classify(ctx, fmt.Errorf("wait for acknowledged writes: %w", err))
		}
	}
	return nil
}

// run computes a read if the replicas are as fresh as required. That is checked only now, because they may fall behind
// while the read waits for a slot.
func (l *Local) run(ctx context.Context, read consistency.Read, op reads.Op) (reads.Result, error) {
	l.refresh(ctx, read)
	if err := l.fresh(read); err != nil {
		return nil, err
	}
	result, err := l.compute(ctx, read.Shards, op)
	if err != nil {
		return nil, classify(ctx, fmt.Errorf("read samples: %w", err))
	}
	return result, l.complete(read)
}

// complete returns an error if a replica has dropped days that the read needs. It is called after the read, which may
// have seen a drop that was not there when it began.
func (l *Local) complete(read consistency.Read) error {
	if read.CompleteFrom == nil {
		return nil
	}
	for _, id := range read.Shards {
		boundary, open := l.store.Boundary(id)
		switch {
		case !open:
			return errNoReplica([]uint32{uint32(id)})
		case boundary.Dropped > *read.CompleteFrom:
			return consistency.ErrBoundaryMoved
		}
	}
	return nil
}

// hosts returns an error if a shard has no replica here. The caller then tries another node.
func (l *Local) hosts(shards []shard.ID) error {
	var missing []uint32
	for _, id := range shards {
		if _, here := l.replicas.Shard(id); !here {
			missing = append(missing, uint32(id))
		}
	}
	if missing == nil {
		return nil
	}
	return errNoReplica(missing)
}

func errNoReplica(missing []uint32) error {
	return fault.Newf(fault.Unavailable, "no_replica",
		"the called node holds no replica of shards %v; try again", missing).
		WithDetail("shards", missing)
}

// refresh lets replicas that are not fresh enough catch up with their leaders. It takes no longer than the freshness
// that the read requires. fresh then checks the result.
func (l *Local) refresh(ctx context.Context, read consistency.Read) {
	freshnessMax := read.Requirement.FreshnessMax()
	if freshnessMax == 0 || l.fresh(read) == nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, freshnessMax)
	defer cancel()
	_ = l.replicas.Fence(ctx, read.Shards) // fresh reports the shards that did not catch up
}

// fresh returns an error if a replica here may be older than the read allows.
func (l *Local) fresh(read consistency.Read) error {
	freshnessMax := read.Requirement.FreshnessMax()
	if freshnessMax == 0 {
		return nil
	}
	var stale []uint32
	for _, id := range read.Shards {
		if age, known := l.replicas.Freshness(id); !known || age > freshnessMax {
			stale = append(stale, uint32(id))
		}
	}
	if stale == nil {
		return nil
	}
	return consistency.Stale(stale, freshnessMax)
}
