package shardfile

import (
	"context"
	"errors"
	"fmt"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/engine"
)

// salvageRowsMin is the size below which unreadable rows are not divided further.
// DuckDB reads 2,048 rows together, but their bounds are not known.
const salvageRowsMin = 128

// rowRange is the rows of a table with IDs from first until before end.
type rowRange struct{ first, end int64 }

func (r rowRange) of(table string) string {
	return fmt.Sprintf("%s WHERE rowid >= %d AND rowid < %d", table, r.first, r.end)
}

// copyReadable copies the rows of a table that lie in intact blocks, in their order, and reports whether that is all.
func copyReadable(ctx context.Context, c *engine.Conn, from, to string) (whole bool, err error) {
	readable, whole, err := readableRows(ctx, c, from)
	if err != nil {
		return false, err
	}
	return whole, copyRows(ctx, c, from, to, readable)
}

// readableRows returns the rows of a table that lie in intact blocks, and whether that is all.
func readableRows(ctx context.Context, c *engine.Conn, table string) (readable []rowRange, whole bool, err error) {
	all := rowRange{}
	if all.end, err = rowIDEnd(ctx, c, table); err != nil {
		return nil, false, err
	}
	readable, err = appendReadable(ctx, c, table, all, nil)
	return readable, len(readable) == 1 && readable[0] == all, err
}

func copyRows(ctx context.Context, c *engine.Conn, from, to string, ranges []rowRange) error {
	for _, r := range ranges {
		if err := c.Exec(ctx, "INSERT INTO "+to+" SELECT * FROM "+r.of(from)); err != nil {
			return err
		}
	}
	return nil
}

// rowIDEnd returns the row ID after the last of a table. It reads no column.
func rowIDEnd(ctx context.Context, c *engine.Conn, table string) (end int64, err error) {
	err = c.Query(ctx, "SELECT coalesce(max(rowid) + 1, 0) FROM "+table, nil, func(chunk engine.DataChunk) error {
		end = chunk.Int64s(0)[0]
		return nil
	})
	return end, err
}

// appendReadable finds the readable parts of a range by bisection.
func appendReadable(ctx context.Context, c *engine.Conn, table string, r rowRange, to []rowRange) ([]rowRange, error) {
	err := c.Exec(ctx, selectAllBlocks+r.of(table))
	e, fromDuckDB := errors.AsType[*engine.Error](err)
	switch n := len(to); {
	case err == nil && n > 0 && to[n-1].end == r.first:
		to[n-1].end = r.end
		return to, nil
	case err == nil:
		return append(to, r), nil
	case !fromDuckDB || e.IsFatal() || e.IsDetached() || e.IsOutOfMemory() || e.IsInterrupted():
		return nil, err
	case r.end-r.first <= salvageRowsMin:
		return to, nil
	}
	middle := (r.first + r.end) / 2
	if to, err = appendReadable(ctx, c, table, rowRange{r.first, middle}, to); err != nil {
		return nil, err
	}
	return appendReadable(ctx, c, table, rowRange{middle, r.end}, to)
}
