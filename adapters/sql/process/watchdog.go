package process

import (
	"context"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/query/statement"
)

const (
	// ResidentFactor bounds the total memory of all running statements, as a multiple of Options.MemoryBytesMax.
	ResidentFactor = 3
	// watchInterval is short enough that a process grows by only a few megabytes in it.
	watchInterval = 10 * time.Millisecond
)

// watchMemory returns statement.ErrTooLarge once all processes together exceed their limit and this one uses more than
// half of it. It returns nil when ctx ends.
//
// DuckDB does not account for all of its memory, such as the values that median() keeps. The limit that the kernel
// enforces on a process includes address space that is never used, so it is too high to protect a small container.
func (e *Engine) watchMemory(ctx context.Context, pid int) error {
	limit := ResidentFactor * e.options.MemoryBytesMax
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
