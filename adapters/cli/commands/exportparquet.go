package commands

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"

	"github.com/apache/arrow-go/v18/parquet"
	"github.com/apache/arrow-go/v18/parquet/compress"
	"github.com/apache/arrow-go/v18/parquet/file"
)

// parquetJoiner writes Parquet files with the same columns as one, which has a footer only if it is complete.
type parquetJoiner struct {
	out    io.Writer
	buffer bytes.Buffer // The library panics on some errors of its output.
	writer *file.Writer
}

func (j *parquetJoiner) add(page io.Reader, last bool) error {
	content, err := io.ReadAll(page)
	if err != nil {
		return err
	}
	r, err := file.NewParquetReader(bytes.NewReader(content))
	if err != nil {
		return err
	}
	if j.writer == nil {
		properties := parquet.NewWriterProperties(parquet.WithCompression(compress.Codecs.Zstd))
		j.writer = file.NewParquetWriter(&j.buffer, r.MetaData().Schema.Root(), file.WithWriterProps(properties))
	}
	if !j.writer.Schema.Equals(r.MetaData().Schema) {
		return errColumnsChanged
	}
	for i := 0; i < r.NumRowGroups() && err == nil; i++ {
		var group file.SerialRowGroupWriter
		if group, err = j.writer.AppendRowGroupChecked(); err == nil {
			err = copyRowGroup(r.RowGroup(i), group)
		}
	}
	if last && err == nil {
		err = j.writer.Close()
	}
	if err == nil {
		_, err = j.buffer.WriteTo(j.out)
	}
	return err
}

func copyRowGroup(from *file.RowGroupReader, to file.SerialRowGroupWriter) error {
	for i := range from.NumColumns() {
		r, errRead := from.Column(i)
		w, errWrite := to.NextColumn()
		if err := errors.Join(errRead, errWrite); err != nil {
			return err
		}
		copyValues := copyColumn[parquet.ByteArray]
		if r.Type() == parquet.Types.Int64 {
			copyValues = copyColumn[int64]
		} else if r.Type() == parquet.Types.Double {
			copyValues = copyColumn[float64]
		}
		if err := copyValues(r, w, from.NumRows()); err != nil {
			return err
		}
	}
	return to.Close()
}

func copyColumn[T any](from file.ColumnChunkReader, to file.ColumnChunkWriter, rows int64) error {
	r, readable := from.(interface {
		ReadBatch(int64, []T, []int16, []int16) (int64, int, error)
	})
	w, writable := to.(interface {
		WriteBatch([]T, []int16, []int16) (int64, error)
	})
	if !readable || !writable {
		return fmt.Errorf("the column %s has an unknown type", from.Descriptor().Name())
	}
	values, levels := make([]T, rows), make([]int16, rows)
	read, present, err := r.ReadBatch(rows, values, levels, nil)
	if err != nil || read != rows {
		return cmp.Or(err, from.Err(), io.ErrUnexpectedEOF)
	}
	_, err = w.WriteBatch(values[:present], levels, nil)
	return err
}
