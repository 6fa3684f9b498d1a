package backup

import (
	"context"
	"fmt"
	"io"

	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// Restore fills the data directory of a new node from a backup. With the placement of the backup each shard is taken
// over as it is. With another placement its samples are redistributed, and the shard's idempotency keys are lost.
func Restore(ctx context.Context, from outbound.BackupReader, to outbound.NodeBuilder, placement shard.Map) error {
	restore := to.DistributeShard
	if placement == from.Backup().Placement {
		restore = to.PlaceShard
	}
	err := from.EachShard(func(s outbound.BackupShard, data io.Reader) error {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		if err := restore(ctx, s.Shard, s.Sealed, data); err != nil {
			return fmt.Errorf("restore shard %v: %w", s.Shard, err)
		}
		return nil
	})
	if err != nil {
		return err
	}
	if err := to.InheritArchive(from.Backup().Archive); err != nil {
		return err
	}
	return to.Finish(ctx)
}
