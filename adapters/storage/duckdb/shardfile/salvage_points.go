package shardfile

import (
	"context"
	"fmt"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/engine"
)

// salvagedPointsMax bounds the rows of the table points that a salvage holds in memory.
const salvagedPointsMax = 1 << 18

// salvagePoints copies the readable rows of the table points, and reports whether that is all. If they have a NaN, it
// converts all runs to chunks. The new file must have its other tables.
func salvagePoints(ctx context.Context, c *engine.Conn, from, to string, format Format) (whole bool, err error) {
	table := from + ".points"
	readable, whole, err := readableRows(ctx, c, table)
	found := false
	for i := 0; i < len(readable) && !found && err == nil; i++ {
		found, err = hasNaNs(ctx, c, readable[i].of(table))
	}
	if err != nil {
		return false, err
	}
	if !found {
		return whole, copyRows(ctx, c, table, to+".points", readable)
	}
	if err := Upgrade(ctx, c, to, format, FormatChunks); err != nil {
		return false, err
	}
	for _, r := range readable {
		for first := r.first; first < r.end; first += salvagedPointsMax {
			rows := rowRange{first, min(first+salvagedPointsMax, r.end)}
			if err := c.Transact(ctx, func() error { return copyAsChunks(ctx, c, rows.of(table), to) }); err != nil {
				return false, err
			}
		}
	}
	asChunks := fmt.Sprintf("UPDATE %s.runs SET minutes = minutes + %d WHERE minutes < %[2]d", to, formStep)
	return whole, c.Exec(ctx, asChunks)
}

// copyAsChunks appends rows of a table points to the chunks of the file to.
func copyAsChunks(ctx context.Context, c *engine.Conn, rows, to string) error {
	w := tableWriter{ctx: ctx, conn: c, database: to, table: "packs"}
	until := map[runKey]int64{}
	scan := AsPoints.Scanner(func(p *Chunk) error {
		err := w.row(metricAt(p.Of), int64(SeriesAt(p.Of)), p.Gen, p.Since, until[p.run()], int64(p.Count))
		if err == nil {
			w.blob(p.Data)
		}
		return err
	})
	text := "SELECT " + placeSQL + ", " + AsPoints.Columns() + ", until FROM " + rows
	return w.close(c.Query(ctx, text, nil, func(chunk engine.DataChunk) error {
		gens, since := chunk.Int64s(1), chunk.Int64s(2)
		for row, end := range chunk.Int64s(6) {
			until[runKey{gen: gens[row], since: since[row]}] = end
		}
		return scan(chunk)
	}))
}
