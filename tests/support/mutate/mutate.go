// Package mutate fuzzes decoders with seeded mutations of valid inputs, and bounds what they allocate. It needs no
// instrumented build. Allocations are counted for the whole process, so its tests must not be parallel.
package mutate

import (
	"bytes"
	"encoding/binary"
	"math/rand/v2"
	"runtime/debug"
	"runtime/metrics"
	"slices"
	"testing"

	"github.com/raftmetrics/raftmetrics/tests/support/testseed"
)

// baseBytes is what a decoder may allocate for any input.
const baseBytes = 4 << 20

// Allocated returns the bytes that f allocates, including garbage.
func Allocated(f func()) int {
	samples := []metrics.Sample{{Name: "/gc/heap/allocs:bytes"}}
	metrics.Read(samples)
	before := samples[0].Value.Uint64()
	f()
	metrics.Read(samples)
	return int(samples[0].Value.Uint64() - before)
}

// Run fails if decode panics on a mutation of a valid input, or allocates more than 4 MiB plus factor times its size.
func Run(t *testing.T, factor int, decode func([]byte), valid ...[]byte) {
	t.Helper()
	random := rand.New(rand.NewPCG(testseed.Get(t), 0))
	var input []byte
	defer func() {
		if cause := recover(); cause != nil {
			t.Errorf("%.500q: %v\n%s", input, cause, debug.Stack())
		}
	}()
	for range testseed.Cases(t, 200) {
		input = slices.Clone(valid[random.IntN(len(valid))])
		for range 1 + random.IntN(3) {
			input = change(random, input)
		}
		if got, limit := Allocated(func() { decode(input) }), baseBytes+factor*len(input); got > limit {
			t.Fatalf("%d bytes allocate %d, want at most %d: %.500q", len(input), got, limit, input)
		}
	}
}

// change damages input in one place, often by a large length or count.
func change(random *rand.Rand, input []byte) []byte {
	from := random.IntN(len(input) + 1)
	upTo := func(n int) int { return min(from+n, len(input)) }
	large := uint64(1)<<(16+random.IntN(49)) - 1
	switch random.IntN(8) {
	case 0:
		return input[:from]
	case 1:
		return slices.Delete(input, from, upTo(1+random.IntN(8)))
	case 2:
		return slices.Replace(input, from, upTo(1), binary.AppendUvarint(nil, large)...)
	case 3: // keeps the lengths of enclosing messages valid
		copy(input[from:], binary.AppendUvarint(nil, large))
	case 4:
		copy(input[from:], binary.LittleEndian.AppendUint32(nil, uint32(large)))
	case 5:
		return slices.Insert(input, from, bytes.Repeat(input[from:upTo(1+random.IntN(16))], 1<<random.IntN(12))...)
	default:
		copy(input[from:], []byte{byte(random.IntN(256))})
	}
	return input
}
