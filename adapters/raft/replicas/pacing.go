package replicas

import (
	"context"
	"time"
)

// memoryWaitMax bounds the wait for memory before one batch of entries, since flushes may be failing.
const memoryWaitMax = 2 * time.Second

// awaitMemory slows a follower that is catching up to the pace of its flushes. Writes are admitted by the memory of
// their leader, and a retained log may be many times the size of this node's memtables.
func (m *Manager) awaitMemory(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, memoryWaitMax)
	defer cancel()
	_ = m.c.Storage.AwaitMemory(ctx, 0) // Committed entries must be applied, with or without room.
}
