package parquet

import (
	"bytes"
	"errors"
	"fmt"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"
	pq "github.com/apache/arrow-go/v18/parquet"
	"github.com/apache/arrow-go/v18/parquet/compress"
	"github.com/apache/arrow-go/v18/parquet/file"
	"github.com/apache/arrow-go/v18/parquet/metadata"
	"github.com/apache/arrow-go/v18/parquet/schema"
)

const (
	// groupRows is the number of rows in a row group, which is the least that a scan decodes.
	groupRows = 1 << 17
	// pageBytesMax is so high that each column of a row group is one page.
	pageBytesMax = 4 << 20
	zstdLevel    = 3
	noFieldID    = -1
)

// table builds a Parquet file in memory. Callers append to its columns, and then call added.
type table struct {
	columns []column
	content bytes.Buffer
	writer  *file.Writer
	rows    int64
}

// column buffers the values of one row group.
type column interface {
	// describe returns the column's schema and encoding.
	describe() (schema.Node, []pq.WriterProperty)
	// chooseEncoding sets the encoding for the buffered values.
	chooseEncoding() error
	// flush writes the values and forgets them.
	flush(file.ColumnChunkWriter) error
}

func newTable(columns ...column) *table {
	t := &table{columns: columns}
	fields, properties := t.describe()
	root := schema.MustGroup(schema.NewGroupNode("schema", pq.Repetitions.Required, fields, noFieldID))
	t.writer = file.NewParquetWriter(&t.content, root, file.WithWriterProps(properties))
	return t
}

func (t *table) describe() (schema.FieldList, *pq.WriterProperties) {
	properties := []pq.WriterProperty{
		pq.WithCompression(compress.Codecs.Zstd), pq.WithCompressionLevel(zstdLevel), pq.WithDataPageSize(pageBytesMax),
		pq.WithBatchSize(groupRows), pq.WithDictionaryDefault(false), pq.WithStats(false),
		pq.WithDictionaryPageSizeLimit(pageBytesMax),
	}
	var fields schema.FieldList
	for _, c := range t.columns {
		node, own := c.describe()
		fields, properties = append(fields, node), append(properties, own...)
	}
	return fields, pq.NewWriterProperties(properties...)
}

// room returns the number of rows that the current row group still takes.
func (t *table) room() int { return groupRows - int(t.rows%groupRows) }

// added accounts for rows that were appended to all columns: at least one, and at most room.
func (t *table) added(rows int) error {
	t.rows += int64(rows)
	if t.room() < groupRows {
		return nil
	}
	return t.flush()
}

func (t *table) flush() error {
	for _, c := range t.columns {
		if err := c.chooseEncoding(); err != nil {
			return err
		}
	}
	// Each row group may have its own encodings. The library has no option for that, but reads these again for each.
	_, properties := t.describe()
	*t.writer.Properties() = *properties
	return t.writeGroup()
}

func (t *table) writeGroup() error {
	group, err := t.writer.AppendRowGroupChecked()
	if err != nil {
		return fmt.Errorf("begin a Parquet row group: %w", err)
	}
	for _, c := range t.columns {
		w, err := group.NextColumn()
		if err == nil {
			err = c.flush(w)
		}
		if err != nil {
			return fmt.Errorf("encode a Parquet column: %w", err)
		}
	}
	return group.Close()
}

// finish returns the file.
func (t *table) finish() ([]byte, error) {
	if t.room() < groupRows {
		if err := t.flush(); err != nil {
			return nil, err
		}
	}
	err := t.writer.Close()
	return t.content.Bytes(), err
}

var errColumnType = errors.New("the column has another type")

// texts is a column of strings, stored with a dictionary. It builds the dictionary itself, because the library would
// hash the string of each row.
type texts struct {
	name      string
	ascending bool // the values are sorted, so that their range lets readers skip row groups
	values    []string
	numbers   map[string]int32 // indexes in values
	rows      []int32
}

