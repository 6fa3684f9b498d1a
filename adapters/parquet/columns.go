package parquet

import (
	"errors"
	"fmt"
	"os"
	"slices"

	pq "github.com/apache/arrow-go/v18/parquet"
	"github.com/apache/arrow-go/v18/parquet/file"

	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/ports/workload"
)

const (
	// stepRows is the number of values that are decoded at a time.
	stepRows = 1 << 13
	// decodedPageBytesMax bounds the memory that a damaged page header can ask for. The largest page has the tags of a
	// part.
	decodedPageBytesMax = 64 << 20
)

// columnFile reads the columns of a file that a table has written. After its first error, it reads nothing.
type columnFile struct {
	reader *file.Reader
	bytes  int64
	levels []int16
	err    error
}

// errNoRow is the error for rows that a file should have.
var errNoRow = errors.New("rows are missing")

// decodeFile calls decode with the copy of o at path.
func decodeFile(o object, path string, decode func(*columnFile)) (err error) {
	f := &columnFile{}
	defer func() {
		if cause := recover(); cause != nil { // The library panics on some damaged files.
			f.fail(fmt.Errorf("%v", cause))
		}
		if errors.Is(f.err, errNoRow) {
			err = o.damaged(f.err)
		} else if f.err != nil {
			err = o.failure(fault.Unavailable, codeScan, "cannot be decoded on this node", f.err)
		}
	}()
	source, err := os.Open(path)
	if err != nil {
		return o.failure(faultOfDisk(err), codeCache, "cannot be read from this node's cache", err)
	}
	defer func() { _ = source.Close() }() // it was only read
	f.open(source)
	if f.err == nil {
		decode(f)
	}
	return nil
}

func (f *columnFile) open(source *os.File) {
	properties := pq.NewReaderProperties(&pageBuffers)
	properties.MaxUncompressedPageSize = decodedPageBytesMax
	if f.reader, f.err = file.NewParquetReader(source, file.WithReadProps(properties)); f.err != nil {
		return
	}
	f.bytes = f.reader.MetaData().GetSourceFileSize()
	var sum int64
	for _, group := range f.reader.MetaData().RowGroups {
		sum += group.NumRows
	}
	if sum != f.reader.NumRows() {
		f.fail(errors.New("its numbers of rows contradict each other"))
	}
}

func (f *columnFile) fail(err error) {
	if f.err == nil {
		f.err = err
	}
}

func (f *columnFile) has(column string) bool {
	return f.reader.MetaData().Schema.ColumnIndexByName(column) >= 0
}

func (f *columnFile) allRows() rows { return rows{0, f.reader.NumRows()} }

// valueReader is the library's reader of a column in one row group.
type valueReader[T any] interface {
	file.ColumnChunkReader
	Skip(rows int64) (int64, error)
	ReadBatchInPage(rows int64, values []T, definitions, repetitions []int16) (int64, int, error)
}

// eachGroup calls read for each row group that has some of the rows, with these, and a reader that is at the first one.
func eachGroup[T any](f *columnFile, column string, within rows, read func(valueReader[T], rows) error) {
	if within.to > f.reader.NumRows() {
		f.fail(errNoRow)
	}
	var first int64
	for i := 0; i < f.reader.NumRowGroups() && f.err == nil; i++ {
		group := f.reader.RowGroup(i)
		if some := (rows{max(first, within.from), min(first+group.NumRows(), within.to)}); some.from < some.to {
			f.fail(readGroup(f, group, column, func(r valueReader[T]) error {
				if _, err := r.Skip(some.from - first); err != nil {
					return err
				}
				return read(r, some)
			}))
		}
		first += group.NumRows()
	}
}

func readGroup[T any](f *columnFile, group *file.RowGroupReader, column string, read func(valueReader[T]) error) error {
	index := f.reader.MetaData().Schema.ColumnIndexByName(column)
	if index < 0 {
		return fmt.Errorf("it has no column %s", column)
	}
	// The library allocates the size that the footer gives.
	if c, err := group.MetaData().ColumnChunk(index); err != nil || c.TotalCompressedSize() > f.bytes {
		return errors.Join(fmt.Errorf("its column %s is not in the file", column), err)
	}
	chunk, err := group.Column(index)
	if err != nil {
		return err
	}
	defer func() { _ = chunk.Close() }() // It only frees memory.
	typed, ok := chunk.(valueReader[T])
	if !ok {
		return errColumnType
	}
	return read(typed)
}

// readStep fills the first n of values, at least one. It reports whether it has put null in the place of a NULL.
func readStep[T any](f *columnFile, r valueReader[T], values []T, null T) (n int, hasNull bool, _ error) {
	values = values[:min(len(values), stepRows)]
	workload.Yield(len(values) / 2)
	f.levels = slices.Grow(f.levels[:0], len(values))[:len(values)]
	read, present, err := r.ReadBatchInPage(int64(len(values)), values, f.levels, nil)
	if err != nil || read == 0 {
		return 0, false, errors.Join(errors.New("a column ends early"), err)
	}
	hasNull = present < int(read)
	for row := int(read) - 1; present <= row; row-- {
		if f.levels[row] == 0 {
			values[row] = null
		} else {
			present--
			values[row] = values[present]
		}
	}
	return int(read), hasNull, nil
}

// readNumbers fills into with a column from a row on. It reports whether it has put null in the place of a NULL.
func readNumbers[T int64 | float64](f *columnFile, column string, from int64, into []T, null T) (hasNull bool) {
	eachGroup(f, column, rows{from, from + int64(len(into))}, func(r valueReader[T], some rows) error {
		for rest := into[some.from-from : some.to-from]; len(rest) > 0; {
			n, stepHasNull, err := readStep(f, r, rest, null)
			if err != nil {
				return err
			}
			rest = rest[n:]
			hasNull = hasNull || stepHasNull
		}
		return nil
	})
	return hasNull
}

// numbersOf returns some rows of a column, with 0 for NULL.
func numbersOf[T int64 | float64](f *columnFile, column string, within rows) []T {
	values := make([]T, within.len())
	readNumbers(f, column, within.from, values, 0)
	return values
}

// eachText calls use with some rows of a column. The text is valid until use returns.
func (f *columnFile) eachText(column string, within rows, use func(row int64, text []byte)) {
	eachGroup(f, column, within, func(r valueReader[pq.ByteArray], some rows) error {
		values := make([]pq.ByteArray, min(some.len(), stepRows))
		for some.from < some.to {
			n, _, err := readStep(f, r, values[:min(some.len(), len(values))], nil)
			if err != nil {
				return err
			}
			for _, text := range values[:n] {
				use(some.from, text)
				some.from++
			}
		}
		return nil
	})
}

// textsOf returns some rows of a column. Equal neighbours share their memory.
func (f *columnFile) textsOf(column string, within rows) []string {
	values := make([]string, within.len())
	var last string
	f.eachText(column, within, func(row int64, text []byte) {
		if string(text) != last {
			last = string(text)
		}
		values[row-within.from] = last
	})
	return values
}

// rowsOfMetric returns the rows of a metric, or all for "". Unlike the footer's numbers, they are known to exist.
func (f *columnFile) rowsOfMetric(name string) (found rows) {
	f.eachText("metric", f.allRows(), func(row int64, text []byte) {
		if name != "" && string(text) != name {
			return
		}
		if found.len() == 0 {
			found.from = row
		}
		found.to = row + 1
	})
	return found
}
