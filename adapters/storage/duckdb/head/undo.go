package head

import (
	"context"
	"fmt"

	"github.com/raftmetrics/raftmetrics/adapters/datadir/lockedfs"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/engine"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/folder"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/session"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/shardfile"
)

// withUndo runs a write that makes one checkpoint in the file. DuckDB puts new metadata into the free parts of
// blocks that are in use, and a block that is only partly written fails its checksum. So these are saved first.
func (f *File) withUndo(ctx context.Context, l session.Lease, write func() error) error {
	path := f.path()
	var blocks []int64
	text := "SELECT block_id FROM pragma_metadata_info(" + engine.QuoteString(f.catalog) + ") WHERE free_blocks > 0"
	err := l.Query(ctx, text, nil, func(chunk engine.DataChunk) error {
		blocks = append(blocks, chunk.Int64s(0)...)
		return nil
	})
	if err == nil {
		err = folder.SaveUndo(path, blocks)
	}
	if err != nil {
		return fmt.Errorf("save the metadata blocks: %w", err)
	}
	if err := write(); err != nil {
		return err
	}
	_ = lockedfs.Remove(path + folder.UndoSuffix) // One of an earlier checkpoint is ignored.
	return nil
}

// upgrade converts the file to a later format, if to is one.
func (f *File) upgrade(ctx context.Context, l session.Lease, from, to shardfile.Format) error {
	if from >= to {
		return nil
	}
	return f.withUndo(ctx, l, func() error { return shardfile.Upgrade(ctx, l.Conn, f.catalog, from, to) })
}
