// Package samplejson decodes samples from JSON: one object, an array of objects, or one object per line (NDJSON). It is
// several times faster than encoding/json, and stricter; DESIGN.md lists the differences.
//
// A Decoder returns the samples of a request body as observations: call Decode for JSON or DecodeLines for NDJSON, use
// the observations, then Reset. scanner.go does the scanning, and sample.go decodes the members of a sample.
package samplejson

import (
	"bytes"
	"errors"
	"fmt"
	"io"

	"github.com/raftmetrics/raftmetrics/adapters/format/seriescache"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/merge"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/workload"
)

const (
	// ReportedMax bounds how many bad samples of a batch an error describes.
	ReportedMax = 10
	// observationsKeptMax bounds the memory that Reset keeps, in samples.
	observationsKeptMax = 20_000
	// chunkBytes is how much of a stream of lines is read at once.
	chunkBytes = 64 << 10
	// scratchKeptBytesMax bounds the scratch memory that Reset keeps.
	scratchKeptBytesMax = 64 << 10
)

// SampleFault describes what is wrong with one sample of a batch.
type SampleFault struct {
	Index  int    `json:"index"` // position in the batch, from 0
	Field  string `json:"field,omitempty"`
	Reason string `json:"reason"`
}

// Decoder turns JSON into observations. It can be reused after Reset. It is not safe for concurrent use.
type Decoder struct {
	cache        *seriescache.Cache
	resolver     *seriescache.Resolver
	scan         scanner
	observations []metric.Observation
	identities   []merge.Identity
	cacheKey     []byte // scratch: the cache key of the current sample
	unescaped    []byte // scratch: a string with its escapes replaced
	chunk        []byte // scratch: the part of a stream of lines that is being read
	badCount     int
	reported     []SampleFault
}

// NewDecoder returns a decoder. Decoders share the cache and the index, which may be nil. With an index, the series of
// observations may be lazy, and are then valid only until the next Reset.
func NewDecoder(cache *seriescache.Cache, index *seriescache.Index) *Decoder {
	return &Decoder{cache: cache, resolver: index.NewResolver(indexFormat, seriesParser{})}
}

// Reset drops what was decoded, so that the decoder keeps no series in memory. It keeps some buffers.
func (d *Decoder) Reset() {
	clear(d.observations)
	d.observations = d.observations[:0]
	d.identities = nil
	d.resolver.Reset()
	if cap(d.observations) > observationsKeptMax {
		d.observations = nil
	}
	if cap(d.cacheKey) > scratchKeptBytesMax {
		d.cacheKey = nil
	}
	if cap(d.unescaped) > scratchKeptBytesMax {
		d.unescaped = nil
	}
	if cap(d.chunk) > chunkBytes {
		d.chunk = nil
	}
	d.scan, d.badCount, d.reported = scanner{}, 0, nil
}

// Identities returns one for each of the decoded observations, or nil if none has an ID.
func (d *Decoder) Identities() []merge.Identity { return d.identities }

// Decode reads one sample or an array of samples; many is true for an array. The observations are valid until the next
// Reset. Decode does not keep body. It returns these errors:
//   - Invalid, invalid_json: with line and column
//   - Invalid, invalid_argument: a single sample is wrong; the message names the field
//   - Invalid, invalid_batch: with up to ReportedMax SampleFaults as errors
//   - TooLarge, too_many_samples
func (d *Decoder) Decode(body []byte) (observations []metric.Observation, many bool, err error) {
	d.scan = scanner{data: bytes.TrimPrefix(body, []byte("\ufeff"))}
	d.scan.skipSpace()
	switch d.scan.peek() {
	case '{':
		err = d.single()
	case '[':
		many, err = true, d.array()
	default:
		return nil, false, d.scan.syntax(
			"expected a sample such as {\"metric_name\":\"cpu_usage\",\"value\":75.5} or an array of samples",
		)
	}
	if err != nil {
		return nil, many, err
	}
	if !d.scan.atEnd() {
		return nil, many, d.scan.syntax(
			"there is text after the end; send several samples as an array, or one per line as application/x-ndjson",
		)
	}
	if many {
		err = d.batchFault()
	}
	return d.observations, many, err
}

