package ingest

import (
	"context"
	"slices"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/ownership"
	"github.com/raftmetrics/raftmetrics/domain/shard"
)

// Space knows which nodes of the cluster have full disks, or cannot flush.
type Space interface {
	// Shortage returns, without blocking, the shards that lack space, given whether this node's own disk is full.
	Shortage(isFull bool) cluster.Shortage
	// FlushFails reports, without blocking, whether the last flush of a shard failed, or a flush hangs, on this node.
	FlushFails() bool
	// FlushShortage returns, without blocking, the shards that have no quorum without the nodes whose flushes are in
	// this state or a worse one.
	FlushShortage(state ownership.FlushState) cluster.Shortage
}

// admission is what a write needs before it is proposed.
type admission struct {
	bytes      int // of memory
	useReserve bool
	touches    func(shards []shard.ID) bool // reports whether it goes to one of these shards
}

func (a admission) isAffectedBy(s cluster.Shortage) bool { return s.Exists() && a.touches(s.Shards) }

// admitTo waits for memory on this node, and rejects a write to a shard of which no quorum has space. A node that is
// full or cannot flush counts itself only as one of the replicas: it would get the write from any other gateway, too.
func (r *Recorder) admitTo(ctx context.Context, a admission) error {
	space := r.options.Space
	if space == nil {
		return r.admitLocally(ctx, a)
	}
	passesOn := space.FlushFails() && !a.isAffectedBy(space.FlushShortage(ownership.FlushFailing))
	var err error
	if passesOn {
		err = r.admitWithoutMemory(ctx, a)
	} else {
		err = r.admitLocally(ctx, a)
	}
	isFull := err != nil && fault.KindOf(err) == fault.DiskFull
	if !isFull && (err != nil || a.useReserve) {
		return err
	}
	if shortage := space.Shortage(isFull); a.isAffectedBy(shortage) {
		return fault.Newf(fault.DiskFull, "disk_full", "%v; free some space, or delete samples", shortage)
	}
	if shortage := space.FlushShortage(ownership.FlushBlocked); a.isAffectedBy(shortage) {
		return fault.Newf(fault.Exhausted, "memtable_full",
			"flushes fail or the disk is full on %s, so no quorum has room for more samples; see /health there",
			shortage.NodeNames()).WithRetryAfter(time.Second)
	}
	if isFull && !passesOn {
		return r.options.WriteGate.AwaitMemory(ctx, a.bytes)
	}
	return nil
}

func (r *Recorder) admitLocally(ctx context.Context, a admission) error {
	if a.useReserve {
		return r.options.WriteGate.AdmitToReserve(ctx, a.bytes)
	}
	return r.options.WriteGate.Admit(ctx, a.bytes)
}

// admitWithoutMemory is admitLocally, but neither waits for memory nor rejects for the lack of it.
func (r *Recorder) admitWithoutMemory(ctx context.Context, a admission) error {
	ended, cancel := context.WithCancel(ctx)
	cancel()
	if err := r.admitLocally(ended, a); err != nil && fault.KindOf(err) != fault.Exhausted {
		return err
	}
	return nil
}

// touches reports whether one of the observations belongs to one of the shards.
func (r *Recorder) touches(observations []metric.Observation, shards []shard.ID) bool {
	return slices.ContainsFunc(observations, func(o metric.Observation) bool {
		id, _ := placeOf(r.options.Shards, o.Series(), memoOf(o.Series()))
		return slices.Contains(shards, id)
	})
}
