package memtable

import (
	"fmt"
	"slices"
	"sync"

	"github.com/raftmetrics/raftmetrics/adapters/storage/chunk"
)

const (
	// chkPoints is the number of samples that a series collects before they are packed.
	chkPoints = 16
	// trickleMax is the most samples for each series that an append has if it packs. More come from loads, which are
	// flushed soon.
	trickleMax = 4
)

// chunker has the memory for packing and unpacking.
type chunker struct {
	encoder chunk.Encoder
	samples chunk.Samples
	points  []Point
}

var packers = sync.Pool{New: func() any { return new(chunker) }}

// SetSamples replaces the samples of s by points.
func SetSamples(s *chunk.Samples, points []Point) {
	s.Reset()
	AppendSamples(s, points)
}

// AppendSamples adds points to s.
func AppendSamples(s *chunk.Samples, points []Point) {
	n := s.Len()
	s.Times, s.Values = slices.Grow(s.Times, len(points))[:n+len(points)], slices.Grow(s.Values, len(points))[:n+len(points)]
	times, values := s.Times[n:], s.Values[n:]
	for i, p := range points {
		times[i], values[i] = p.At, p.Value
	}
}

// chks reports whether the tail is packed to make room for so many samples. Marks are not packed, so that nobody
// has to look for them there.
func (c *column) chks(expected int) bool {
	return len(c.tail)+expected > chkPoints && len(c.tail) > chkPoints/2 && c.full == nil && !c.marked
}

// pack moves the tail behind the packed samples, and returns the number of bytes that this allocates.
func (c *column) pack() (grown int64) {
	p, _ := packers.Get().(*chunker)
	defer packers.Put(p)
	var packed []byte
	if c.packed != nil {
		packed = *c.packed
	}
	grown = int64(chkPoints-cap(c.tail))*pointBytes - int64(cap(packed))
	SetSamples(&p.samples, c.tail)
	for _, data := range p.encoder.Chunks(p.samples.Times, p.samples.Values) {
		packed = chunk.AppendTo(packed, data)
	}
	c.packed, c.tail = &packed, make([]Point, 0, chkPoints)
	return grown + int64(cap(packed))
}

// unpack yields the packed samples, pack by pack, until yield returns false; then so does unpack. Of an ordered column it
// leaves out packs that have no sample in [from, to].
func (c *column) unpack(from, to int64, yield func([]Point) bool) bool {
	p, _ := packers.Get().(*chunker)
	defer packers.Put(p)
	for rest := *c.packed; len(rest) > 0; {
		var data []byte
		data, rest = chunk.Cut(rest)
		if h, _ := chunk.HeadOf(data); c.ordered && (h.Last < from || h.First > to) {
			continue
		}
		if err := p.samples.Unpack(data); err != nil {
			panic(fmt.Sprintf("memtable: series %d: %v: %x", c.series, err, data))
		}
		points := slices.Grow(p.points[:0], p.samples.Len())[:p.samples.Len()]
		for i, at := range p.samples.Times {
			points[i] = Point{At: at, Value: p.samples.Values[i]}
		}
		if p.points = points; !yield(points) {
			return false
		}
	}
	return true
}