// DecodeLines reads one sample per line from r until its end, and skips empty lines. It buffers one chunk of r, or one
// line if that is longer. Observations and errors are those of Decode for an array, except that a line that is not
// JSON counts as one bad sample. Errors of r are returned wrapped.
func (d *Decoder) DecodeLines(r io.Reader) ([]metric.Observation, error) {
	if d.chunk == nil {
		d.chunk = make([]byte, chunkBytes)
	}
	line, held := 0, 0
	for {
		if held == len(d.chunk) {
			d.chunk = append(d.chunk, make([]byte, len(d.chunk))...)
		}
		n, err := r.Read(d.chunk[held:])
		ended := errors.Is(err, io.EOF)
		if err != nil && !ended {
			return nil, fmt.Errorf("read lines: %w", err)
		}
		text := d.chunk[:held+n]
		whole := bytes.LastIndexByte(text[held:], '\n') + 1
		if whole > 0 {
			whole += held
		}
		if ended {
			whole = len(text)
		}
		if line, err = d.decodeLines(text[:whole], line); err != nil {
			return nil, err
		}
		if ended {
			return d.observations, d.batchFault()
		}
		held = copy(d.chunk, text[whole:])
	}
}

// decodeLines decodes the samples of complete lines, which follow the first `line` lines of the body.
func (d *Decoder) decodeLines(text []byte, line int) (int, error) {
	for ; len(text) > 0; line++ {
		var one []byte
		if end := bytes.IndexByte(text, '\n'); end >= 0 {
			one, text = text[:end], text[end+1:]
		} else {
			one, text = text, nil
		}
		if line == 0 {
			one = bytes.TrimPrefix(one, []byte("\ufeff")) // byte order mark
		}
		d.scan = scanner{data: one, line: line}
		if d.scan.atEnd() {
			continue
		}
		if err := d.beginSample(); err != nil {
			return line, err
		}
		var problem, err error
		if d.scan.peek() == '{' {
			problem, err = d.sample()
		} else {
			err = d.scan.syntax("expected one sample, an object, on each line")
		}
		if err == nil && !d.scan.atEnd() {
			err = d.scan.syntax("there is text after the sample on its line")
		}
		switch {
		case err != nil:
			d.reject(err)
		case problem != nil:
			d.reject(problem)
		}
	}
	return line, nil
}

// single decodes a sample that is not in an array.
func (d *Decoder) single() error {
	problem, err := d.sample()
	if err != nil {
		return err
	}
	return problem
}

func (d *Decoder) array() error {
	s := &d.scan
	s.pos++
	s.skipSpace()
	if s.peek() == ']' {
		s.pos++
		return nil
	}
	for {
		s.skipSpace()
		if err := d.element(); err != nil {
			return err
		}
		s.skipSpace()
		switch s.peek() {
		case ',':
			s.pos++
		case ']':
			s.pos++
			return nil
		default:
			return s.syntax("expected ',' or ']' after a sample")
		}
	}
}

func (d *Decoder) element() error {
	if err := d.beginSample(); err != nil {
		return err
	}
	if d.scan.peek() != '{' {
		if err := d.scan.skipValue(0); err != nil {
			return err
		}
		d.reject(fault.New(fault.Invalid, "invalid_argument", "is not an object; expected a sample"))
		return nil
	}
	problem, err := d.sample()
	if err != nil {
		return err
	}
	if problem != nil {
		d.reject(problem)
	}
	return nil
}

// beginSample precedes each sample of a batch. It returns an error if the batch is full.
func (d *Decoder) beginSample() error {
	decoded := len(d.observations) + d.badCount
	workload.YieldInWrite(decoded)
	if decoded < metric.BatchSamplesMax {
		return nil
	}
	return metric.ErrTooManySamples
}

// reject counts a bad sample and keeps the first few errors.
func (d *Decoder) reject(problem error) {
	index := len(d.observations) + d.badCount
	d.badCount++
	if len(d.reported) == ReportedMax {
		return
	}
	e := fault.From(problem)
	bad := SampleFault{Index: index, Reason: e.Message()}
	for _, detail := range e.Details() {
		if field, ok := detail.Value.(string); ok && detail.Name == "field" {
			bad.Field = field
		}
	}
	d.reported = append(d.reported, bad)
}

// batchFault returns the error for a batch that is empty or has bad samples.
func (d *Decoder) batchFault() error {
	total := len(d.observations) + d.badCount
	switch {
	case total == 0:
		return fault.Newf(fault.Invalid, "empty_batch", "the batch holds no samples; send 1 to %d",
			metric.BatchSamplesMax)
	case d.badCount == 0:
		return nil
	}
	return fault.Newf(fault.Invalid, "invalid_batch",
		"%d of %d samples are bad, the first at index %d: %s; nothing was stored",
		d.badCount, total, d.reported[0].Index, d.reported[0].Reason).
		WithDetail("bad", d.badCount).WithDetail("errors", d.reported)
}
