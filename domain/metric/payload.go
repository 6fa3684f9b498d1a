package metric

import (
	"encoding/binary"
	"math"
)

// A sample that is more than a number, such as a histogram, is stored as a payload: several samples of its series, one
// microsecond apart, whose values are NaNs that carry its bytes. So everything that holds for samples holds for
// payloads: replication, replacement, deletion, digests. Aggregations ignore values that are not finite, and so
// payloads.
//
// The first value carries the number of bytes, each further one up to 6 of them. Only an admin's native import can send such
// NaNs, because all other writers reduce every NaN to StaleMarker or NaN.
//
// These marks are for rawdata.Records, its writer and the chunk codec. All other code handles a rawdata.Record.
const (
	payloadFirst = 0xFFFD << 48
	payloadMore  = 0xFFFC << 48
	payloadMask  = 0xFFFF << 48
	payloadStep  = 6 // bytes in a value
)

// The first byte of a payload is its type. Package format/payload has their encodings, and further types.
const (
	PayloadHistogram = 'h'
	PayloadStart     = 's'
	PayloadInterval  = 'i'
)

// PayloadBytesMax bounds a payload, which must fit into one millisecond, the timestamp resolution of its protocols.
const PayloadBytesMax = 998 * payloadStep

// StaleMarker is the value with which Prometheus marks the end of a series. It is a NaN, so compare bits.
var StaleMarker = math.Float64frombits(0x7ff0000000000002)

// NaN is the canonical NaN, which is stored in place of all others.
var NaN = math.Float64frombits(0x7ff8000000000001)

// Canonical returns value as it is stored: every NaN but StaleMarker becomes NaN.
func Canonical(value float64) float64 {
	if value != value && !IsStale(value) {
		return NaN
	}
	return value
}

// IsStale reports whether value is StaleMarker.
func IsStale(value float64) bool { return math.Float64bits(value) == math.Float64bits(StaleMarker) }

// IsFinite reports whether value is a number that aggregations see.
func IsFinite(value float64) bool { return value-value == 0 }

// AppendPayload appends the values that carry data, which has at most PayloadBytesMax bytes.
func AppendPayload(values []float64, data []byte) []float64 {
	values = append(values, math.Float64frombits(payloadFirst|uint64(len(data))))
	for ; len(data) >= 8; data = data[payloadStep:] {
		values = append(values, math.Float64frombits(payloadMore|binary.LittleEndian.Uint64(data)&^payloadMask))
	}
	for len(data) > 0 {
		var word [8]byte
		data = data[copy(word[:payloadStep], data):]
		values = append(values, math.Float64frombits(payloadMore|binary.LittleEndian.Uint64(word[:])))
	}
	return values
}

// IsPayload reports whether value is part of a payload, and whether it is the first one.
func IsPayload(value float64) (part, first bool) {
	tag := math.Float64bits(value) & payloadMask
	return tag == payloadFirst || tag == payloadMore, tag == payloadFirst
}

// IsAnnotation reports whether o begins an exemplar or metadata. Numbers under their names do not.
func (o Observation) IsAnnotation() bool {
	if _, first := IsPayload(o.sample.Value()); !first {
		return false
	}
	name := o.Series().Name().String()
	return name == ExemplarsName || name == MetadataName
}

// PayloadLen returns the number of bytes of the payload whose first value is value.
func PayloadLen(value float64) int { return int(math.Float64bits(value) &^ payloadMask) }

// AppendPayloadPart appends to data the bytes in value, up to length in all. It may overwrite spare capacity.
func AppendPayloadPart(data []byte, value float64, length int) []byte {
	end := len(data) + max(0, min(payloadStep, length-len(data)))
	return binary.LittleEndian.AppendUint64(data, math.Float64bits(value))[:end]
}

// DeltaID identifies a data point among the deltas of its series and millisecond, so that a retry can be recognized.
//
// It is stored as one value after the delta and its payload. That value looks like the beginning of a payload that is
// too long to be complete, so readers skip it.
type DeltaID uint64

// AnyDelta stands for all IDs. It follows a sum of more deltas than can be listed.
const AnyDelta DeltaID = 0

const (
	deltaIDTag     = payloadFirst | 1<<47
	deltaIDPending = 1 << 46
	deltaIDMask    = deltaIDPending - 1
)

// NewDeltaID returns the ID of the data point with this hash.
func NewDeltaID(hash uint64) DeltaID { return DeltaID(max(1, hash&deltaIDMask)) }

// StoredValue returns the value as which id is stored.
func (id DeltaID) StoredValue() float64 { return math.Float64frombits(deltaIDTag | uint64(id)) }

// PendingValue is StoredValue for a delta that the shard adds to those of its millisecond instead of replacing them.
func (id DeltaID) PendingValue() float64 { return (id | deltaIDPending).StoredValue() }

// DeltaIDOf returns the ID in a StoredValue or PendingValue, or false for any other value.
func DeltaIDOf(value float64) (DeltaID, bool) {
	bits := math.Float64bits(value)
	return DeltaID(bits & deltaIDMask), bits&^(deltaIDPending|deltaIDMask) == deltaIDTag
}

// IsPendingDelta reports whether value is a PendingValue.
func IsPendingDelta(value float64) bool {
	return math.Float64bits(value)&^deltaIDMask == deltaIDTag|deltaIDPending
}

// An EventID is stored in the values just before its sample's number, at the same time. Each carries 6 of its bytes,
// the first as the most significant, so that consecutive IDs differ little.
const eventIDTag = 0xFFFE << 48

// IsEventIDPart reports whether value belongs to the ID of the next number.
func IsEventIDPart(value float64) bool { return math.Float64bits(value)&payloadMask == eventIDTag }

// AppendEventID appends the values that carry id: none for the zero EventID.
func AppendEventID(values []float64, id EventID) []float64 {
	for rest := id.packed; rest != ""; {
		var word [8]byte
		rest = rest[copy(word[len(word)-payloadStep:], rest):]
		values = append(values, math.Float64frombits(eventIDTag|binary.BigEndian.Uint64(word[:])))
	}
	return values
}

// AppendEvent appends a sample and its ID, if it has one, to the columns of a series.
func AppendEvent(times []int64, values []float64, at int64, id EventID, value float64) ([]int64, []float64) {
	values = append(AppendEventID(values, id), value)
	for len(times) < len(values) {
		times = append(times, at)
	}
	return times, values
}

// EventIDReader finds the IDs in the stored values of a series. The zero value is ready for use.
type EventIDReader struct{ packed []byte }

// Read takes the next value. It returns false for a part of an ID, and otherwise the value's ID, which may be zero.
func (r *EventIDReader) Read(value float64) (EventID, bool) {
	if IsEventIDPart(value) {
		var word [8]byte
		binary.BigEndian.PutUint64(word[:], math.Float64bits(value))
		r.packed = append(r.packed, word[len(word)-payloadStep:]...)
		return EventID{}, false
	}
	id := UnpackEventID(r.packed)
	r.packed = r.packed[:0]
	return id, true
}
