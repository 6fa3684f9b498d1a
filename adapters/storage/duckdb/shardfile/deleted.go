package shardfile

import (
	"context"
	"fmt"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/engine"
)

// rowGroup is a row group as it is stored, with its deleted rows.
type rowGroup struct {
	first, end int64 // its row ids are from first until before end
	bytes      int64
}

// LiveBytes returns the size of the blocks in use without their deleted rows, which DuckDB keeps until it merges or
// drops their row group. It reads samples only in such groups, and leaves out their padding too.
func (s Scale) LiveBytes(ctx context.Context, format Format, blockBytes int64) (int64, error) {
	used, err := UsedBlocks(ctx, s.Conn, s.Database, format)
	if err != nil {
		return 0, err
	}
	live := int64(len(used)) * blockBytes
	for _, table := range []string{"packs", "points", "hours", "minutes", "series", "ended"} {
		if !hasTable(format, table) {
			continue
		}
		groups, err := s.rowGroups(ctx, table, blockBytes)
		if err != nil {
			return 0, fmt.Errorf("list the row groups of %s: %w", table, err)
		}
		deleted, err := s.deletedBytes(ctx, table, groups)
		if err != nil {
			return 0, fmt.Errorf("weigh the deleted rows of %s: %w", table, err)
		}
		live -= deleted
	}
	return max(live, 0), nil
}

// rowGroups returns the row groups of a table in order. A segment is taken to reach up to the next one in its block.
func (s Scale) rowGroups(ctx context.Context, table string, blockBytes int64) (groups []rowGroup, err error) {
	text := `SELECT coalesce(sum(count) FILTER (column_path = '[0]'), 0)::BIGINT,
			coalesce(sum(bytes) FILTER (block_id >= 0), 0)::BIGINT
		FROM (SELECT row_group_id, column_path, count, block_id,
			coalesce(lead(block_offset) OVER (PARTITION BY block_id ORDER BY block_offset), $1) - block_offset +
				len(additional_block_ids) * $1 AS bytes
			FROM pragma_storage_info(` + engine.QuoteString(s.Database+"."+table) + `))
		GROUP BY row_group_id ORDER BY row_group_id`
	var next int64
	err = s.Conn.Query(ctx, text, []any{blockBytes}, func(chunk engine.DataChunk) error {
		for i, rows := range chunk.Int64s(0) {
			groups = append(groups, rowGroup{first: next, end: next + rows, bytes: chunk.Int64s(1)[i]})
			next += rows
		}
		return nil
	})
	return groups, err
}

// deletedBytes returns the size of the deleted rows in adjacent row groups. It bisects them, since few have any.
func (s Scale) deletedBytes(ctx context.Context, table string, groups []rowGroup) (int64, error) {
	if len(groups) == 0 {
		return 0, nil
	}
	all := rowGroup{first: groups[0].first, end: groups[len(groups)-1].end}
	stored := all.end - all.first
	live, err := s.sum(ctx, "1", table, all)
	switch {
	case err != nil || live == stored:
		return 0, err
	case len(groups) > 1:
		earlier, err := s.deletedBytes(ctx, table, groups[:len(groups)/2])
		if err != nil {
			return 0, err
		}
		later, err := s.deletedBytes(ctx, table, groups[len(groups)/2:])
		return earlier + later, err
	case table == "packs": // Chunks differ too much in size to be counted.
		kept, err := s.sum(ctx, fmt.Sprintf("octet_length(data) + %d", chunkRowBytes), table, all)
		return max(groups[0].bytes-kept, 0), err
	}
	return groups[0].bytes * (stored - live) / stored, nil
}

// sum adds up an expression over the rows of g that are not deleted.
func (s Scale) sum(ctx context.Context, expression, table string, g rowGroup) (sum int64, err error) {
	text := fmt.Sprintf("SELECT coalesce(sum(%s), 0)::BIGINT FROM %s.%s WHERE rowid >= $1 AND rowid < $2",
		expression, s.Database, table)
	err = s.Conn.Query(ctx, text, []any{g.first, g.end}, func(chunk engine.DataChunk) error {
		sum = chunk.Int64s(0)[0]
		return nil
	})
	return sum, err
}