func (c *texts) add(value string, rows int) {
	number, known := c.numbers[value]
	if !known {
		if c.numbers == nil {
			c.numbers = map[string]int32{}
		}
		number = int32(len(c.values))
		c.numbers[value], c.values = number, append(c.values, value)
	}
	for range rows {
		c.rows = append(c.rows, number)
	}
}

func (c *texts) describe() (schema.Node, []pq.WriterProperty) {
	node := schema.MustPrimitive(schema.NewPrimitiveNodeLogical(
		c.name, pq.Repetitions.Required, schema.StringLogicalType{}, pq.Types.ByteArray, 0, noFieldID))
	return node, []pq.WriterProperty{pq.WithDictionaryFor(c.name, true), pq.WithStatsFor(c.name, c.ascending)}
}

func (c *texts) flush(w file.ColumnChunkWriter) error {
	encoder, ok := w.CurrentEncoder().(interface{ PutDictionary(arrow.Array) error })
	if !ok {
		return errColumnType
	}
	dictionary, rows := array.NewStringBuilder(memory.DefaultAllocator), array.NewInt32Builder(memory.DefaultAllocator)
	dictionary.AppendValues(c.values, nil)
	rows.AppendValues(c.rows, nil)
	if statistics, ok := w.PageStatistics().(*metadata.ByteArrayStatistics); ok {
		statistics.SetMinMax([]byte(c.values[0]), []byte(c.values[len(c.values)-1]))
	}
	c.values, c.rows = c.values[:0], c.rows[:0]
	clear(c.numbers)
	if err := encoder.PutDictionary(dictionary.NewArray()); err != nil {
		return err
	}
	return w.WriteDictIndices(rows.NewArray(), nil, nil)
}

// numbers is a column of integers, times or floats.
type numbers[T int64 | float64] struct {
	node     schema.Node
	encoding pq.Encoding
	values   []T     // without NULLs
	defined  []int16 // of an optional column, for each row: 0 for NULL, else 1
}

func integers(name string, repetition pq.Repetition) *numbers[int64] {
	c := &numbers[int64]{node: schema.NewInt64Node(name, repetition, noFieldID)}
	if repetition == pq.Repetitions.Required { // optional ones are bit patterns, which have no small differences
		c.encoding = pq.Encodings.DeltaBinaryPacked
	}
	return c
}

func timestamps(name string, repetition pq.Repetition) *numbers[int64] {
	c := integers(name, repetition)
	c.node = schema.MustPrimitive(schema.NewPrimitiveNodeLogical(
		name, repetition, schema.NewTimestampLogicalType(true, schema.TimeUnitMicros), pq.Types.Int64, 0, noFieldID))
	return c
}

func floats(name string, repetition pq.Repetition) *numbers[float64] {
	node := schema.NewFloat64Node(name, repetition, noFieldID)
	return &numbers[float64]{node: node, encoding: pq.Encodings.ByteStreamSplit}
}

// add appends to a required column.
func (c *numbers[T]) add(values ...T) { c.values = append(c.values, values...) }

// addIf appends a value or NULL to an optional column.
func (c *numbers[T]) addIf(defined bool, value T) {
	if !defined {
		c.defined = append(c.defined, 0)
		return
	}
	c.values, c.defined = append(c.values, value), append(c.defined, 1)
}

func (c *numbers[T]) describe() (schema.Node, []pq.WriterProperty) {
	if c.encoding == pq.Encodings.RLEDict {
		return c.node, []pq.WriterProperty{pq.WithDictionaryFor(c.node.Name(), true)}
	}
	return c.node, []pq.WriterProperty{pq.WithEncodingFor(c.node.Name(), c.encoding)}
}

func (c *numbers[T]) flush(w file.ColumnChunkWriter) error {
	typed, ok := w.(interface {
		WriteBatch(values []T, definitions, repetitions []int16) (int64, error)
	})
	if !ok {
		return errColumnType
	}
	_, err := typed.WriteBatch(c.values, c.defined, nil)
	c.values, c.defined = c.values[:0], c.defined[:0]
	return err
}
