package shardfile

import (
	"context"
	"fmt"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/engine"
)

// DELETE only marks rows, and free blocks keep their bytes, so deleted samples leave a head only when it is copied. A
// view in the file records that this is due. It travels with snapshots and backups, Copy leaves it behind, and releases
// that do not know it ignore it.
const unerasedView = ".unerased"

// MarkUnerased records, in the caller's transaction, that the file may hold samples that a user has deleted.
func MarkUnerased(ctx context.Context, c *engine.Conn, database string) error {
	if err := c.Exec(ctx, "CREATE OR REPLACE VIEW "+database+unerasedView+" AS SELECT 1"); err != nil {
		return fmt.Errorf("record the deletion: %w", err)
	}
	return nil
}

// IsUnerased reports whether the file has the mark of MarkUnerased. It does not change the file: an empty view stands
// in for a missing one until the rollback. Listing the views instead would read all attached files.
func IsUnerased(ctx context.Context, c *engine.Conn, database string) (is bool, err error) {
	view := database + unerasedView
	rollBack := func(func() error) error { return nil }
	err = c.TransactAround(ctx, func() error {
		if err := c.Exec(ctx, "CREATE VIEW IF NOT EXISTS "+view+" AS SELECT 1 WHERE false"); err != nil {
			return err
		}
		return c.Query(ctx, "SELECT * FROM "+view, nil, func(chunk engine.DataChunk) error {
			is = chunk.Rows() > 0
			return nil
		})
	}, rollBack)
	if err != nil {
		return false, fmt.Errorf("look for deletions: %w", err)
	}
	return is, nil
}
