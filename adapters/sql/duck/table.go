package duck

import (
	"math"
	"slices"
	"strings"
	"sync/atomic"
	"unsafe"

	"github.com/duckdb/duckdb-go/v2/mapping"

	"github.com/raftmetrics/raftmetrics/adapters/sql/pushdown"
	"github.com/raftmetrics/raftmetrics/adapters/sql/tree"
	"github.com/raftmetrics/raftmetrics/adapters/sql/wire"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
)

// column is a column of a table: time, value, the value of a tag, or a measure of partials or of aggregate().
type column struct {
	name    string
	kind    mapping.Type
	tag     string // the key, "" for the others
	measure int    // 1-based index into a series' measures; 0 for the others

	nanIsNull bool
}

// namesOf returns the columns of a metric as the other packages know them.
func namesOf(columns []column) (names []tree.Column) {
	for _, c := range columns {
		names = append(names, tree.Column{Name: c.name, Tag: c.tag})
	}
	return names
}

// columnsOf returns the columns of a metric whose series have these tags.
func columnsOf(tagKeys []string) []column {
	columns := []column{
		{name: tree.ColumnTime, kind: mapping.TypeTimestamp},
		{name: tree.ColumnValue, kind: mapping.TypeDouble},
	}
	return append(columns, tagColumns(tagKeys, columns)...)
}

// tagColumns returns the columns for tags in a table that has others. SQL names are case-insensitive, so a tag whose
// name collides with another column gets the prefix tag_.
func tagColumns(tagKeys []string, others []column) (columns []column) {
	taken := map[string]bool{}
	for _, c := range others {
		taken[c.name] = true
	}
	for _, key := range tagKeys {
		name := key
		for taken[strings.ToLower(name)] {
			name = "tag_" + name
		}
		taken[strings.ToLower(name)] = true
		columns = append(columns, column{name: name, kind: mapping.TypeVarchar, tag: key})
	}
	return columns
}

// table is what a table function returns: the samples of a metric, or rows that the statement holds.
type table struct {
	kind     string // one of tableKinds, kindPromQL or aggregateFunction
	zone     string // of the windows of aggregate(), if it has the argument timezone
	columns  []column
	rows     int64              // for DuckDB's planner; 0: unknown
	samples  pushdown.Table     // of a metric
	scanned  bool               // the statement reads them
	partials *table             // what it reads instead, if anything
	merged   *pushdown.Partials // the SELECT that reads these
	obstacle string             // why, if it aggregates them

	held atomic.Pointer[[]wire.Series] // all rows; set for a metric once a scan finds that it is small
	read atomic.Int64                  // samples that came from the source
}

// reads returns what to request of the table's metric.
func (t *table) reads() []wire.Select { return t.samples.Selected.Reads(t.samples.Metric) }

// heldSeries returns the rows that are in memory.
func (t *table) heldSeries() []wire.Series {
	if held := t.held.Load(); held != nil {
		return *held
	}
	return nil
}

// heldTable returns a table whose rows are all in memory.
func heldTable(columns []column, series []wire.Series) *table {
	t := &table{columns: columns}
	t.held.Store(&series)
	for i := range series {
		t.rows += int64(rawdata.LenOf(series[i].Columns))
	}
	return t
}

// stringTable returns a table of strings, none of which is empty.
func stringTable(names []string, rows [][]string) *table {
	var columns []column
	for _, name := range names {
		columns = append(columns, tagColumn(name))
	}
	oneRow := []rawdata.Column{rawdata.NewRegularColumn(0, 0, []float64{0})}
	series := make([]wire.Series, len(rows))
	for i, row := range rows {
		series[i].Columns = oneRow
		for c, text := range row {
			series[i].Tags = append(series[i].Tags, names[c], text)
		}
	}
	return heldTable(columns, series)
}

func tagColumn(key string) column { return column{name: key, kind: mapping.TypeVarchar, tag: key} }

// finite returns the samples of c whose values are finite.
func finite(c rawdata.Column) rawdata.Column {
	others := 0
	for _, value := range c.Values() {
		if !metric.IsFinite(value) {
			others++
		}
	}
	if others == 0 {
		return c
	}
	times, values := make([]int64, 0, c.Len()-others), make([]float64, 0, c.Len()-others)
	for i, value := range c.Values() {
		if metric.IsFinite(value) {
			times, values = append(times, c.At(i)), append(values, value)
		}
	}
	return rawdata.NewColumn(times, values)
}

