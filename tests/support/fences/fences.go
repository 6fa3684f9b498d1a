// Package fences shows which reads share the confirmations of a request.
package fences

import (
	"context"
	"sync/atomic"

	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/confirmed"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// Counter is the replication of a node that has every shard, and counts its fences. The zero value is ready.
type Counter struct {
	outbound.Replication
	count atomic.Int64
}

// Shard implements outbound.Replication.
func (*Counter) Shard(id shard.ID) (outbound.ShardStatus, bool) {
	return outbound.ShardStatus{Shard: id, Serving: true, Incarnation: 1}, true
}

// Fence implements outbound.Replication.
func (c *Counter) Fence(context.Context, []shard.ID) error {
	c.count.Add(1)
	return nil
}

// Read stands for a linearizable read of the first shard.
func (c *Counter) Read(ctx context.Context) {
	placement, _ := shard.NewMap(1, 1)                      // It is valid.
	_ = confirmed.Fence(ctx, c, placement, placement.All()) // The fence never fails.
}

// Take returns the number of fences since its last call.
func (c *Counter) Take() int64 { return c.count.Swap(0) }
