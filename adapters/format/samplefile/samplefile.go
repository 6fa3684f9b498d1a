// Package samplefile reads samples from files as programs and people save them: tables in any common dialect, line
// protocol, Prometheus' text format, JSON, and Parquet exports.
//
// Open detects the format of a file from its content. A File can be read several times, each time from the start.
// DESIGN.md lists the guesses about a table. A guess against which the file speaks is a
// guess.DoubtError.
package samplefile

import (
	"bufio"
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/format/native"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/guess"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
)

// Options hold what the user knows about a file. Zero fields are inferred from the file.
type Options struct {
	Name                string         // of the file
	Format              string         // one of the format names
	Encoding            string         // of text without a byte order mark; "" means UTF-8
	Metric              string         // the metric name
	Header              []string       // names of all columns of a table that has none
	Times, Values, Tags []string       // names of columns; the tag "" names none, so that none is inferred
	Durations           []string       // names of further value columns, whose durations are read as seconds
	ID                  string         // name of the column with event IDs
	Decimal             byte           // the decimal mark
	Zone                *time.Location // of times without an offset; nil means the zone in the column name, or UTC
	TimeFormat          string         // see newTimeParser
	RepeatedHour        string         // one of RepeatedHours
	NoComments          bool           // rows that begin with # are data
	SkipText            bool           // rows with words and no number are skipped, and doubtful comments
	Adds                bool           // the user says that no row is stored at another time
	Decoders            Decoders
	// TagsOf returns the existing tag keys of a metric, and whether the metric exists. It may be nil.
	TagsOf func(metric string) (keys []string, stored bool)
	// keepsSeries makes it a stop if named values leave out a column that tells series apart. Advice must not do that.
	keepsSeries bool
	// advisedTags and advisedValues are those of Tags and Values that a choice has added to the user's.
	advisedTags, advisedValues []string
	// decided is the Decides of that choice.
	decided []string
}

// infersColumns reports whether the user has named no columns.
func (o Options) infersColumns() bool { return len(o.Times)+len(o.Values)+len(o.Tags) == 0 }

// Sample is a sample read from a file.
type Sample struct {
	metric.Observation
	Line int // its line in the file
	ID   metric.EventID
	// Only line protocol has these: the nanoseconds after the timestamp, and in an export of InfluxDB the database, with
	// a slash and the retention policy unless that is autogen.
	Nanos    uint16
	Database string
}

// reader reads the samples of one format, in one or more passes.
type reader interface {
	restart(text io.Reader)
	// Next returns the next sample, or io.EOF after the last one.
	Next() (Sample, error)
	notes() Notes
}

// File is a file with samples.
type File struct {
	reader
	Format   string // the detected or given format
	open     func() (io.ReadCloser, error)
	opened   io.ReadCloser
	encoding string

	// ConstantTags are those of Options.Tags that are key=value and name no column. The caller adds them.
	ConstantTags []string
}

// Open analyzes a file. open is called once for each pass over it.
func Open(open func() (io.ReadCloser, error), o Options) (*File, error) {
	f := &File{open: open, encoding: o.Encoding}
	raw, err := f.raw()
	if err != nil {
		return nil, err
	}
	if hasNativeMagic(raw) {
		f.Format = FormatNative
		f.ConstantTags = o.Tags
		return f, nil
	}
	text, err := f.text()
	if err != nil {
		return nil, err
	}
	head, err := readHead(text)
	if err != nil {
		return nil, err
	}
	return f, f.analyze(head, o)
}

// analyze chooses the reader for a text with this beginning.
func (f *File) analyze(head string, o Options) (err error) {
	if o.Format == "" {
		o.Format = detectFormat(o.Name, head)
	}
	f.Format = o.Format
	o = o.withDurationsAsValues()
	o.Tags, f.ConstantTags = splitTags(o, head)
	switch o.Format {
	case FormatTable:
		f.reader, err = newTable(head, f.text, o)
	case FormatJSON:
		if !areRecords(head) {
			var t *timeParser
			if t, err = newTimeParser("timestamp", "", o.Zone); err == nil {
				f.reader = &objectFormat{decoder: o.Decoders.objects, metric: o.Metric, times: t}
			}
			break
		}
		var l layout
		if l, err = recordsLayout(f.text); err == nil {
			f.reader, err = tableOf(l, f.text, o)
		}
		if err != nil && len(l.arrays) > 0 {
			err = fmt.Errorf("%w; %s", err, SkippedArrays(l.arrays))
		}
	case FormatInflux:
		f.reader = newInfluxReader(o.Decoders)
	case FormatPrometheus:
		f.reader = newPrometheusReader()
	default:
		err = fault.Field("--format", "is "+quote(o.Format), "ndjson, csv, influx or prometheus")
	}
	return err
}

