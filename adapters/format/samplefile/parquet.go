package samplefile

import (
	"cmp"
	"io"
	"slices"

	"github.com/apache/arrow-go/v18/parquet"
	"github.com/apache/arrow-go/v18/parquet/file"
	"github.com/apache/arrow-go/v18/parquet/schema"

	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/statement"
)

// ParquetMagic begins a file that OpenParquet reads, and Open does not.
const ParquetMagic = "PAR1"

var errNoExport = invalid("the file is Parquet, but not an export with the columns time, value and strings for tags; " +
	"write it as CSV first, as DuckDB does: COPY 'FILE' TO 'FILE.csv'")

// ParquetSource is the content of a Parquet file, which is read from its end.
type ParquetSource interface {
	io.ReadSeekCloser
	io.ReaderAt
}

// OpenParquet opens a Parquet export. If it succeeds, closing the File closes source.
func OpenParquet(source ParquetSource, o Options) (_ *File, err error) {
	defer recoverDamage(&err)
	p := &parquetExport{}
	if p.file, err = file.NewParquetReader(source); err != nil {
		return nil, damaged(err)
	}
	if p.keys, err = tagKeysOf(p.file); err != nil {
		return nil, err
	}
	if p.idColumn, err = idColumnOf(p.keys, o); err != nil {
		return nil, err
	}
	f := &File{reader: p, Format: FormatParquet, opened: source}
	o.Tags, f.ConstantTags = splitTags(o, "")
	switch {
	case !o.infersColumns() || o.Zone != nil:
		return nil, fault.Field("--time, --time-zone, --value or --tag", "is given for the columns of a Parquet export",
			"only --metric and --tag key=value")
	case o.Metric == "":
		return nil, fault.Field("--metric", "is missing", "the name of the metric, which a Parquet export lacks")
	}
	p.metric, err = metric.New(o.Metric)
	return f, err
}

// tagKeysOf checks the columns of an export, and returns the keys of the tags that follow time and value.
func tagKeysOf(export *file.Reader) (keys []string, err error) {
	columns := export.MetaData().Schema
	if columns.NumColumns() < 2 || columns.HasRepeatedFields() {
		return nil, errNoExport
	}
	times, values := columns.Column(0), columns.Column(1)
	timestamp, isTimestamp := times.LogicalType().(schema.TimestampLogicalType)
	if times.Path() != "time" || !isTimestamp || timestamp.TimeUnit() != schema.TimeUnitMicros ||
		values.Path() != "value" || values.PhysicalType() != parquet.Types.Double {
		return nil, errNoExport
	}
	metadata := export.MetaData().KeyValueMetadata()
	if metadata.FindValue(statement.LocalTimesKey) != nil {
		return nil, invalid("the file has local times without a zone; select time instead of local_time()")
	}
	for i := 2; i < columns.NumColumns(); i++ {
		if !columns.Column(i).LogicalType().Equals(schema.StringLogicalType{}) {
			return nil, errNoExport
		}
		key := columns.Column(i).Path()
		if key == metric.NameKey {
			return nil, invalid("the column %s is no tag; select one metric without it, as by EXCLUDE (%[1]s)", key)
		}
		if original := metadata.FindValue(statement.RenamedTagPrefix + key); original != nil {
			key = *original
		}
		keys = append(keys, key)
	}
	return keys, nil
}

func damaged(cause any) error { return invalid("the Parquet file is damaged: %v", cause) }

// recoverDamage is deferred around the library, which panics on some damaged files.
func recoverDamage(err *error) {
	if cause := recover(); cause != nil {
		*err = damaged(cause)
	}
}

// parquetExport reads an export, one row group at a time. Its rows count as lines.
type parquetExport struct {
	file     *file.Reader
	metric   metric.Metric
	keys     []string
	idColumn int // in keys, or -1

	row, nextGroup int
	rowsLeft       int64 // in the current group
	times          parquetColumn[int64]
	values         parquetColumn[float64]
	tags           []parquetColumn[parquet.ByteArray]
	lastTags       []metric.Tag // of the previous row, including empty ones
	lastSeries     metric.Series
	found          Notes
}

func (p *parquetExport) restart(io.Reader) {
	*p = parquetExport{
		file: p.file, metric: p.metric, keys: p.keys, idColumn: p.idColumn,
		tags: make([]parquetColumn[parquet.ByteArray], len(p.keys)), lastTags: make([]metric.Tag, len(p.keys)),
	}
}

func (p *parquetExport) notes() Notes { return p.found }

// Next implements reader.
func (p *parquetExport) Next() (_ Sample, err error) {
	defer recoverDamage(&err)
	for {
		if err := p.nextRow(); err != nil {
			return Sample{}, err
		}
		err := p.updateSeries()
		switch {
		case err != nil:
			return Sample{}, atLine(p.row, err)
		case p.times.null:
			p.found.Untimed.Add(1, "", p.row)
		case p.values.null || !metric.IsFinite(p.values.value):
			p.found.Gaps.Add(1, "", p.row)
		default:
			return p.sample()
		}
	}
}

// nextRow advances all columns, or returns io.EOF.
func (p *parquetExport) nextRow() error {
	for p.rowsLeft <= 0 {
		if p.nextGroup == p.file.NumRowGroups() {
			return io.EOF
		}
		group := p.file.RowGroup(p.nextGroup)
		p.nextGroup++
		p.rowsLeft = group.NumRows()
		err := cmp.Or(p.times.open(group, 0), p.values.open(group, 1))
		for i := range p.tags {
			err = cmp.Or(err, p.tags[i].open(group, 2+i))
		}
		if err != nil {
			return damaged(err)
		}
	}
	p.row++
	p.rowsLeft--
	err := cmp.Or(p.times.next(), p.values.next())
	for i := range p.tags {
		err = cmp.Or(err, p.tags[i].next())
	}
	if err != nil {
		return damaged(err)
	}
	return nil
}

// updateSeries sets lastSeries to that of the current row.
func (p *parquetExport) updateSeries() error {
	changed := p.row == 1
	for i := range p.tags {
		if i != p.idColumn && string(p.tags[i].value) != p.lastTags[i].Value {
			p.lastTags[i] = metric.Tag{Key: p.keys[i], Value: string(p.tags[i].value)}
			changed = true
		}
	}
	if !changed {
		return nil
	}
	tags, err := metric.NewTags(
		slices.DeleteFunc(slices.Clone(p.lastTags), func(t metric.Tag) bool { return t.Value == "" }),
	)
	if err == nil {
		p.lastSeries, err = metric.NewSeries(p.metric, tags)
	}
	return err
}

func (p *parquetExport) sample() (Sample, error) {
	at, err := metric.NewTimestamp(p.times.value)
	var id metric.EventID
	if err == nil && p.idColumn >= 0 {
		id, err = eventIDOf(p.tags[p.idColumn].value)
	}
	if err != nil {
		return Sample{}, atLine(p.row, err)
	}
	one, err := metric.NewObservationAt(p.lastSeries, at, p.values.value)
	return Sample{Observation: one, Line: p.row, ID: id}, err
}
