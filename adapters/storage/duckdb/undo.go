package duckdb

import (
	"context"
	"fmt"

	"github.com/raftmetrics/raftmetrics/adapters/datadir/lockedfs"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/engine"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/folder"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/shardfile"
)

// withUndo runs a write that makes one checkpoint in the file of r. DuckDB puts new metadata into the free parts of
// blocks that are in use, and a block that is only partly written fails its checksum. So these are saved first.
func (s *Store) withUndo(ctx context.Context, c *engine.Conn, r *replica, write func() error) error {
	path := s.folder(r.id).File(r.generation)
	var blocks []int64
	text := "SELECT block_id FROM pragma_metadata_info(" + engine.QuoteString(r.catalog) + ") WHERE free_blocks > 0"
	err := c.Query(ctx, text, nil, func(chunk engine.DataChunk) error {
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

// upgrade converts the file of r to a later format, if to is one.
func (s *Store) upgrade(ctx context.Context, c *engine.Conn, r *replica, from, to shardfile.Format) error {
	if from >= to {
		return nil
	}
	return s.withUndo(ctx, c, r, func() error { return shardfile.Upgrade(ctx, c, r.catalog, from, to) })
}
