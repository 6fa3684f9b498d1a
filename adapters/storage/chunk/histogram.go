package chunk

import (
	"encoding/binary"
	"math/bits"

	"google.golang.org/protobuf/encoding/protowire"
)

// A histogram is the Histogram message of remote write 2.0. Each of its fields has a column, and so has each span and
// bucket. Buckets are identified by their index and hold counts, so a new bucket does not affect the others' columns.
//
// Prometheus' own chunks cannot be used: they add empty buckets and replace reset hints depending on the neighbouring
// histograms, so replicas that flush at different times would differ.

// fieldType says how a field of the message is divided into columns.
type fieldType uint8

const (
	typeUnknown fieldType = iota
	typeVarint
	typeDouble
	typeSpans   // their number, then offset and length of each
	typeDeltas  // a bucket for each index in the preceding spans, as the difference from the previous one
	typeCounts  // the same as doubles
	typeDoubles // their number, then each
)

const fields = 18

// fieldTypes is indexed by field number. Field 0 has the columns of records.go.
var fieldTypes = [fields]fieldType{
	1: typeVarint, 2: typeDouble, // count
	3: typeDouble, 4: typeVarint, 5: typeDouble, // sum, schema, zero threshold
	6: typeVarint, 7: typeDouble, // zero count
	8: typeSpans, 9: typeDeltas, 10: typeCounts, // negative
	11: typeSpans, 12: typeDeltas, 13: typeCounts, // positive
	14: typeVarint, 16: typeDoubles, 17: typeVarint, // reset hint, custom bounds, start timestamp
}

// The tags of the fields of a span.
const spanOffset, spanLength = 1 << 3, 2 << 3

// span has the bucket indexes from from to to, exclusive.
type span struct{ from, to int64 }

// addSpan adds a span whose offset is relative to the end of the previous one.
func (c *records) addSpan(offset, length int64) {
	if n := len(c.spans); n > 0 {
		offset += c.spans[n-1].to
	}
	c.spans = append(c.spans, span{offset, offset + length})
}

// putHistogram adds a message to the columns. It validates nothing, since isExact verifies the chunk.
func (c *records) putHistogram(message []byte) {
	present := int64(0)
	c.spans = c.spans[:0]
	for r := newReader(message); len(r.Rest) > 0; {
		tag := r.Uvarint()
		field := int(tag >> 3 % fields)
		present |= 1 << field
		switch fieldTypes[field] {
		case typeUnknown:
			r.fail()
		case typeVarint:
			c.put(keyOf(field, 0), int64(r.Uvarint()))
		case typeDouble:
			c.put(keyOf(field, 0), r.fixed())
		case typeSpans:
			c.spans = c.spans[:0]
			for more := true; more; more = r.skipTag(byte(tag)) {
				c.putSpan(field, r.nested())
			}
			c.put(keyOf(field, 0), int64(len(c.spans)))
		case typeDoubles:
			list := r.nested()
			count := int64(len(list.Rest) / 8)
			c.put(keyBounds, count)
			c.spans = append(c.spans[:0], span{0, count})
			c.putList(field, list)
		case typeDeltas, typeCounts:
			c.putList(field, r.nested())
		}
	}
	c.put(keyFields, present)
}

func (c *records) putSpan(field int, r reader) {
	var offset, length int64
	if r.skipTag(spanOffset) {
		offset = r.Varint()
	}
	if r.skipTag(spanLength) {
		length = int64(r.Uvarint())
	}
	c.put(keyOf(field, int64(2*len(c.spans)+1)), offset)
	c.put(keyOf(field, int64(2*len(c.spans)+2)), length)
	c.addSpan(offset, length)
}

func (c *records) putList(field int, r reader) {
	number := int64(0)
	for _, s := range c.spans {
		for i := s.from; i < s.to && len(r.Rest) > 0; i++ {
			if fieldTypes[field] == typeDeltas {
				number += r.Varint()
			} else {
				number = r.fixed()
			}
			c.put(keyOf(field, i), number)
		}
	}
}

// appendHistogram is the inverse of putHistogram.
func (c *records) appendHistogram(b []byte) []byte {
	c.spans = c.spans[:0]
	for present := uint32(c.take(keyFields)) % (1 << fields); present != 0; present &= present - 1 {
		field := bits.TrailingZeros32(present)
		switch fieldTypes[field] {
		case typeUnknown:
			c.exhausted = true
		case typeVarint:
			b = binary.AppendUvarint(appendTag(b, field, protowire.VarintType), uint64(c.take(keyOf(field, 0))))
		case typeDouble:
			b = protowire.AppendFixed64(appendTag(b, field, protowire.Fixed64Type), uint64(c.take(keyOf(field, 0))))
		case typeSpans:
			c.spans = c.spans[:0]
			for left := c.take(keyOf(field, 0)); left > 0 && !c.exhausted; left-- {
				b = c.appendSpan(b, field)
			}
		case typeDoubles:
			c.spans = append(c.spans[:0], span{0, c.take(keyBounds)})
			b = c.appendList(b, field)
		case typeDeltas, typeCounts:
			b = c.appendList(b, field)
		}
	}
	return b
}

func (c *records) appendSpan(b []byte, field int) []byte {
	offset := c.take(keyOf(field, int64(2*len(c.spans)+1)))
	length := c.take(keyOf(field, int64(2*len(c.spans)+2)))
	c.addSpan(offset, length)
	c.nested = c.nested[:0]
	if offset != 0 {
		c.nested = binary.AppendVarint(append(c.nested, spanOffset), offset)
	}
	if length != 0 {
		c.nested = binary.AppendUvarint(append(c.nested, spanLength), uint64(length))
	}
	return protowire.AppendBytes(appendTag(b, field, protowire.BytesType), c.nested)
}

func (c *records) appendList(b []byte, field int) []byte {
	list := c.nested[:0]
	previous := int64(0)
	areDeltas := fieldTypes[field] == typeDeltas
	for _, s := range c.spans {
		for i := s.from; i < s.to && !c.exhausted; i++ {
			number := c.take(keyOf(field, i))
			if areDeltas {
				list = binary.AppendUvarint(list, protowire.EncodeZigZag(number-previous))
			} else {
				list = protowire.AppendFixed64(list, uint64(number))
			}
			previous = number
		}
	}
	c.nested = list
	return protowire.AppendBytes(appendTag(b, field, protowire.BytesType), list)
}

func appendTag(b []byte, field int, t protowire.Type) []byte {
	return binary.AppendUvarint(b, protowire.EncodeTag(protowire.Number(field), t))
}
