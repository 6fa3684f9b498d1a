package process

import (
	"context"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/query/statement"
)

const (
	// ResidentShares bounds the memory of all running statements together, in multiples of Options.MemoryBytesMax.
	ResidentShares = 3
	// watchInterval is short enough that a process grows by only a few megabytes in it.
	watchInterval = 10 * time.Millisecond
)

// watchMemory returns statement.ErrTooLarge once all processes together use more memory than they may, and this one
// more than half of that. It returns nil when ctx ends.
//
// DuckDB does not count all of its memory, such as the values that median() keeps. The limit that the system enforces
// on a process includes address space that is never used, so it is too high to protect a small container.
func (e *Engine) watchMemory(ctx context.Context, pid int) error {
	limit := ResidentShares * e.options.MemoryBytesMax
	var own int64
	defer func() { e.resident.Add(-own) }()
	ticker := time.NewTicker(watchInterval)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-ticker.C:
		}
		now := residentBytes(pid)
		all := e.resident.Add(now - own)
		own = now
		if all > limit && own > limit/2 {
			return statement.ErrTooLarge
		}
	}
}
