package metric

import "math"

// A delta series has the tag TemporalityTag with the value TemporalityDelta. Each of its samples is what happened since
// the previous one, rather than a total. It is stored like any other series; PromQL adds its samples up while reading.
const (
	TemporalityTag   = "__temporality__"
	TemporalityDelta = "delta"
)

// IsDelta reports whether these are the tags of a delta series.
func (t Tags) IsDelta() bool {
	value, _ := t.Get(TemporalityTag)
	return value == TemporalityDelta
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

// Value returns the value as which id is stored.
func (id DeltaID) Value() float64 { return math.Float64frombits(deltaIDTag | uint64(id)) }

// PendingValue is Value for a write whose delta the shard adds to those of its millisecond instead of replacing them.
func (id DeltaID) PendingValue() float64 { return (id | deltaIDPending).Value() }

// DeltaIDOf returns the ID in a Value or PendingValue, or false for any other value.
func DeltaIDOf(value float64) (DeltaID, bool) {
	bits := math.Float64bits(value)
	return DeltaID(bits & deltaIDMask), bits&^(deltaIDPending|deltaIDMask) == deltaIDTag
}

// IsPendingDelta reports whether value is a PendingValue.
func IsPendingDelta(value float64) bool {
	return math.Float64bits(value)&^deltaIDMask == deltaIDTag|deltaIDPending
}
