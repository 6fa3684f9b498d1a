package chunk

import (
	"encoding/binary"
	"math"
	"slices"
	"sync"

	"github.com/raftmetrics/raftmetrics/adapters/format/payload"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
)

// records encodes and decodes chunks of records. A record is what one data point is stored as, in consecutive
// microseconds: a number, its interval or start timestamp; or a histogram; and then the ID of a delta. An event's ID
// precedes its number, in the same microsecond. Any other sample is a record by itself. Each part goes to a column,
// where it is compressed like the values of a series:
//
//	0                          1 byte, with which no chunk of samples begins
//	count of samples           uvarint, 1 to recordSamplesMax
//	first time                 duration
//	last time - first time     duration
//	columns                    to the end; see columns.go
//
// testdata/records.golden pins the format.
type records struct {
	columns
	// An interval usually begins where the previous one ended, also in the nanoseconds that IDs contain.
	milli, idEnd int64

	spans             []span
	data, nested, out []byte
	decoded           Samples
}

var recordCodecs = sync.Pool{New: func() any { return new(records) }}

const (
	// recordSamplesMax bounds the samples of a chunk of records. A record has at most SamplesMax.
	recordSamplesMax = 8 * SamplesMax
	milliMicros      = 1000
)

// The columns of a record, besides those of a histogram's fields.
const (
	keyParts   key = iota // hasNumber and so on
	keyMilli              // the time, in milliseconds
	keyMicro              // the rest of it
	keyNumber             // a finite value
	keyMark               // the bits of any other value
	keyGap                // from the previous record to the beginning of the interval
	keyStart              // the start timestamp
	keyIDEnd              // the bits of an ID that depend on the end of its interval
	keyIDRest             // its other bits, without what the records predict
	keyFields             // a bit for each field of the histogram
	keyBounds             // the number of its custom bounds
	keyEventID            // the first value of an event ID; each further one has the next key
)

// The parts of a record.
const (
	hasNumber = 1 << iota
	hasMark
	hasInterval
	hasStart
	hasHistogram
	hasID
	hasEventID // times the number of its values; since format level 6
)

// eventIDValuesMax exceeds the values of any event ID.
const eventIDValuesMax = 32

func isPayload(value float64) bool {
	part, _ := metric.IsPayload(value)
	return part || metric.IsEventIDPart(value)
}

func isRecords(data []byte) bool { return len(data) > 0 && data[0] == 0 }

// encodeRecords yields each stretch of s as records or as samples, whichever is smaller.
func (e *Encoder) encodeRecords(s Samples, yield func(Head, []byte) bool) {
	c, _ := recordCodecs.Get().(*records)
	defer recordCodecs.Put(c)
	for more := true; more && s.Len() > 0; {
		h, data := c.encode(s)
		some := s.Slice(0, h.Count)
		s = s.Slice(h.Count, s.Len())
		size := 0
		e.encodeSamples(some, func(_ Head, plain []byte) bool {
			size += len(plain)
			return size <= len(data)
		})
		if len(data) < min(size, math.MaxUint16) && c.isExact(data, some) {
			more = yield(h, data)
		} else {
			more = e.encodeSamples(some, yield)
		}
	}
}

// isExact reports whether data decodes to s. It does not if a histogram has unknown fields, for example.
func (c *records) isExact(data []byte, s Samples) bool {
	c.decoded.Reset()
	return c.decode(&c.decoded, data, rawdata.Windows{}) == nil && slices.Equal(c.decoded.Times, s.Times) &&
		slices.EqualFunc(c.decoded.Values, s.Values, func(a, b float64) bool { return bitsOf(a) == bitsOf(b) })
}

// encode returns the first chunk of s. It ends with a full group once it has SamplesMax samples.
func (c *records) encode(s Samples) (Head, []byte) {
	c.reset()
	c.begin(s.Times[0])
	n := 0
	for count := 0; n < min(s.Len(), recordSamplesMax-SamplesMax) && (n < SamplesMax || count%groupSize != 1); count++ {
		n += c.putRecord(s.Slice(n, s.Len()))
	}
	h := Head{Count: n, First: s.Times[0], Last: s.Times[n-1]}
	c.out = binary.AppendUvarint(append(c.out[:0], 0), uint64(n))
	c.out = c.appendTo(appendDuration(appendDuration(c.out, h.First), h.Last-h.First))
	return h, c.out
}

func (c *records) begin(first int64) {
	c.milli = first / milliMicros
	c.idEnd = 0
}

func (r *reader) recordsHead() Head {
	r.Byte()
	count := r.Uvarint()
	if count == 0 || count > recordSamplesMax {
		r.fail()
		return Head{}
	}
	first := r.duration()
	return Head{Count: int(count), First: first, Last: first + r.duration()}
}

