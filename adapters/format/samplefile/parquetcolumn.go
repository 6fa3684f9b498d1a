package samplefile

import (
	"cmp"
	"errors"
	"io"

	"github.com/apache/arrow-go/v18/parquet/file"
)

// batchReader is the library's reader of a column with values of type T.
type batchReader[T any] interface {
	ReadBatch(size int64, values []T, definitions, repetitions []int16) (rows int64, present int, err error)
	Err() error
}

const parquetBatchRows = 256

// parquetColumn reads a column of a row group row by row.
type parquetColumn[T any] struct {
	value T // of the current row; zero if null
	null  bool

	reader       batchReader[T]
	definedLevel int16 // of rows that have a value
	// The rest of the current batch: a level for each row, and the values that are not null.
	levels []int16
	values []T
}

func (c *parquetColumn[T]) open(group *file.RowGroupReader, index int) error {
	chunk, err := group.Column(index)
	reader, matches := chunk.(batchReader[T])
	if !matches {
		return cmp.Or(err, errors.New("a column does not have the type of the schema"))
	}
	*c = parquetColumn[T]{reader: reader, definedLevel: chunk.Descriptor().MaxDefinitionLevel()}
	return nil
}

func (c *parquetColumn[T]) next() error {
	if len(c.levels) == 0 {
		c.values = make([]T, parquetBatchRows)
		c.levels = make([]int16, parquetBatchRows)
		rows, present, err := c.reader.ReadBatch(parquetBatchRows, c.values, c.levels, nil)
		if err != nil || rows == 0 {
			return cmp.Or(err, c.reader.Err(), io.ErrUnexpectedEOF)
		}
		c.values = c.values[:present]
		c.levels = c.levels[:rows]
	}
	c.null = c.levels[0] < c.definedLevel
	c.levels = c.levels[1:]
	c.value = *new(T)
	if !c.null {
		c.value = c.values[0]
		c.values = c.values[1:]
	}
	return nil
}
