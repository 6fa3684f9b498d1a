package replicas

import (
	"context"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// memoryWaitMax bounds the wait for memory before one batch of entries. Other shards share the goroutine that waits.
const memoryWaitMax = 2 * time.Second

// pacedApplier slows a follower that is catching up to the pace of its flushes. Writes are admitted by the memory of
// their leader, and a retained log may be many times the size of this node's memtables.
type pacedApplier struct{ m *Manager }

var _ inbound.Applier = pacedApplier{}

// Apply implements inbound.Applier.
func (p pacedApplier) Apply(ctx context.Context, id shard.ID, entries []inbound.Entry) ([][]byte, error) {
	if status, here := p.m.raft.Shard(id); here && !status.CaughtUp && !status.Leader {
		waiting, cancel := context.WithTimeout(ctx, memoryWaitMax)
		_ = p.m.c.Storage.Admit(waiting, 0) // Committed entries must be applied, with or without room.
		cancel()
	}
	return p.m.c.Machine.Apply(ctx, id, entries)
}
