package node

import (
	"context"

	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// Flusher writes memtables to disk: compaction.Maintainer.
type Flusher interface {
	// Flush returns once everything that is applied is on disk, and compacted as far as possible.
	Flush(ctx context.Context) error
}

// flushRoundsMax bounds the flushes for one request.
const flushRoundsMax = 8

var errErasing = fault.New(fault.Unavailable, "not_flushed", "deleted samples are still being erased")

// Flush implements outbound.Node. It succeeds only if the deleted samples have left the disk. That may take another
// round, if one shard has lacked the space that others have freed since.
func (l *Local) Flush(ctx context.Context) error {
	l.CatchUp(ctx)
	if l.Erasure == nil {
		return l.Maintainer.Flush(ctx)
	}
	end := l.Erasure.RequestErasure()
	defer end()
	for range flushRoundsMax {
		if err := l.Maintainer.Flush(ctx); err != nil {
			return err
		}
		if isErased, obstacle := l.Erasure.CheckErased(); isErased || obstacle != nil {
			return obstacle
		}
	}
	return errErasing
}
