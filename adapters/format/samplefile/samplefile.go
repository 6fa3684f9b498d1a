// Package samplefile reads samples from files as programs and people save them: tables in any common dialect, line
// protocol, Prometheus' text format, JSON, and Parquet exports.
//
// Open detects the format of a file from its content. A File can be read several times, each time from the start.
// DESIGN.md lists the guesses about a table. A guess against which the file speaks is a Doubt.
package samplefile

import (
	"bufio"
	"bytes"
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
	Metric              string         // the metric name
	Header              []string       // names of all columns of a table that has none
	Times, Values, Tags []string       // names of columns; the tag "" names none, so that none is inferred
	ID                  string         // name of the column with event IDs
	Decimal             byte           // the decimal mark
	Zone                *time.Location // of times without an offset; nil means the zone in the column name, or UTC
	TimeFormat          string         // see newTimeParser
	RepeatedHour        string         // one of RepeatedHours
	NoComments          bool           // rows that begin with # are data
	SkipText            bool           // rows with words and no number are skipped
	Decoders            Decoders
	// TagsOf returns the existing tag keys of a metric, and whether the metric exists. It may be nil.
	TagsOf func(metric string) (keys []string, stored bool)
	// isHead reports whether only the head of a stream is available so far, whose last object may be truncated.
	isHead func() bool
	// keepsSeries makes it a Doubt if named values leave out a column that tells series apart. Advice must not do that.
	keepsSeries bool
	// advisedTags are those of Tags that a choice has added to the user's.
	advisedTags []string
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
	encoding textEncoding

	// ConstantTags are those of Options.Tags that are key=value and name no column. The caller adds them.
	ConstantTags []string
}

// Open analyzes a file. open is called once for each pass over it.
func Open(open func() (io.ReadCloser, error), o Options) (*File, error) {
	f := &File{open: open}
	raw, err := f.raw()
	if err != nil {
		return nil, err
	}
	if magic, _ := raw.Peek(len(native.Magic)); string(magic) == native.Magic { // An error recurs below.
		f.Format = FormatNative
		f.ConstantTags = o.Tags
		return f, nil
	}
	if f.encoding, err = detectEncoding(raw); err != nil {
		return nil, err
	}
	text, err := f.text()
	if err != nil {
		return nil, err
	}
	head, err := readHead(text)
	if err != nil {
		return nil, err
	}
	if o.Format == "" {
		o.Format = detectFormat(o.Name, head)
	}
	f.Format = o.Format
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
		if l, err = recordsLayout(f.text, o); err == nil {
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
	return f, err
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

// Stream analyzes the head of an input that can be read only once, and assumes that the rest has the same format.
func Stream(in io.Reader, o Options) (*File, error) {
	text, err := decompress(in)
	if err != nil {
		return nil, err
	}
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
	if bytes.HasPrefix(head, []byte{0xff, 0xfe}) && err == nil { // the second byte of a UTF-16 newline
		var half byte
		half, err = text.ReadByte()
		head = append(head, half)
	}
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, err
	}
	isHead := true
	o.isHead = func() bool { return isHead }
	f, err := Open(func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(head)), nil }, o)
	if err != nil {
		return nil, err
	}
	isHead = false
	f.open = func() (io.ReadCloser, error) { return io.NopCloser(io.MultiReader(bytes.NewReader(head), text)), nil }
	return f, nil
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
	return f.encoding.reader(raw), nil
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

// Doubts returns the guesses about a table of which the user should be warned.
func (f *File) Doubts() []guess.Doubt {
	if t, is := f.reader.(*table); is {
		return t.doubts
	}
	return nil
}

// DoubtsOfValues returns the further doubts that the samples of the current pass raise.
func (f *File) DoubtsOfValues() []guess.Doubt {
	if t, is := f.reader.(*table); is {
		return t.splitMeter()
	}
	return nil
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
	n.Windows1252 = f.encoding.windows1252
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
