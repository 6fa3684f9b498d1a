package decbuf

import (
	"encoding/binary"
	"errors"
	"math/rand/v2"
	"testing"

	"github.com/raftmetrics/raftmetrics/tests/support/testseed"
)

// TestRoundTripAndTruncation reads random fields back, and every proper prefix of them.
func TestRoundTripAndTruncation(t *testing.T) {
	seed := testseed.Get(t)
	random := rand.New(rand.NewPCG(seed, 0))
	for range 500 {
		u, v := random.Uint64()>>random.IntN(64), int64(random.Uint64())>>random.IntN(64)
		data := append(binary.AppendVarint(binary.AppendUvarint([]byte{7}, u), v), "abc"...)
		data = binary.BigEndian.AppendUint16(data, uint16(u)|1)
		data = binary.BigEndian.AppendUint32(data, uint32(u)|1)
		data = binary.BigEndian.AppendUint64(data, u|1)
		for n := range len(data) + 1 {
			r := Reader{Rest: data[:n]}
			equal := r.Byte() == 7 && r.Uvarint() == u && r.Varint() == v && string(r.Take(3)) == "abc" &&
				r.Uint16() == uint16(u)|1 && r.Uint32() == uint32(u)|1 && r.Uint64() == u|1
			if whole := n == len(data); equal != whole || errors.Is(r.Err(), ErrTruncated) == whole {
				t.Fatalf("%d bytes of %x: equal=%v, Err=%v", n, data, equal, r.Err())
			}
		}
	}
}

func TestFirstFailureSticks(t *testing.T) {
	first := errors.New("first")
	r := Reader{Rest: []byte{1, 2, 3}}
	r.Fail(first)
	if b := r.Byte(); b != 0 || !errors.Is(r.Err(), first) {
		t.Errorf("Byte=%d, Err=%v, want 0 and %v", b, r.Err(), first)
	}
	r = Reader{Rest: []byte{1}}
	if got := r.Take(-1); got != nil || r.Err() == nil {
		t.Errorf("Take(-1)=%v, Err=%v, want a failure", got, r.Err())
	}
}
