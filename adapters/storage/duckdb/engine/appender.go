package engine

import (
	"context"
	"fmt"

	"github.com/duckdb/duckdb-go/v2/mapping"
)

// Appender writes rows to one table in bulk, column by column, in the transaction of its connection. All rows are part
// of the transaction after Close, which must be called, and some before.
type Appender struct {
	conn     *Conn
	appender mapping.Appender
	chunk    mapping.DataChunk
	types    []mapping.LogicalType
	pending  int // rows buffered by DuckDB
}

// pendingMax is how many rows DuckDB buffers before it adds them to the table. By default it buffers 204,800, in
// freshly allocated memory each time, which cost a flush 5 % more CPU time.
const pendingMax = 1 << 15

// RowsMax returns the number of rows in a batch.
func RowsMax() int { return int(mapping.VectorSize()) }

// Appender returns an appender for a table of an attached database.
func (c *Conn) Appender(catalog, table string) (*Appender, error) {
	if err := c.instance.Fatal(); err != nil {
		return nil, err
	}
	a := &Appender{conn: c}
	if mapping.AppenderCreateExt(c.conn, catalog, "main", table, &a.appender) == mapping.StateError {
		err := a.failure()
		mapping.AppenderDestroy(&a.appender)
		return nil, fmt.Errorf("append to %s: %w", table, err)
	}
	for i := range mapping.AppenderColumnCount(a.appender) {
		a.types = append(a.types, mapping.AppenderColumnType(a.appender, i))
	}
	a.chunk = mapping.CreateDataChunk(a.types)
	return a, nil
}

// Batch is memory for the next rows. Set the same number of rows, at most RowsMax, in every column.
type Batch struct{ chunk mapping.DataChunk }

// Int64s returns the memory of a BIGINT column for RowsMax rows.
func (b Batch) Int64s(column int) []int64 { return data[int64](b.chunk, column, RowsMax()) }

// Float64s returns the memory of a DOUBLE column for RowsMax rows.
func (b Batch) Float64s(column int) []float64 { return data[float64](b.chunk, column, RowsMax()) }

// SetString sets one value of a VARCHAR or BLOB column.
func (b Batch) SetString(column, row int, text string) {
	mapping.VectorAssignStringElement(mapping.DataChunkGetVector(b.chunk, mapping.IdxT(column)),
		mapping.IdxT(row), text)
}

// SetBytes sets one value of a BLOB column.
func (b Batch) SetBytes(column, row int, data []byte) {
	mapping.VectorAssignStringElementLen(mapping.DataChunkGetVector(b.chunk, mapping.IdxT(column)),
		mapping.IdxT(row), data)
}

// Batch returns the memory for the next rows. It is valid until Append.
func (a *Appender) Batch() Batch { return Batch{chunk: a.chunk} }

// Append appends the first rows of the batch.
func (a *Appender) Append(ctx context.Context, rows int) error {
	if rows == 0 {
		return nil
	}
	err := a.conn.guard(ctx, func() error {
		mapping.DataChunkSetSize(a.chunk, mapping.IdxT(rows))
		if mapping.AppendDataChunk(a.appender, a.chunk) == mapping.StateError {
			return a.failure()
		}
		a.pending += rows
		if a.pending < pendingMax {
			return nil
		}
		return a.flush()
	})
	mapping.DataChunkReset(a.chunk)
	return err
}

// flush adds the collected rows to the table.
func (a *Appender) flush() error {
	a.pending = 0
	if mapping.AppenderFlush(a.appender) == mapping.StateError {
		return a.failure()
	}
	return nil
}

// Close writes the appended rows if keep is set. Otherwise the transaction must be rolled back, since it may have some
// of them.
func (a *Appender) Close(ctx context.Context, keep bool) error {
	var err error
	if keep {
		err = a.conn.guard(ctx, a.flush)
	}
	if !keep || err != nil {
		mapping.AppenderClear(a.appender)
	}
	mapping.AppenderDestroy(&a.appender)
	mapping.DestroyDataChunk(&a.chunk)
	for i := range a.types {
		mapping.DestroyLogicalType(&a.types[i])
	}
	return err
}

func (a *Appender) failure() error {
	data := mapping.AppenderErrorData(a.appender)
	defer mapping.DestroyErrorData(&data)
	return a.conn.instance.recordFatal(newError(mapping.ErrorDataErrorType(data), mapping.ErrorDataMessage(data)))
}
