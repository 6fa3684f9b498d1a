package shardfile

import (
	"context"
	"fmt"
	"strings"

	"github.com/raftmetrics/raftmetrics/adapters/storage/catalog"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/engine"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// VerifyWindow is Verify for the samples and rollups of one window.
func VerifyWindow(ctx context.Context, c *engine.Conn, database string, format Format, w metric.Interval) error {
	return verifyRows(ctx, c, database, format, "*", conditions{text: "true"}, w)
}

// VerifyKeys is Verify for the columns that are read when whole windows of metrics are deleted.
func VerifyKeys(
	ctx context.Context, c *engine.Conn, database string, format Format, metrics []catalog.MetricID, in metric.Interval,
) error {
	return verifyRows(ctx, c, database, format, "'^(series_id|gen|since|count)$'", ofSeries(metrics, nil), in)
}

func verifyRows(
	ctx context.Context, c *engine.Conn, database string, format Format, columns string, where conditions,
	in metric.Interval,
) error {
	for _, t := range []struct{ name, first, last string }{
		{"packs", "since", "until"},
		{"points", "since", "until"},
		{"hours", "bucket", "bucket"},
		{"minutes", "bucket", "bucket"},
	} {
		if !hasTable(format, t.name) {
			continue
		}
		rows := where
		rows.and(t.last+" >= ", in.From, "")
		rows.and(t.first+" <= ", in.To, "")
		text := "SELECT bit_xor(hash(COLUMNS(" + columns + "))) FROM " + database + "." + t.name + " WHERE " + rows.text
		if err := c.Query(ctx, text, rows.args, nil); err != nil {
			return err
		}
	}
	return nil
}

// UsedBlocks returns the blocks that hold tables or metadata.
func UsedBlocks(ctx context.Context, c *engine.Conn, database string, format Format) (map[int64]bool, error) {
	parts := []string{"SELECT block_id FROM pragma_metadata_info(" + engine.QuoteString(database) + ")"}
	for _, t := range tables {
		if hasTable(format, t.name) {
			parts = append(parts, selectBlocks(database, t.name))
		}
	}
	return listBlocks(ctx, c, parts...)
}

// SeriesBlocks returns the blocks that hold the active and ended series of a file of FormatEnded.
func SeriesBlocks(ctx context.Context, c *engine.Conn, database string) (map[int64]bool, error) {
	return listBlocks(ctx, c,
		selectBlocks(database, "series"), selectBlocks(database, "newest"), selectBlocks(database, "ended"))
}

func selectBlocks(database, table string) string {
	return "SELECT unnest(list_append(additional_block_ids, block_id)) AS block_id " +
		"FROM pragma_storage_info(" + engine.QuoteString(database+"."+table) + ")"
}

// listBlocks returns the blocks that any of some statements selects.
func listBlocks(ctx context.Context, c *engine.Conn, parts ...string) (map[int64]bool, error) {
	text := strings.Join(parts, " UNION ALL ")
	used := map[int64]bool{}
	// The parameter keeps the list out of the statement's cached plan.
	err := c.Query(ctx, "FROM ("+text+") WHERE block_id >= $1", []any{int64(0)}, func(chunk engine.DataChunk) error {
		for _, id := range chunk.Int64s(0) {
			used[id] = true
		}
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("list the blocks in use: %w", err)
	}
	return used, nil
}

// MergeRowGroups causes a checkpoint, which merges row groups with deleted rows. The content stays the same.
func MergeRowGroups(ctx context.Context, c *engine.Conn, database string) error {
	state, err := ReadState(ctx, c, database)
	if err != nil {
		return err
	}
	if err := c.Transact(ctx, func() error { return writeState(ctx, c, database, state) }); err != nil {
		return err
	}
	return Checkpoint(context.WithoutCancel(ctx), c, database)
}
