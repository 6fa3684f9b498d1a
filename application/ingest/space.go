package ingest

import (
	"context"
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/shard"
)

// Space knows which disks of the cluster are full.
type Space interface {
	// Shortage returns, without blocking, the shards that lack space, given whether this node's own disk is full.
	Shortage(isFull bool) cluster.Shortage
	// FlushFails reports, without blocking, whether the last flush of a shard failed on this node.
	FlushFails() bool
}

// admission is what a write needs before it is proposed.
type admission struct {
	bytes      int // of memory
	useReserve bool
	touches    func(shards []shard.ID) bool // reports whether it goes to one of these shards
}

// admitTo waits for memory on this node, and rejects a write to a shard of which no quorum has disk space. This node's
// own disk counts only as one of the replicas: it would get the write from any other gateway, too.
func (r *Recorder) admitTo(ctx context.Context, a admission) error {
	gate := r.options.WriteGate
	var err error
	if a.useReserve {
		err = gate.AdmitToReserve(ctx, a.bytes)
	} else {
		err = gate.Admit(ctx, a.bytes)
	}
	isFull := err != nil && fault.KindOf(err) == fault.DiskFull
	if r.options.Space == nil || (!isFull && (err != nil || a.useReserve)) {
		return err
	}
	if shortage := r.options.Space.Shortage(isFull); shortage.Exists() && a.touches(shortage.Shards) {
		return fault.Newf(fault.DiskFull, "disk_full", "%v; free some space, or delete samples", shortage)
	}
	// Without a flush, no memory will be freed. The replica's memory is then bounded by the space left for its Raft log.
	if isFull && !r.options.Space.FlushFails() {
		return gate.AwaitMemory(ctx, a.bytes)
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
