package shardfile

import (
	"bytes"
	"encoding/hex"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

func TestStateRecord(t *testing.T) {
	full := State{
		AppliedState: outbound.AppliedState{
			Index: 1<<64 - 1, Term: 7, LogTime: 90 * time.Second, Membership: []byte{1, 2, 3},
			Machine: []byte("machine"),
		},
		Generation: 9, Retention: []byte("retention"),
	}
	const golden = "02ffffffffffffffff000000000000000700000014f46b040000000000000000" +
		"0900000003010203000000076d616368696e6500000009726574656e74696f6e" +
		"3b6c4eb27eeefb72"
	if got := hex.EncodeToString(full.encode()); got != golden {
		t.Errorf("%s, want %s: stored states could not be read", got, golden)
	}
	for _, want := range []State{{}, full, {AppliedState: outbound.AppliedState{Machine: []byte{0}}}} {
		b := want.encode()
		got, err := decodeState(b)
		if err != nil {
			t.Fatalf("decode %x: %v", b, err)
		}
		if diff := cmp.Diff(want, got, cmp.AllowUnexported(State{})); diff != "" {
			t.Errorf("round trip (-want +got):\n%s", diff)
		}
		for i := range b {
			damaged := bytes.Clone(b)
			damaged[i] ^= 0x10
			if _, err := decodeState(damaged); err == nil {
				t.Errorf("byte %d changed: no error", i)
			}
			if _, err := decodeState(b[:i]); err == nil {
				t.Errorf("cut to %d bytes: no error", i)
			}
		}
	}
}
