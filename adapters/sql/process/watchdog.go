package process

import (
	"context"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/query/statement"
)

const (
	// ResidentFactor bounds the total memory of all running statements, as a multiple of Options.MemoryBytesMax.
	ResidentFactor = 3
	// watchInterval is short enough that a process grows by only a few megabytes in it.
	watchInterval = 10 * time.Millisecond
)

// watchMemory returns statement.ErrTooLarge once all processes together exceed their limit and this one uses more than
// half of it, and the error of Options.Account if that cannot cover the process. Otherwise it runs until ctx ends.
//
// DuckDB does not account for all of its memory, and knows of no other statement. The limit that the kernel enforces
// on a process includes address space that is never used, so it is too high to protect a small container.
func (e *Engine) watchMemory(ctx context.Context, pid int) (peakBytes int64, err error) {
	limit := ResidentFactor * e.options.MemoryBytesMax
	var own int64
	defer func() {
		e.resident.Add(-own)
		_ = charge(e.options.Account, -own) // releasing cannot fail
	}()
	ticker := time.NewTicker(watchInterval)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return peakBytes, nil
		case <-ticker.C:
		}
		now := residentBytes(pid)
		if err := charge(e.options.Account, now-own); err != nil {
			return peakBytes, err
		}
		all := e.resident.Add(now - own)
		own = now
		peakBytes = max(peakBytes, now)
		if all > limit && own > limit/2 {
			return peakBytes, statement.ErrTooLarge
		}
	}
}

func charge(account aggregate.MemoryBudget, bytes int64) error {
	if account == nil {
		return nil
	}
	return account.Take(bytes)
}
