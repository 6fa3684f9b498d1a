package shardfile

import (
	"cmp"
	"context"
	"math"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/engine"
)

// tableWriter appends rows to one table, in the transaction of its connection. It costs nothing until the first row.
// The caller must call close.
type tableWriter struct {
	ctx             context.Context //nolint:containedctx // lives for one flush or compaction
	conn            *engine.Conn
	database, table string

	appender *engine.Appender
	columns  [][]int64 // of the batch
	rows     int       // in the batch
	total    int64     // rows in all batches
}

// double returns a value of a DOUBLE column for row.
func double(v float64) int64 { return int64(math.Float64bits(v)) }

// row appends a row whose first columns have numbers.
func (w *tableWriter) row(numbers ...int64) error {
	if w.appender == nil || w.rows == len(w.columns[0]) {
		if err := w.next(len(numbers)); err != nil {
			return err
		}
	}
	for i, n := range numbers {
		w.columns[i][w.rows] = n
	}
	w.rows++
	w.total++
	return nil
}

// blob sets the column that follows the numeric columns of the last row.
func (w *tableWriter) blob(data []byte) { w.appender.Batch().SetBytes(len(w.columns), w.rows-1, data) }

// next begins a batch.
func (w *tableWriter) next(columns int) (err error) {
	if w.appender == nil {
		w.appender, err = w.conn.Appender(w.database, w.table)
	} else {
		err = w.appender.Append(w.ctx, w.rows)
	}
	if err != nil {
		return err
	}
	w.columns, w.rows = w.columns[:0], 0
	for i := range columns {
		w.columns = append(w.columns, w.appender.Batch().Int64s(i))
	}
	return nil
}

// close adds the rows to the transaction unless something has failed, and returns the first error.
func (w *tableWriter) close(failed error) error {
	if w.appender == nil {
		return failed
	}
	if failed == nil {
		failed = w.appender.Append(w.ctx, w.rows)
	}
	return cmp.Or(failed, w.appender.Close(w.ctx, failed == nil))
}
