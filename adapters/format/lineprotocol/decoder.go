// Package lineprotocol parses samples in Influx line protocol: measurement,tag=value field=v,field=v time.
//
// Decoders share a Cache. Decode reads a request body and returns observations; Reset prepares the Decoder for the next
// request. A point parses one line, and a group holds the series of all lines with the same measurement and tags.
// DESIGN.md describes the grammar and why this is fast.
package lineprotocol

import (
	"bytes"
	"errors"
	"fmt"
	"io"

	"github.com/raftmetrics/raftmetrics/adapters/format/seriescache"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/workload"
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

// LineFault describes what is wrong with one line of a batch.
type LineFault struct {
	Line   int    `json:"line"` // 1-based
	Field  string `json:"field,omitempty"`
	Reason string `json:"reason"`
}

// Options control how a batch is parsed.
type Options struct {
	Precision Precision
	// Assumed means that the client gave no precision, so a timestamp that is clearly in another unit is read in that
	// unit.
	Assumed bool
	// RejectStrings makes a string field an error for its line. Otherwise the field is skipped and counted.
	RejectStrings bool
}

// Skipped reports what was not decoded.
type Skipped struct {
	Lines  int // bad lines
	Fields int // string fields
	// Collisions counts the samples that another one of their series would replace, although their nanoseconds differ.
	// See Decoder.KeepCollisions.
	Collisions int
	Names      []string // distinct metric names of the first string fields
}

// Decoder turns lines into observations. It can be reused after Reset. It is not safe for concurrent use.
type Decoder struct {
	cache        *Cache
	options      Options
	observations []metric.Observation
	skipped      Skipped
	chunk        []byte // scratch: the part of a body that is being read
	lineCount    int    // lines before the current one
	reported     []LineFault
	point        point
	fractions    fractions
}

// NewDecoder returns a decoder. Decoders share the cache and the index, which may be nil. With an index, the series of
// observations may be lazy, and are then valid only until the next Reset.
func NewDecoder(cache *Cache, index *seriescache.Index) *Decoder {
	return &Decoder{cache: cache, point: point{resolver: index.NewResolver(indexFormat, seriesParser{})}}
}

// Reset discards what was decoded. It keeps some buffers and groups.
func (d *Decoder) Reset() {
	clear(d.observations)
	d.observations = d.observations[:0]
	if cap(d.observations) > observationsKeptMax {
		d.observations = nil
		d.fractions = fractions{}
	}
	d.fractions.nanos = d.fractions.nanos[:0]
	if cap(d.chunk) > chunkBytes {
		d.chunk = nil
	}
	d.point.release()
	d.options, d.skipped, d.lineCount, d.reported = Options{}, Skipped{}, 0, nil
}

// Decode reads lines from r until EOF. It buffers one chunk of r, or one line if that is longer. A batch without
// samples is valid. The observations are valid until the next Reset. Besides wrapped errors of r, Decode returns:
//   - ErrBadLines, with the details line (the first bad line), bad (their count) and errors (up to ReportedMax
//     LineFaults). The observations of the other lines are returned with it.
//   - TooLarge, with the code too_many_samples or batch_too_large.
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
		// Filling the whole chunk bounds how often a line that crosses its end is parsed again.
		n, err := io.ReadFull(r, d.chunk[held:])
		ended := errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF)
		if err != nil && !ended {
			return nil, Skipped{}, fmt.Errorf("read lines: %w", err)
		}
		text := d.chunk[:held+n]
		read, err := d.parseLines(text, ended)
		if err != nil {
			return nil, Skipped{}, err
		}
		if ended {
			d.countCollisions()
			return d.observations, d.skipped, d.batchFault()
		}
		held = copy(d.chunk, text[read:])
	}
}

// Nanos returns the nanoseconds that were cut off the timestamp of the last line.
func (d *Decoder) Nanos() uint16 {
	if !d.point.timed {
		return 0
	}
	return d.point.nanos
}

// parseLines parses the lines in text and returns the number of bytes consumed. It leaves an unterminated line for the
// next call, unless text is the end of the body.
func (d *Decoder) parseLines(text []byte, last bool) (read int, err error) {
	if d.lineCount == 0 && bytes.HasPrefix(text, []byte("\ufeff")) { // byte order mark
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
		workload.YieldInWrite(len(d.observations))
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
	if p.nanos != 0 && p.timed {
		d.fractions.set(len(d.observations)-len(p.values), len(d.observations), p.nanos)
	}
	d.countSkipped()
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

// ErrBadLines is returned for a batch with lines that cannot be parsed.
var ErrBadLines = fault.New(fault.Invalid, "invalid_lines", "some lines are bad")

// batchFault returns the error for a batch with bad lines.
func (d *Decoder) batchFault() error {
	if d.skipped.Lines == 0 {
		return nil
	}
	first := d.reported[0]
	return ErrBadLines.WithKindAndMessage(fault.Invalid,
		fmt.Sprintf("line %d: %s (%d of %d lines are bad)", first.Line, first.Reason, d.skipped.Lines, d.lineCount)).
		WithDetail("line", first.Line).WithDetail("bad", d.skipped.Lines).WithDetail("errors", d.reported)
}