// piece has rows lo to hi, exclusive, of a column of a series.
type piece struct {
	series *wire.Series
	column int
	lo, hi int
}

// fill writes a column of the rows of pieces, which fit into one vector.
func (c *column) fill(to mapping.Vector, pieces []piece, rows int) {
	switch {
	case *c == idColumn:
		fillIDs(to, pieces)
	case c.tag != "":
		c.fillTag(to, pieces, rows)
	case c.kind == mapping.TypeBoolean:
		fillBooleans(to, pieces, rows)
	default:
		c.fillNumbers(to, pieces, rows)
		if c.nanIsNull {
			replaceNaNs(to, rows)
		}
	}
}

// fillBooleans writes whether the values are other than 0.
func fillBooleans(to mapping.Vector, pieces []piece, rows int) {
	left := unsafe.Slice((*bool)(mapping.VectorGetData(to)), rows) //nolint:gosec // DuckDB's memory for a full vector
	for _, p := range pieces {
		for i, value := range p.series.Columns[p.column].Values()[p.lo:p.hi] {
			left[i] = value != 0
		}
		left = left[p.hi-p.lo:]
	}
}

// replaceNaNs sets the NaNs of a vector of doubles to NULL.
func replaceNaNs(in mapping.Vector, rows int) {
	for row, value := range unsafe.Slice((*float64)(mapping.VectorGetData(in)), rows) { //nolint:gosec // as filled
		if math.IsNaN(value) {
			setNull(in, row)
		}
	}
}

// fillNumbers writes times, values or a measure.
func (c *column) fillNumbers(to mapping.Vector, pieces []piece, rows int) {
	left := unsafe.Slice((*uint64)(mapping.VectorGetData(to)), rows) //nolint:gosec // DuckDB's memory for a full vector
	for _, p := range pieces {
		samples := &p.series.Columns[p.column]
		numbers := left[:p.hi-p.lo]
		left = left[len(numbers):]
		switch {
		case c.measure > 0:
			copy(numbers, p.series.Measures[c.measure-1][p.lo:p.hi])
		case c.kind == mapping.TypeTimestamp:
			for i := range numbers {
				numbers[i] = uint64(samples.At(p.lo + i))
			}
		default:
			for i, value := range samples.Values()[p.lo:p.hi] {
				numbers[i] = math.Float64bits(value)
			}
		}
	}
}

// fillTag writes the values of a tag: as a constant if all rows have the same, and otherwise as a dictionary.
func (c *column) fillTag(to mapping.Vector, pieces []piece, rows int) {
	first, _ := pieces[0].series.Tag(c.tag)
	differs := func(p piece) bool {
		value, _ := p.series.Tag(c.tag)
		return value != first
	}
	if !slices.ContainsFunc(pieces, differs) {
		constant(to, first)
		return
	}
	selection := mapping.CreateSelectionVector(mapping.IdxT(rows))
	defer mapping.DestroySelectionVector(&selection)
	left := unsafe.Slice(mapping.SelectionVectorGetDataPtr(selection), rows) //nolint:gosec // as long as it was created
	for entry, p := range pieces {
		if value, set := p.series.Tag(c.tag); set {
			mapping.VectorAssignStringElement(to, mapping.IdxT(entry), value)
		} else {
			setNull(to, entry)
		}
		for i := range p.hi - p.lo {
			left[i] = mapping.SelT(entry)
		}
		left = left[p.hi-p.lo:]
	}
	mapping.SliceVector(to, selection, mapping.IdxT(rows))
}

func setNull(to mapping.Vector, row int) {
	mapping.VectorEnsureValidityWritable(to)
	mapping.ValiditySetRowInvalid(mapping.VectorGetValidity(to), mapping.IdxT(row))
}

// constant sets all rows of a column to one string, or to NULL if that is empty.
func constant(to mapping.Vector, text string) {
	var value mapping.Value
	if text == "" {
		value = mapping.CreateNullValue()
	} else {
		value = mapping.CreateVarcharLength(text, mapping.IdxT(len(text)))
	}
	defer mapping.DestroyValue(&value)
	mapping.VectorReferenceValue(to, value)
}
