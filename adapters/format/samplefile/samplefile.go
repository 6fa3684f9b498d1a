// Package samplefile reads samples out of files as programs and people save them: tables of any usual spelling, line protocol,
// Prometheus' text format, and JSON.
//
// Open finds out which form a file has, by its content. A File can be read several times, from the beginning each time. What
// text.go and lines.go read is the same for all forms. A table is read in three steps: layout.go finds separator and header,
// columns.go what each column is for, and times.go and numbers.go look at whole columns before they read a cell, so that
// 02/03/2023 and 1,234 mean the same in each row. walls.go finds out which hour is meant when clocks are changed.
package samplefile

import (
	"bufio"
	"bytes"
	"errors"
	"io"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// Options say what the user knows about a file. Zero fields stand for what the file itself shows.
type Options struct {
	Name                string         // of the file
	Form                string         // one of the forms
	Metric              string         // its name
	Times, Values, Tags []string       // names of columns
	Decimal             byte           // the decimal mark
	Zone                *time.Location // of times without an offset; nil: what the name of their column says, or UTC
	TimeFormat          string         // see newTimes
	JSON, Influx        Decoder
	// TagsOf returns the keys of the tags that a metric has already, and whether there is such a metric. It may be nil.
	TagsOf func(metric string) (keys []string, stored bool)
	// isHead reports whether only the beginning of a stream is there so far, whose last object may be cut.
	isHead func() bool
}

// isPlain reports whether the user has said nothing about columns.
func (o Options) isPlain() bool { return len(o.Times)+len(o.Values)+len(o.Tags) == 0 }

// Sample is a sample of a file.
type Sample struct {
	metric.Observation
	Line int // where it stands
}

// Notes are what a user should know about how a file was read.
type Notes struct {
	Gaps    int      // rows or cells without a value
	Texts   int      // fields of line protocol that are texts
	Untimed int      // rows without a time, such as totals
	Left    []string // columns that are in no sample
	Zone    string   // of times without an offset, "" if there were none
	Western bool     // whether the text was read as Windows-1252
}

// reader reads the samples of one form, each pass through all.
type reader interface {
	restart(text io.Reader)
	// Next returns the next sample, and io.EOF after the last one.
	Next() (Sample, error)
	notes() Notes
}

// File is a file with samples.
type File struct {
	reader
	Form     string // which it has
	open     func() (io.ReadCloser, error)
	opened   io.ReadCloser
	spelling spelling
}

// Open looks through a file. open is called for each pass through it.
func Open(open func() (io.ReadCloser, error), o Options) (*File, error) {
	f := &File{open: open}
	raw, err := f.raw()
	if err != nil {
		return nil, err
	}
	if f.spelling, err = spellingOf(raw); err != nil {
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
	if o.Form == "" {
		o.Form = formOf(o.Name, head)
	}
	switch f.Form = o.Form; o.Form {
	case FormTable:
		f.reader, err = newTable(head, f.text, o)
	case FormJSON:
		if !areRecords(head) {
			var t *times
			if t, err = newTimes("timestamp", "", o.Zone); err == nil {
				f.reader = &objectForm{decode: o.JSON, metric: o.Metric, times: t}
			}
			break
		}
		var l layout
		if l, err = recordsLayout(f.text, o); err == nil {
			f.reader, err = tableOf(l, f.text, o)
		}
	case FormInflux:
		f.reader = influxForm(o.Influx)
	case FormPrometheus:
		f.reader = prometheusForm()
	default:
		err = fault.Field("--format", "is "+quote(o.Form), "ndjson, csv, influx or prometheus")
	}
	return f, err
}

// Stream looks through the beginning of a text that can be read only once, and then reads it as if all of it were alike.
func Stream(in io.Reader, o Options) (*File, error) {
	text, err := unpacked(in)
	if err != nil {
		return nil, err
	}
	var head []byte
	for lines := 0; lines < headRowsMax && len(head) < headBytes && err == nil; {
		var part []byte
		part, err = text.ReadSlice('\n')
		if head = append(head, part...); err == nil {
			lines++
		} else if errors.Is(err, bufio.ErrBufferFull) {
			err = nil
		}
	}
	if bytes.HasPrefix(head, []byte{0xff, 0xfe}) && err == nil { // the other half of the line end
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

// raw opens the file again, and returns its text as it is spelt.
func (f *File) raw() (*bufio.Reader, error) {
	if err := f.Close(); err != nil {
		return nil, err
	}
	var err error
	if f.opened, err = f.open(); err != nil {
		return nil, err
	}
	return unpacked(f.opened)
}

// text opens the file again, and returns its text in UTF-8.
func (f *File) text() (io.Reader, error) {
	raw, err := f.raw()
	if err != nil {
		return nil, err
	}
	return f.spelling.reader(raw), nil
}

// rejection is the error for a cell.
func rejection(column, text string, line int, expected string) error {
	if quoted := quote(column); quoted != `"`+column+`"` {
		column = quoted
	}
	return invalid("line %d: %s: is %s; expected %s", line, column, quote(text), expected)
}

// Restart goes back to the first sample.
func (f *File) Restart() error {
	text, err := f.text()
	if err == nil {
		f.restart(text)
	}
	return err
}

// Notes returns what the pass so far has found.
func (f *File) Notes() Notes {
	n := f.notes()
	n.Western = f.spelling.western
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
