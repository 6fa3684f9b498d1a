package offline

import (
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"

	"github.com/raftmetrics/raftmetrics/adapters/datadir/lockedfs"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/offline"
	"github.com/raftmetrics/raftmetrics/application/backup"
	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/shard"
)

// salvagingBuilder is a nodeBuilder for shards that may be damaged. It keeps their intact files and blocks.
type salvagingBuilder struct {
	*nodeBuilder
	archiveLost bool
	hasShard    bool
	losses      string // a line for each thing that the node lacks
}

// PlaceShard implements outbound.NodeBuilder.
func (b *salvagingBuilder) PlaceShard(
	ctx context.Context, id shard.ID, sealed []shard.SealedFile, data io.Reader,
) error {
	return b.salvage(ctx, id, sealed, data, b.nodeBuilder.PlaceShard)
}

// DistributeShard implements outbound.NodeBuilder.
func (b *salvagingBuilder) DistributeShard(
	ctx context.Context, id shard.ID, sealed []shard.SealedFile, data io.Reader,
) error {
	return b.salvage(ctx, id, sealed, data, b.nodeBuilder.DistributeShard)
}

// InheritArchive implements outbound.NodeBuilder.
func (b *salvagingBuilder) InheritArchive(state archive.State) error {
	if b.losses != "" && state.Enabled() {
		b.losses += backup.DescribeArchiveAfterLoss(state, b.archiveLost)
		state = backup.ArchiveAfterLoss(state, b.archiveLost)
	}
	return b.nodeBuilder.InheritArchive(state)
}

// Finish implements outbound.NodeBuilder.
func (b *salvagingBuilder) Finish(ctx context.Context) error {
	if !b.hasShard {
		return fault.New(fault.Corrupt, "backup_damaged", "no shard of this backup has a usable head; try an older one")
	}
	return b.nodeBuilder.Finish(ctx)
}

// salvage unpacks a shard into a temporary directory, and passes what is intact to add.
func (b *salvagingBuilder) salvage(
	ctx context.Context, id shard.ID, sealed []shard.SealedFile, data io.Reader,
	add func(context.Context, shard.ID, []shard.SealedFile, io.Reader) error,
) (err error) {
	scratch := filepath.Join(b.scratch, "salvage")
	if err := lockedfs.Mkdir(scratch, 0o700); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, lockedfs.RemoveAll(scratch)) }()
	if err := offline.Place(scratch, id, sealed, data); err != nil {
		return err
	}
	paths, err := offline.Paths(scratch, id)
	if err != nil {
		return err
	}
	files, err := b.openFiles(scratch) //nolint:contextcheck // it starts at once
	if err != nil {
		return err
	}
	defer files.Close()
	head, loss, err := b.intactHead(ctx, files, id, paths[0])
	if fault.KindOf(err) == fault.Corrupt {
		b.losses += fmt.Sprintf("Shard %v lacks all its days, because its head is unusable: %s. "+
			"An older backup may have them.\n", id, fault.From(err).Message())
		return nil
	}
	if err != nil {
		return err
	}
	b.hasShard = true
	b.losses += backup.DescribeLoss(id, loss)
	sealed, intact, err := files.OpenFile(ctx, head)
	if err != nil {
		return err
	}
	return errors.Join(add(ctx, id, sealed, intact), intact.Close())
}

// intactHead returns the path of head, or that of a copy without what is damaged.
func (b *salvagingBuilder) intactHead(
	ctx context.Context, files *offline.Files, id shard.ID, head string,
) (_ string, loss shard.Loss, err error) {
	if _, err = files.Read(ctx, head, b.from, id); fault.KindOf(err) != fault.Corrupt {
		return head, loss, err
	}
	if head, loss, err = files.Salvage(ctx, head, b.from, id); err == nil {
		_, err = files.Read(ctx, head, b.from, id)
	}
	return head, loss, err
}
