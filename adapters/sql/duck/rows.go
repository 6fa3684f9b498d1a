package duck

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"io"
	"os"
	"strings"
	"unsafe"

	"github.com/duckdb/duckdb-go/v2/mapping"

	"github.com/raftmetrics/raftmetrics/adapters/format/sqlrows"
	"github.com/raftmetrics/raftmetrics/domain/query/statement"
)

// writeTyped writes the result of the statement in the format Rows or Schema.
func (o *output) writeTyped(format statement.Format) error {
	description, selectList, err := o.describeResult()
	if err != nil {
		return err
	}
	if err := o.sendWarnings(); err != nil {
		return err
	}
	header := sqlrows.AppendDescription(nil, description)
	if format == statement.Schema {
		return os.WriteFile(o.db.options.Output, header, 0o600)
	}
	before := "SELECT " + selectList + " FROM ("
	err = o.db.stream(before+o.stmt.SQL()+"\n)", func(result *streamedResult, to io.Writer) error {
		if _, err := to.Write(header); err != nil {
			return err
		}
		return writeRows(result, description.Columns, to)
	})
	return o.stmt.ClientError(err, before)
}

// describeResult returns the description of the statement, and a select list that converts its columns to the
// described types.
func (o *output) describeResult() (d statement.Description, selectList string, err error) {
	columns, err := o.resultColumns()
	if err != nil {
		return d, "", err
	}
	for i, p := range o.parameters {
		if o.arrays.Elements[i] {
			p.Type = cmp.Or(p.Type, statement.Text) | statement.Array
		}
		d.Parameters = append(d.Parameters, p.Type)
	}
	items := make([]string, len(columns))
	for i, c := range columns {
		t := columnType(c.kind)
		if o.holdsLocalTimes(i, c.kind) {
			t.Type = statement.LocalTimestamp
		}
		d.Columns = append(d.Columns, statement.Column{Name: c.name, Type: t.Type})
		items[i] = fmt.Sprintf("(#%d)%s", i+1, t.cast)
	}
	return d, strings.Join(items, ", "), nil
}

// rowBufferBytes is the size from which encoded rows are written, which is that of a pipe's buffer.
const rowBufferBytes = 64 << 10

func writeRows(result *streamedResult, columns []statement.Column, to io.Writer) error {
	vectors, row := make([]flatVector, len(columns)), make([]sqlrows.Value, len(columns))
	for c := range columns {
		vectors[c].width = sqlrows.Width(columns[c].Type)
	}
	var buffer []byte
	return result.each(func(chunk mapping.DataChunk) error {
		for c := range vectors {
			vector := mapping.DataChunkGetVector(chunk, mapping.IdxT(c))
			vectors[c].data = mapping.VectorGetData(vector)
			vectors[c].validity = mapping.VectorGetValidity(vector)
		}
		rows := int(mapping.DataChunkGetSize(chunk))
		for i := range rows {
			for c := range vectors {
				row[c] = vectors[c].at(i)
			}
			buffer = sqlrows.AppendRow(buffer, row)
			if len(buffer) < rowBufferBytes && i < rows-1 {
				continue
			}
			if _, err := to.Write(buffer); err != nil {
				return err
			}
			buffer = buffer[:0]
		}
		return nil
	})
}

// flatVector reads a vector in the layout that duckdb.h documents, which saves calls of C for each value.
type flatVector struct {
	data     unsafe.Pointer
	validity unsafe.Pointer // a bit for each row; nil if none is NULL
	width    int            // 0 for strings
}

// at returns the value of a row, which is valid as long as the vector.
//
//nolint:gosec // DuckDB's memory, within the size of the chunk
func (v *flatVector) at(row int) sqlrows.Value {
	if v.validity != nil && *(*byte)(unsafe.Add(v.validity, row/8))&(1<<(row%8)) == 0 {
		return nil
	}
	if v.width > 0 {
		return unsafe.Slice((*byte)(unsafe.Add(v.data, row*v.width)), v.width)
	}
	// A string has its length in 4 bytes, followed by its content if that fits, or else by a prefix and a pointer.
	const stringBytes, inlinedBytesMax = 16, 12
	header := (*[stringBytes]byte)(unsafe.Add(v.data, row*stringBytes))
	length := binary.LittleEndian.Uint32(header[:])
	if length <= inlinedBytesMax {
		return header[4 : 4+length]
	}
	return unsafe.Slice(*(**byte)(unsafe.Pointer(&header[8])), length)
}
