package remoteread

import (
	"encoding/binary"
	"fmt"
	"io"
	"slices"

	"github.com/klauspost/compress/s2"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/prompb"
	"github.com/prometheus/prometheus/storage"
	"github.com/prometheus/prometheus/tsdb/chunkenc"
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// ContentTypeSamples is the type of a SampleWriter's response, whose Content-Encoding is snappy.
const ContentTypeSamples = "application/x-protobuf"

// Field numbers of ReadResponse, QueryResult and TimeSeries.
const (
	fieldResults    = 1
	fieldTimeseries = 1
	fieldLabels     = 1
	fieldSamples    = 2
	fieldHistograms = 4
)

// SamplesBytesMax bounds the response of a SampleWriter before compression, as protobuf does.
const SamplesBytesMax = 2 << 30

// ErrTooManySamples is returned for a response that exceeds SamplesBytesMax.
var ErrTooManySamples = fault.New(fault.Unprocessable, "too_many_samples",
	"the response exceeds 2 GiB; select fewer series or a shorter range, or accept STREAMED_XOR_CHUNKS")

// SampleWriter builds a ReadResponse. The message starts with its length, so it cannot be streamed; it is compressed
// while it grows, and its memory is charged to a budget.
type SampleWriter struct {
	external labels.Labels
	results  []block // by query
	size     int     // of all results, uncompressed
	held     int     // the same, compressed or pending
	series   []byte
	it       chunkenc.Iterator
	memory   meter
}

// NewSampleWriter returns a writer for the results of so many queries.
func NewSampleWriter(queries int, external labels.Labels, memory aggregate.MemoryBudget) *SampleWriter {
	return &SampleWriter{external: external, results: make([]block, queries), memory: newMeter(memory)}
}

// Add adds a series to the result of a query.
func (w *SampleWriter) Add(query int, s storage.Series) (err error) {
	w.series = w.series[:0]
	for _, l := range labelsOf(s.Labels(), w.external) {
		if err := w.appendField(fieldLabels, &l); err != nil {
			return err
		}
	}
	labelBytes := len(w.series)
	if err := w.appendSamples(s); err != nil || len(w.series) == labelBytes {
		return err
	}
	result := &w.results[query]
	size, held := result.size, result.held()
	result.write(appendHeader(nil, fieldTimeseries, len(w.series)))
	result.write(w.series)
	w.size, w.held = w.size+result.size-size, w.held+result.held()-held
	if w.size >= SamplesBytesMax {
		return ErrTooManySamples
	}
	return w.memory.reach(w.held + cap(w.series))
}

func (w *SampleWriter) appendSamples(s storage.Series) (err error) {
	var sample prompb.Sample
	w.it = s.Iterator(w.it)
	for kind := w.it.Next(); kind != chunkenc.ValNone && err == nil; kind = w.it.Next() {
		switch kind {
		case chunkenc.ValFloat:
			sample.Timestamp, sample.Value = w.it.At()
			err = w.appendField(fieldSamples, &sample)
		case chunkenc.ValHistogram:
			err = w.appendField(fieldHistograms, new(prompb.FromIntHistogram(w.it.AtHistogram(nil))))
		default:
			err = w.appendField(fieldHistograms, new(prompb.FromFloatHistogram(w.it.AtFloatHistogram(nil))))
		}
	}
	if err != nil {
		return err
	}
	return w.it.Err()
}

// message is a generated protobuf message.
type message interface {
	Size() int
	MarshalToSizedBuffer(b []byte) (int, error)
}

// appendField appends a field to the current series.
func (w *SampleWriter) appendField(field protowire.Number, m message) error {
	size := m.Size()
	w.series = slices.Grow(appendHeader(w.series, field, size), size)
	w.series = w.series[:len(w.series)+size]
	if _, err := m.MarshalToSizedBuffer(w.series[len(w.series)-size:]); err != nil {
		return fmt.Errorf("encode a series: %w", err)
	}
	return w.memory.reach(w.held + cap(w.series))
}

func appendHeader(b []byte, field protowire.Number, size int) []byte {
	return protowire.AppendVarint(protowire.AppendTag(b, field, protowire.BytesType), uint64(size))
}

// Send writes the compressed response.
func (w *SampleWriter) Send(to io.Writer) error {
	var whole block
	for i := range w.results {
		whole.write(appendHeader(nil, fieldResults, w.results[i].size))
		whole.join(&w.results[i])
	}
	for _, piece := range slices.Insert(whole.pieces, 0, binary.AppendUvarint(nil, uint64(whole.size))) {
		if _, err := to.Write(piece); err != nil {
			return err
		}
	}
	return nil
}

// block is a part of a snappy block. A block is its uncompressed length and a sequence of elements, which refer only to
// the bytes before them, so pieces can be compressed separately and concatenated.
type block struct {
	pieces     [][]byte // elements
	pieceBytes int
	pending    []byte // not compressed yet
	size       int    // of all, uncompressed
}

func (b *block) held() int { return b.pieceBytes + cap(b.pending) }

func (b *block) write(plain []byte) {
	b.size += len(plain)
	for part := range slices.Chunk(plain, pieceBytes) {
		b.pending = append(b.pending, part...)
		if len(b.pending) >= pieceBytes {
			b.compress()
		}
	}
}

func (b *block) compress() {
	compressed := s2.EncodeSnappy(nil, b.pending)
	_, header := binary.Uvarint(compressed)
	piece := slices.Clone(compressed[header:])
	b.pieces, b.pieceBytes, b.pending = append(b.pieces, piece), b.pieceBytes+cap(piece), b.pending[:0]
}

// join appends another block, and leaves nothing pending.
func (b *block) join(next *block) {
	b.compress()
	next.compress()
	b.pieces, b.size = append(b.pieces, next.pieces...), b.size+next.size
}
