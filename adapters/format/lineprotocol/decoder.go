// Package lineprotocol reads samples from Influx line protocol: measurement,tag=value field=v,field=v time.
//
// Decoders share a Cache. Decode reads a request's body and returns observations; Reset makes the Decoder ready for the
// next one. A point reads one line, and a group holds the series of all lines that begin alike. DESIGN.md says why
// this is fast and which grammar it reads.
package lineprotocol

import (
	"bytes"
	"errors"
	"fmt"
	"io"

	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

const (
	// ReportedMax bounds how many bad lines of a batch an error describes.
	ReportedMax = 10
	// SkippedNamesMax bounds the names in Skipped.
	SkippedNamesMax = 10
	// observationsKeptMax bounds the memory that Reset keeps, in samples.
	observationsKeptMax = 20_000
	// chunkBytes is how much of a body is read at once.
	chunkBytes = 64 << 10
)

// LineFault says what is wrong with one line of a batch.
type LineFault struct {
	Line   int    `json:"line"` // from 1
	Field  string `json:"field,omitempty"`
	Reason string `json:"reason"`
}

// Options say how to read a batch.
type Options struct {
	Precision Precision
	// Assumed says that the client named no precision, so a timestamp that is plainly in another unit counts in that.
	Assumed bool
	// RejectStrings makes a string field a fault of its line; else it is left out and counted.
	RejectStrings bool
}

// Skipped reports what was left out.
type Skipped struct {
	Lines  int      // bad ones
	Fields int      // with texts
	Names  []string // metrics of the first of these, each once
}

// Decoder turns lines into observations. It can be used again after Reset. It is not safe for concurrent use.
type Decoder struct {
	cache        *Cache
	options      Options
	observations []metric.Observation
	skipped      Skipped
	chunk        []byte // scratch: the part of a body that is being read
	lineCount    int    // lines before the current one
	reported     []LineFault
	point        point
}

// NewDecoder returns a decoder. Decoders share the cache.
func NewDecoder(cache *Cache) *Decoder { return &Decoder{cache: cache} }

// Reset drops what was decoded. It keeps some buffers and groups.
func (d *Decoder) Reset() {
	clear(d.observations)
	d.observations = d.observations[:0]
	if cap(d.observations) > observationsKeptMax {
		d.observations = nil
	}
	if cap(d.chunk) > chunkBytes {
		d.chunk = nil
	}
	d.point.forget()
	d.options, d.skipped, d.lineCount, d.reported = Options{}, Skipped{}, 0, nil
}

// Decode reads lines from r until its end. It buffers one chunk of r, or one line if that is longer. A batch without
// samples is valid. The observations are valid until the next Reset. Decode returns these errors, and errors of r wrapped:
//   - ErrBadLines, with the number of the first bad line as line, how many there are as bad, and up to ReportedMax LineFaults
//     as errors. The observations are those of the other lines
//   - TooLarge, too_many_samples or batch_too_large
func (d *Decoder) Decode(r io.Reader, options Options) ([]metric.Observation, Skipped, error) {
	d.options = options
	if d.chunk == nil {
		d.chunk = make([]byte, chunkBytes)
	}
	held := 0
	for {
		if held == len(d.chunk) {
			d.chunk = append(d.chunk, make([]byte, len(d.chunk))...)
		}
		// Filling the chunk bounds how often a line that it cuts is read again.
		n, err := io.ReadFull(r, d.chunk[held:])
		ended := errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF)
		if err != nil && !ended {
			return nil, Skipped{}, fmt.Errorf("read lines: %w", err)
		}
		text := d.chunk[:held+n]
		read, err := d.lines(text, ended)
		if err != nil {
			return nil, Skipped{}, err
		}
		if ended {
			return d.observations, d.skipped, d.batchFault()
		}
		held = copy(d.chunk, text[read:])
	}
}

// lines reads the lines of text and returns how many bytes it has read. It leaves a line without an end for the next
// call, unless text is the last of the body.
func (d *Decoder) lines(text []byte, last bool) (read int, err error) {
	if d.lineCount == 0 && bytes.HasPrefix(text, []byte("\ufeff")) { // as some editors begin a file
		read = len("\ufeff")
	}
	for read < len(text) {
		end, problem := d.point.read(d.cache, text, read, d.options)
		if errors.Is(problem, metric.ErrTooManySamples) || errors.Is(problem, errKeysTooLarge) {
			return read, problem
		}
		if problem != nil {
			if next := bytes.IndexByte(text[end:], '\n'); next >= 0 {
				end += next
			} else {
				end = len(text)
			}
		}
		if end == len(text) && !last {
			return read, nil
		}
		if problem != nil {
			d.reject(problem)
		} else if err := d.accept(); err != nil {
			return read, err
		}
		d.lineCount += 1 + d.point.innerLines
		read = min(end+1, len(text))
	}
	return read, nil
}

// accept adds the samples of the current line.
func (d *Decoder) accept() error {
	p := &d.point
	if len(d.observations)+len(p.values) > metric.BatchSamplesMax {
		return metric.ErrTooManySamples
	}
	for i := range p.values {
		var o metric.Observation
		var problem error
		if p.timed {
			o, problem = metric.NewObservationAt(p.values[i].series, p.at, p.values[i].value)
		} else {
			o, problem = metric.NewObservation(p.values[i].series, p.values[i].value)
		}
		if problem != nil {
			d.reject(problem)
			return nil
		}
		d.observations = append(d.observations, o)
	}
	d.skip()
	return nil
}

// reject counts a bad line and keeps the first few errors.
func (d *Decoder) reject(problem error) {
	d.skipped.Lines++
	if len(d.reported) == ReportedMax {
		return
	}
	e := fault.From(problem)
	bad := LineFault{Line: d.lineCount + 1, Reason: e.Message()}
	for _, detail := range e.Details() {
		if field, ok := detail.Value.(string); ok && detail.Name == "field" {
			bad.Field = field
		}
	}
	d.reported = append(d.reported, bad)
}

// ErrBadLines is the error of a batch with lines that cannot be read.
var ErrBadLines = fault.New(fault.Invalid, "invalid_lines", "some lines are bad")

// batchFault returns the error for a batch with bad lines.
func (d *Decoder) batchFault() error {
	if d.skipped.Lines == 0 {
		return nil
	}
	first := d.reported[0]
	return ErrBadLines.Restated(fault.Invalid, fmt.Sprintf("line %d: %s (%d of %d lines are bad)", first.Line, first.Reason, d.skipped.Lines, d.lineCount)).
		WithDetail("line", first.Line).WithDetail("bad", d.skipped.Lines).WithDetail("errors", d.reported)
}
