package memtable

import (
	"fmt"
	"slices"
	"sync"

	"github.com/raftmetrics/raftmetrics/adapters/storage/chunk"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
)

const (
	// encodePoints is the number of samples that a series buffers before they are encoded as a chunk.
	encodePoints = 16
	// trickleMax is the maximum number of samples per series in an append that encodes chunks. Larger appends come from
	// bulk loads, which are flushed soon.
	trickleMax = 4
	// encodedBytesMax bounds the chunks of a column, since every read looks at each of them. It suffices for about an
	// hour of one sample a second. A busier series continues in blocks.
	encodedBytesMax = 8 << 10
)

// codec holds the buffers for encoding and decoding chunks.
type codec struct {
	encoder chunk.Encoder
	samples chunk.Samples
	points  []Point
}

var codecs = sync.Pool{New: func() any { return new(codec) }}

// SetSamples replaces the samples of s by points.
func SetSamples(s *chunk.Samples, points []Point) {
	s.Reset()
	AppendSamples(s, points)
}

// AppendSamples adds points to s.
func AppendSamples(s *chunk.Samples, points []Point) {
	n := s.Len()
	s.Times, s.Values = slices.Grow(s.Times, len(points))[:n+len(points)],
		slices.Grow(s.Values, len(points))[:n+len(points)]
	times, values := s.Times[n:], s.Values[n:]
	for i, p := range points {
		times[i], values[i] = p.At, p.Value
	}
}

// shouldEncode reports whether the tail should be encoded before the expected number of samples is appended. Marks are
// never encoded, so readers need not look for them in chunks.
func (c *column) shouldEncode(expected int) bool {
	return len(c.tail)+expected > encodePoints && len(c.tail) > encodePoints/2 && c.full == nil && !c.marked &&
		(c.encoded == nil || len(*c.encoded) < encodedBytesMax)
}

// encodeTail appends the tail to the encoded samples, and returns the number of bytes allocated.
func (c *column) encodeTail() (grown int64) {
	p, _ := codecs.Get().(*codec)
	defer codecs.Put(p)
	var encoded []byte
	if c.encoded != nil {
		encoded = *c.encoded
	}
	grown = int64(encodePoints-cap(c.tail))*pointBytes - int64(cap(encoded))
	sorted := c.tail
	if !c.ordered {
		p.points = append(p.points[:0], c.tail...) // Views share the tail.
		sorted = p.points
		sortPoints(sorted)
	}
	SetSamples(&p.samples, sorted)
	for _, data := range p.encoder.Chunks(p.samples.Times, p.samples.Values) {
		encoded = chunk.AppendTo(encoded, data)
	}
	c.encoded, c.tail = &encoded, make([]Point, 0, encodePoints)
	return grown + int64(cap(encoded))
}

// decode yields the encoded samples chunk by chunk, and returns false if yield does. It skips chunks without samples in
// span, or in slots.
func (c *column) decode(span metric.Interval, slots rawdata.SlotTimes, yield func([]Point) bool) bool {
	p, _ := codecs.Get().(*codec)
	defer codecs.Put(p)
	for rest := *c.encoded; len(rest) > 0; {
		var data []byte
		data, rest = chunk.Cut(rest)
		if h, _ := chunk.HeadOf(data); !slots.Overlap(span.Intersect(metric.Interval{From: h.First, To: h.Last})) {
			continue
		}
		if err := p.samples.Decode(data); err != nil {
			panic(fmt.Sprintf("memtable: series %d: %v: %x", c.series, err, data))
		}
		points := slices.Grow(p.points[:0], p.samples.Len())[:p.samples.Len()]
		for i, at := range p.samples.Times {
			points[i] = Point{At: at, Value: p.samples.Values[i]}
		}
		p.points = points
		if !yield(points) {
			return false
		}
	}
	return true
}
