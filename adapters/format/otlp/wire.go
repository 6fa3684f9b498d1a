package otlp

import (
	"encoding/binary"

	"google.golang.org/protobuf/encoding/protowire"
)

// The wire types of fields, as the low bits of their tags.
const (
	asVarint  = uint64(protowire.VarintType)
	asFixed64 = uint64(protowire.Fixed64Type)
	asBytes   = uint64(protowire.BytesType)
)

// fields iterates over the fields of an encoded message.
type fields struct {
	data       []byte
	start, end int    // of the current field
	tag        uint64 // its number<<3 | its wire type
	number     uint64 // its value, if it is a varint or has 64 bits
	from       int    // where its content begins, if it is length-delimited
}

// next advances to the next field. It returns false at the end, or at a defect; see isMalformed.
func (f *fields) next() bool {
	f.start = f.end
	rest := f.data[f.start:]
	if len(rest) < 2 {
		return false
	}
	if rest[0]&0x87 == byte(asBytes) && rest[0] > 7 && rest[1] < 0x80 && int(rest[1]) <= len(rest)-2 { // as most are
		f.tag = uint64(rest[0])
		f.from = f.start + 2
		f.end = f.from + int(rest[1])
		return true
	}
	if rest[0]&0x87 == byte(asFixed64) && rest[0] > 7 && len(rest) > 8 { // as times and values are
		f.tag = uint64(rest[0])
		f.number = binary.LittleEndian.Uint64(rest[1:])
		f.end = f.start + 9
		return true
	}
	number, kind, n := protowire.ConsumeTag(rest)
	if n < 0 || number > protowire.MaxValidNumber {
		return false
	}
	var size int
	switch kind {
	case protowire.VarintType:
		f.number, size = protowire.ConsumeVarint(rest[n:])
	case protowire.Fixed64Type:
		f.number, size = protowire.ConsumeFixed64(rest[n:])
	case protowire.BytesType:
		var content []byte
		content, size = protowire.ConsumeBytes(rest[n:])
		f.from = f.start + n + size - len(content)
	default:
		size = protowire.ConsumeFieldValue(number, kind, rest[n:])
	}
	if size < 0 {
		return false
	}
	f.tag = protowire.EncodeTag(number, kind)
	f.end = f.start + n + size
	return true
}

// isMalformed reports whether next has stopped before the end.
func (f *fields) isMalformed() bool { return f.end < len(f.data) }

// content returns that of a length-delimited field.
func (f *fields) content() []byte { return f.data[f.from:f.end] }

// encoded returns the current field with its tag.
func (f *fields) encoded() []byte { return f.data[f.start:f.end] }

// shortAttribute splits a KeyValue of under 128 bytes that has just a key and then a value, as nearly all do. value is
// the encoded AnyValue, of at least two bytes.
func shortAttribute(data []byte) (key, value []byte, ok bool) {
	if len(data) < 6 || len(data) >= 0x80 || data[0] != byte(1<<3|asBytes) {
		return nil, nil, false
	}
	end := 2 + int(data[1])
	if end+4 > len(data) || data[end] != byte(2<<3|asBytes) || int(data[end+1]) != len(data)-end-2 {
		return nil, nil, false
	}
	return data[2:end], data[end+2:], true
}

// isString reports whether the value of a shortAttribute is a string, which then begins at its third byte.
func isString(value []byte) bool {
	return value[0] == byte(1<<3|asBytes) && int(value[1]) == len(value)-2
}
