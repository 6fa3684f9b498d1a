package engine

import (
	"unsafe"

	"github.com/duckdb/duckdb-go/v2/mapping"
)

// DataChunk is a part of a result, column by column. It has at most RowsMax rows. Columns must not have NULLs.
type DataChunk struct {
	chunk mapping.DataChunk
	rows  int
}

// Rows returns the number of rows.
func (c DataChunk) Rows() int { return c.rows }

// Int64s returns a BIGINT column. It is valid as long as the chunk.
func (c DataChunk) Int64s(column int) []int64 { return data[int64](c.chunk, column, c.rows) }

// Float64s returns a DOUBLE column. It is valid as long as the chunk.
func (c DataChunk) Float64s(column int) []float64 { return data[float64](c.chunk, column, c.rows) }

// Int128 is a HUGEINT: High times 2^64, plus Low.
type Int128 struct {
	Low  uint64
	High int64
}

// Int128s returns a HUGEINT column. It is valid as long as the chunk.
func (c DataChunk) Int128s(column int) []Int128 { return data[Int128](c.chunk, column, c.rows) }

// StringAt returns a copy of one value of a VARCHAR or BLOB column.
func (c DataChunk) StringAt(column, row int) string { return string(c.Blobs(column)[row].Bytes()) }

// Blobs returns a VARCHAR or BLOB column. It is valid as long as the chunk.
func (c DataChunk) Blobs(column int) []Blob { return data[Blob](c.chunk, column, c.rows) }

// Blob is duckdb_string_t of duckdb.h. Up to 12 bytes are stored inline after the length. Longer values store a 4-byte
// prefix and a pointer.
type Blob struct {
	length uint32
	inline [12]byte
}

// Bytes returns the bytes in DuckDB's memory.
func (b *Blob) Bytes() []byte {
	if int(b.length) <= len(b.inline) {
		return b.inline[:b.length]
	}
	return unsafe.Slice(*(**byte)(unsafe.Pointer(&b.inline[4])), b.length) //nolint:gosec // see Blob
}

// Text returns the bytes as a string in DuckDB's memory, which is valid only as long as the chunk.
func (b *Blob) Text() string { return unsafe.String(unsafe.SliceData(b.Bytes()), b.length) } //nolint:gosec // as Bytes

// data returns a column's values in DuckDB's memory, without copying. The driver would box every value.
func data[T any](chunk mapping.DataChunk, column, rows int) []T {
	vector := mapping.DataChunkGetVector(chunk, mapping.IdxT(column))
	//nolint:gosec // the column has T's type and rows values
	return unsafe.Slice((*T)(mapping.VectorGetData(vector)), rows)
}
