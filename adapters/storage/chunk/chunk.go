// Package chunk compresses the samples of one series into independently decodable chunks of about 256 bytes. Every
// timestamp and float64 round-trips bit for bit. Shard files and memtables both store samples in this format.
//
// Timestamps and values are two integer sequences (sequence.go); values are scaled to integers by a power of ten
// (numbers.go):
//
//	count                      uvarint, 1 to SamplesMax
//	first time                 duration
//	step, factor of times      durations; both only if count > 1
//	last time - first time     duration; only if that factor is not 0
//	digits                     1 byte: value = number / 10^digits; 255: the number is the value's bits
//	first number               varint
//	step, factor of numbers    varints; both only if count > 1
//	groups                     per 32 further samples, one of times, then one of numbers; omitted if the factor is 0
//	exceptions                 to the end: uvarint 2 × index, then an 8-byte value; or 2 × index + 1 to repeat that value
//
// A duration is a varint of 4 × n + e, and means n × 1000^e microseconds. testdata/chunks.golden pins the format.
//
// Histograms and deltas have a second kind of chunk, which decodes to the same samples; see records.go.
package chunk

import (
	"encoding/binary"
	"errors"
	"iter"
	"slices"
)

const (
	// SamplesMax bounds the samples of a chunk, except for one of records.
	SamplesMax = 1024
	// fullBytes is the size of groups and exceptions at which a chunk is cut. DuckDB reads 2,048 adjacent chunks to
	// return one, so chunks must be small, but each has about 24 bytes of overhead.
	fullBytes = 224
)

// ErrMalformed is returned for bytes that are not a valid chunk.
var ErrMalformed = errors.New("malformed chunk of samples")

// Head describes a chunk. It can be read without decoding the samples.
type Head struct {
	Count       int
	First, Last int64 // times of the first and the last sample
}

// Encoder encodes chunks. It reuses its buffers between calls.
type Encoder struct {
	// Records allows chunks of records.
	Records bool

	numbers                       numbers
	times, values                 sequence
	timeResiduals, valueResiduals []int64
	groups, exceptions, out       []byte
}

// Chunks encodes the samples in the given order. Each chunk is valid until the next is yielded. Times are
// metric.Timestamps.
func (e *Encoder) Chunks(times []int64, values []float64) iter.Seq2[Head, []byte] {
	return func(yield func(Head, []byte) bool) {
		if e.Records && slices.ContainsFunc(values, isPayload) {
			e.encodeRecords(Samples{times, values}, yield)
		} else {
			e.encodeSamples(Samples{times, values}, yield)
		}
	}
}

// encodeSamples yields chunks of samples, and returns false if yield does.
func (e *Encoder) encodeSamples(s Samples, yield func(Head, []byte) bool) bool {
	for from := 0; from < s.Len(); from += SamplesMax {
		to := min(from+SamplesMax, s.Len())
		if !e.encode(s.Times[from:to], s.Values[from:to], yield) {
			return false
		}
	}
	return true
}

// encode yields chunks that have the same digits, steps and factors.
func (e *Encoder) encode(times []int64, values []float64, yield func(Head, []byte) bool) bool {
	e.numbers.set(values)
	e.times, e.timeResiduals = sequenceOf(times, e.timeResiduals)
	e.values, e.valueResiduals = sequenceOf(e.numbers.all, e.valueResiduals)
	for from := 0; from < len(times); {
		to := e.fill(from, values)
		h := Head{Count: to - from, First: times[from], Last: times[to-1]}
		e.out = append(append(e.appendHead(e.out[:0], h, e.numbers.all[from]), e.groups...), e.exceptions...)
		if !yield(h, e.out) {
			return false
		}
		from = to
	}
	return true
}

// fill encodes the groups and exceptions of the chunk that starts at sample from, and returns its end. A single
// trailing group is not worth a separate chunk.
func (e *Encoder) fill(from int, values []float64) (to int) {
	e.groups, e.exceptions = e.groups[:0], e.exceptions[:0]
	for to = from + 1; ; {
		e.exceptions = e.numbers.appendExceptions(e.exceptions, values, from, to)
		next := min(to+groupSize, len(values))
		if next == to || len(e.groups)+len(e.exceptions) >= fullBytes && next < len(values) {
			return to
		}
		if e.times.factor != 0 {
			e.groups = appendGroup(e.groups, e.timeResiduals[to-1:next-1])
		}
		if e.values.factor != 0 {
			e.groups = appendGroup(e.groups, e.valueResiduals[to-1:next-1])
		}
		to = next
	}
}

func (e *Encoder) appendHead(b []byte, h Head, number int64) []byte {
	b = appendDuration(binary.AppendUvarint(b, uint64(h.Count)), h.First)
	if h.Count > 1 {
		b = appendDuration(appendDuration(b, e.times.step), e.times.factor)
		if e.times.factor != 0 {
			b = appendDuration(b, h.Last-h.First)
		}
	}
	b = binary.AppendVarint(append(b, e.numbers.digits), number)
	if h.Count > 1 {
		b = binary.AppendVarint(binary.AppendVarint(b, e.values.step), e.values.factor)
	}
	return b
}

// AppendTo appends a chunk to a list of chunks in memory.
func AppendTo(list, data []byte) []byte {
	return append(binary.LittleEndian.AppendUint16(list, uint16(len(data))), data...)
}

// Cut returns the first chunk of such a list, and what follows it.
func Cut(list []byte) (data, rest []byte) {
	end := 2 + int(binary.LittleEndian.Uint16(list))
	return list[2:end], list[end:]
}

// HeadOf returns the head of a chunk.
func HeadOf(data []byte) (Head, error) {
	r := newReader(data)
	if isRecords(data) {
		h := r.recordsHead()
		return h, r.err()
	}
	h, _ := r.head()
	return h, r.err()
}

func (r *reader) head() (h Head, times sequence) {
	count := r.Uvarint()
	if count == 0 || count > SamplesMax {
		r.fail()
		return Head{}, sequence{}
	}
	h = Head{Count: int(count), First: r.duration()}
	if h.Count > 1 {
		times = sequence{step: r.duration(), factor: r.duration()}
	}
	h.Last = h.First + int64(h.Count-1)*times.step
	if times.factor != 0 {
		h.Last = h.First + r.duration()
	}
	return h, times
}

// Samples are times and their values.
type Samples struct {
	Times  []int64
	Values []float64
}

// Len returns the number of samples.
func (s *Samples) Len() int { return len(s.Times) }

// Add adds a sample.
func (s *Samples) Add(at int64, value float64) {
	s.Times, s.Values = append(s.Times, at), append(s.Values, value)
}

// Append adds samples.
func (s *Samples) Append(more Samples) {
	s.Times, s.Values = append(s.Times, more.Times...), append(s.Values, more.Values...)
}

// Reset removes all samples and keeps their memory.
func (s *Samples) Reset() { *s = s.Slice(0, 0) }

// Slice returns samples lo to hi, exclusive, in the memory of s.
func (s *Samples) Slice(lo, hi int) Samples { return Samples{s.Times[lo:hi], s.Values[lo:hi]} }

// Between returns those of ascending samples that lie between two times, both included.
func (s *Samples) Between(from, to int64) Samples {
	lo, hi := 0, s.Len()
	if hi > 0 && s.Times[0] < from {
		lo, _ = slices.BinarySearch(s.Times, from)
	}
	if hi > 0 && s.Times[hi-1] > to {
		hi, _ = slices.BinarySearch(s.Times, to+1)
	}
	return s.Slice(lo, max(lo, hi))
}