// splitTags tells the names of columns, which may contain = as well, from constant tags.
func splitTags(o Options, head string) (columns, constants []string) {
	isColumn := func(tag string) bool {
		if o.Format == FormatTable {
			l, err := layoutOf(head, o)
			return err == nil && columnOf(l.header, tag) >= 0
		}
		return o.Format == FormatJSON && areRecords(head) && strings.Contains(head, `"`+tag+`"`)
	}
	for _, tag := range o.Tags {
		if strings.Contains(tag, "=") && !isColumn(tag) {
			constants = append(constants, tag)
		} else {
			columns = append(columns, tag)
		}
	}
	return columns, constants
}

// Stream opens an input that can be read only once, so the File has a single pass. A table needs several: save stores
// it, and returns the argument for Open.
func Stream(in io.Reader, o Options, save func(io.Reader) (func() (io.ReadCloser, error), error)) (*File, error) {
	raw, err := decompress(in)
	if err != nil {
		return nil, err
	}
	var seen bytes.Buffer
	head, isNative := "", hasNativeMagic(raw)
	if !isNative {
		if head, err = streamHead(io.TeeReader(raw, &seen), o.Encoding); err != nil {
			return nil, err
		}
		o.Format = cmp.Or(o.Format, detectFormat(o.Name, head))
	}
	whole := io.MultiReader(&seen, raw)
	if !isNative && (o.Format == FormatTable || (o.Format == FormatJSON && areRecords(head))) {
		open, err := save(whole)
		if err != nil {
			return nil, err
		}
		return Open(open, o)
	}
	f := &File{open: func() (io.ReadCloser, error) { return io.NopCloser(whole), nil }, encoding: o.Encoding}
	if isNative {
		f.Format, f.ConstantTags = FormatNative, o.Tags
		return f, nil
	}
	return f, f.analyze(head, o)
}

// streamHead is readHead for an input that may be slow. It stops after headRowsMax lines.
func streamHead(raw io.Reader, encoding string) (string, error) {
	text, err := decode(raw, encoding)
	var head []byte
	for lines := 0; lines < headRowsMax && len(head) < headBytes && err == nil; {
		var part []byte
		part, err = text.ReadSlice('\n')
		head = append(head, part...)
		if err == nil {
			lines++
		} else if errors.Is(err, bufio.ErrBufferFull) {
			err = nil
		}
	}
	if errors.Is(err, io.EOF) {
		err = nil
	}
	return string(head), err
}

func hasNativeMagic(raw *bufio.Reader) bool {
	magic, _ := raw.Peek(len(native.Magic)) // An error recurs at the next read.
	return string(magic) == native.Magic
}

// raw reopens the file and returns its decompressed content in the original encoding.
func (f *File) raw() (*bufio.Reader, error) {
	if err := f.Close(); err != nil {
		return nil, err
	}
	var err error
	if f.opened, err = f.open(); err != nil {
		return nil, err
	}
	return decompress(f.opened)
}

// text reopens the file and returns its content as UTF-8.
func (f *File) text() (io.Reader, error) {
	raw, err := f.raw()
	if err != nil {
		return nil, err
	}
	return decode(raw, f.encoding)
}

// cellError returns the error for an invalid cell.
func cellError(column, text string, line int, expected string) error {
	if quoted := quote(column); quoted != `"`+column+`"` {
		column = quoted
	}
	return invalid("line %d: %s: is %s; expected %s", line, column, quote(text), expected)
}

// Restart rewinds to the first sample.
func (f *File) Restart() error {
	if f.Format == FormatParquet { // not text, and stays open
		f.restart(nil)
		return nil
	}
	text, err := f.text()
	if err == nil {
		f.restart(text)
	}
	return err
}

// EachRecord reads a file of FormatNative from its start.
func (f *File) EachRecord(visit func(rawdata.Run) error) error {
	raw, err := f.raw()
	if err != nil {
		return err
	}
	return native.Each(raw, visit)
}

// IsTable reports whether the options for columns apply, as they also do to JSON records.
func (f *File) IsTable() bool {
	_, is := f.reader.(*table)
	return is
}

// Extensions returns the ways to import the columns that a table skips.
func (f *File) Extensions() guess.Extensions {
	if t, is := f.reader.(*table); is {
		return t.first.extensions
	}
	return guess.Extensions{}
}

// Roles returns the use of a table's columns.
func (f *File) Roles() guess.Roles {
	if t, is := f.reader.(*table); is {
		return t.usedColumns()
	}
	return guess.Roles{}
}

// Notes returns what the current pass has found so far.
func (f *File) Notes() Notes {
	n := f.notes()
	n.Roles = f.Roles()
	return n
}

// Close closes the file.
func (f *File) Close() error {
	if f.opened == nil {
		return nil
	}
	err := f.opened.Close()
	f.opened = nil
	return err
}
