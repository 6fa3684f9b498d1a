package remotewrite

import (
	"math"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// errMalformed is returned for a body that is not a valid message of its content type.
var errMalformed = fault.New(fault.Invalid, "invalid_protobuf", "the body is not a valid message of its Content-Type")

// message iterates over the fields of a protobuf message. Decoding series by series takes little memory whatever the
// body contains; decoded as a whole, an empty message of two bytes may take hundreds.
type message struct {
	rest   []byte
	number int    // of the current field
	bits   uint64 // its value, if it is a number
	bytes  []byte // its string or message; aliases the body
	failed bool
}

// next advances to the next field. It returns false at the end or if the message is malformed.
func (m *message) next() bool {
	if len(m.rest) == 0 || m.failed {
		return false
	}
	number, kind, n := protowire.Number(m.rest[0]>>3), protowire.Type(m.rest[0]&7), 1
	if number == 0 || m.rest[0] >= 1<<7 { // nearly all tags take one byte
		number, kind, n = protowire.ConsumeTag(m.rest)
		if n < 0 {
			m.failed = true
			return false
		}
	}
	m.rest, m.number, m.bits, m.bytes = m.rest[n:], int(number), 0, nil
	switch kind {
	case protowire.VarintType:
		m.bits, n = protowire.ConsumeVarint(m.rest)
	case protowire.Fixed64Type:
		m.bits, n = protowire.ConsumeFixed64(m.rest)
	case protowire.BytesType:
		m.bytes, n = protowire.ConsumeBytes(m.rest)
	default:
		n = protowire.ConsumeFieldValue(number, kind, m.rest)
	}
	if n < 0 {
		m.failed = true
		return false
	}
	m.rest = m.rest[n:]
	return true
}

// err returns errMalformed if the message is malformed. Call it after next has returned false.
func (m *message) err() error {
	if m.failed {
		return errMalformed
	}
	return nil
}

// integer returns the current field as a signed integer.
func (m *message) integer() int64 { return int64(m.bits) }

// double returns the current field as a float.
func (m *message) double() float64 { return math.Float64frombits(m.bits) }
