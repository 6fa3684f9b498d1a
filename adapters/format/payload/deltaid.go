package payload

import (
	"encoding/binary"
	"math"

	"github.com/cespare/xxhash/v2"

	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// NanosBits is the number of bits that the nanoseconds within a millisecond take.
const NanosBits = 20

// DeltaID returns the ID of a delta that covers the time from start to end, in nanoseconds; a start of 0 is unknown.
// stream is a hash of all else that distinguishes it within its series and millisecond.
//
// A single hash of all that would take six bytes for each delta. The parts are combined with XOR instead, so that chunks
// can remove those that follow from the samples, and store a constant. Distinct deltas collide just as rarely. IDs are
// stored, so a change would make retries count twice, and a change of DeltaHash would also alter decoded chunks.
func DeltaID(stream uint64, number float64, start, end uint64) metric.DeltaID {
	const milli = 1_000_000
	length := int64(end/milli - start/milli)
	if start < milli { // stored like an instant, but distinct from one
		stream = ^stream
		length = 0
	}
	return metric.NewDeltaID(stream ^ uint64(DeltaHash(number, length)) ^ (start%milli)<<NanosBits ^ end%milli)
}

// DeltaHash returns the part of a DeltaID that follows from the arguments of AppendDelta.
func DeltaHash(number float64, length int64) metric.DeltaID {
	var both [16]byte
	binary.LittleEndian.PutUint64(both[:], math.Float64bits(number))
	binary.LittleEndian.PutUint64(both[8:], uint64(length))
	return metric.NewDeltaID(xxhash.Sum64(both[:]))
}
