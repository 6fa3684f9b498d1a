// Package sqlrows encodes and decodes typed SQL results: the formats statement.Rows and statement.Schema. They pass
// only between processes of the same binary, so they may change with every version.
//
//	result = frame(statement.Description as JSON) frame(row)...
//	row    = frame(value)...
//	frame  = length:uint32 bytes, or 0xffffffff alone for NULL
//
// All numbers are little-endian.
package sqlrows

import (
	"encoding/binary"
	"encoding/json"
	"math"

	"github.com/raftmetrics/raftmetrics/domain/query/statement"
)

const (
	lengthBytes = 4
	nullLength  = math.MaxUint32
)

// Width returns the size in bytes of all values of a type, or 0 if it varies.
func Width(t statement.Type) int {
	switch t {
	case statement.Boolean:
		return 1
	case statement.Int16:
		return 2
	case statement.Int32, statement.Float32, statement.Date:
		return 4
	case statement.Int64, statement.Float64, statement.Time, statement.LocalTimestamp, statement.Timestamp:
		return 8
	case statement.Interval:
		return 16
	default:
		return 0
	}
}

// Value is a value of a row, or nil for NULL. Decimal, Text, UUID and JSONText are strings.
type Value []byte

// Int returns an integer, a Boolean as 0 or 1, a Date in days since 1970, a Time in microseconds since midnight, or a
// timestamp in microseconds since 1970. An infinite date or timestamp is the largest number of its width, or the
// negative of that.
func (v Value) Int() int64 {
	switch len(v) {
	case 1:
		return int64(v[0])
	case 2:
		return int64(int16(binary.LittleEndian.Uint16(v)))
	case 4:
		return int64(int32(binary.LittleEndian.Uint32(v)))
	}
	return int64(binary.LittleEndian.Uint64(v))
}

// Float returns a Float32 or a Float64.
func (v Value) Float() float64 {
	if len(v) == 4 {
		return float64(math.Float32frombits(binary.LittleEndian.Uint32(v)))
	}
	return math.Float64frombits(binary.LittleEndian.Uint64(v))
}

// Interval returns the parts of an Interval.
func (v Value) Interval() (months, days int32, micros int64) {
	return int32(v[:4].Int()), int32(v[4:8].Int()), v[8:].Int()
}

// AppendDescription appends the beginning of a result.
func AppendDescription(to []byte, d statement.Description) []byte {
	encoded, _ := json.Marshal(d) // strings and integers cannot fail
	return appendFrame(to, encoded)
}

// AppendRow appends a row.
func AppendRow(to []byte, row []Value) []byte {
	length := 0
	for _, value := range row {
		length += lengthBytes + len(value)
	}
	to = binary.LittleEndian.AppendUint32(to, uint32(length))
	for _, value := range row {
		to = appendFrame(to, value)
	}
	return to
}

func appendFrame(to, content []byte) []byte {
	if content == nil {
		return binary.LittleEndian.AppendUint32(to, nullLength)
	}
	return append(binary.LittleEndian.AppendUint32(to, uint32(len(content))), content...)
}