// putRecord adds the first record of s to the columns, and returns the number of its samples.
func (c *records) putRecord(s Samples) (n int) {
	var parts, interval int64
	var number float64
	idValues := c.putEventID(s)
	s = s.Slice(idValues, s.Len())
	milli := s.Times[0] / milliMicros
	if metric.IsFinite(s.Values[0]) {
		number = s.Values[0]
		c.put(keyNumber, bitsOf(number))
		parts = hasNumber
		n = 1
		end := c.readPayload(s, 1)
		if length, ok := payload.DecodeInterval(c.data); ok {
			interval = length
			c.put(keyGap, milli-length-c.milli)
			parts |= hasInterval
			n = end
		} else if start, ok := payload.DecodeStart(c.data, number); ok {
			c.put(keyStart, start)
			parts |= hasStart
			n = end
		}
	} else if n = c.readPayload(s, 0); len(c.data) > 0 && c.data[0] == payload.TypeHistogram {
		c.putHistogram(c.data[1:])
		parts = hasHistogram
	} else {
		c.put(keyMark, bitsOf(s.Values[0]))
		parts = hasMark
		n = 1
	}
	if id, ok := metric.DeltaIDOf(valueAt(s, n)); ok {
		rest := int64(id ^ payload.DeltaHash(number, interval))
		c.put(keyIDRest, rest>>payload.NanosBits^c.idEnd)
		c.idEnd = rest % (1 << payload.NanosBits)
		c.put(keyIDEnd, c.idEnd)
		parts |= hasID
		n++
	}
	c.put(keyParts, parts+hasEventID*int64(idValues))
	c.put(keyMilli, milli)
	c.put(keyMicro, s.Times[0]%milliMicros)
	c.milli = milli
	return idValues + n
}

// putEventID adds the values of an event ID with which s begins, and returns their number. It leaves one sample at least.
func (c *records) putEventID(s Samples) (n int) {
	for n < min(eventIDValuesMax, s.Len()-1) && metric.IsEventIDPart(s.Values[n]) && s.Times[n+1] == s.Times[0] {
		c.put(keyEventID+key(n), bitsOf(s.Values[n]))
		n++
	}
	return n
}

// valueAt returns the i-th value if it lies i microseconds after the first, and otherwise 0.
func valueAt(s Samples, i int) float64 {
	if i >= s.Len() || s.Times[i] != s.Times[0]+int64(i) {
		return 0
	}
	return s.Values[i]
}

// readPayload sets data to the payload that begins at sample from, and returns its end. Unless there is a whole one,
// data is empty.
func (c *records) readPayload(s Samples, from int) (end int) {
	c.data = c.data[:0]
	length := metric.PayloadLen(valueAt(s, from))
	if _, first := metric.IsPayload(valueAt(s, from)); !first || length > metric.PayloadBytesMax {
		return from
	}
	for end = from + 1; len(c.data) < length; end++ {
		value := valueAt(s, end)
		if part, first := metric.IsPayload(value); !part || first {
			c.data = c.data[:0]
			return from
		}
		c.data = metric.AppendPayloadPart(c.data, value, length)
	}
	return end
}

// decode appends the samples of a chunk, without the records that lie between windows.
func (c *records) decode(s *Samples, data []byte, windows rawdata.Windows) error {
	r := newReader(data)
	h := r.recordsHead()
	c.read(&r)
	c.begin(h.First)
	times := slices.Grow(s.Times, h.Count)
	values := slices.Grow(s.Values, h.Count)
	left := h.Count
	last := int64(0)
	for left > 0 && !c.exhausted {
		var at int64
		parts := c.take(keyParts)
		idValues := min(max(parts/hasEventID, 0), eventIDValuesMax)
		for i := range key(idValues) {
			values = append(values, floatOf(c.take(keyEventID+i)))
		}
		at, values = c.appendRecord(values, parts%hasEventID)
		n := len(values) - len(times)
		if left == h.Count && at != h.First {
			r.fail()
		}
		left -= n
		last = at + int64(n) - idValues - 1
		if windows.Overlap(at, last) {
			for i := range int64(n) {
				times = append(times, at+max(0, i-idValues))
			}
		}
		values = values[:len(times)]
	}
	*s = Samples{times, values}
	if c.exhausted || left != 0 || last != h.Last {
		r.fail()
	}
	return r.err()
}

// appendRecord is the inverse of putRecord. It also returns the time of the first value.
func (c *records) appendRecord(values []float64, parts int64) (at int64, _ []float64) {
	var interval int64
	var number float64
	milli := c.take(keyMilli)
	if parts&hasNumber != 0 {
		number = floatOf(c.take(keyNumber))
	}
	switch parts &^ hasID {
	case hasNumber:
		values = append(values, number)
	case hasNumber | hasInterval:
		interval = milli - c.take(keyGap) - c.milli
		values = payload.AppendDelta(values, number, interval)
	case hasNumber | hasStart:
		values = payload.AppendValue(values, number, c.take(keyStart))
	case hasHistogram:
		c.data = c.appendHistogram(append(c.data[:0], payload.TypeHistogram))
		values = metric.AppendPayload(values, c.data)
	default:
		values = append(values, floatOf(c.take(keyMark)))
	}
	if parts&hasID != 0 {
		rest := (c.take(keyIDRest) ^ c.idEnd) << payload.NanosBits
		c.idEnd = c.take(keyIDEnd)
		values = append(values, (metric.DeltaID(rest|c.idEnd) ^ payload.DeltaHash(number, interval)).StoredValue())
	}
	c.milli = milli
	return milli*milliMicros + c.take(keyMicro), values
}
