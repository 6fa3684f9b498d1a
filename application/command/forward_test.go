package command_test

import (
	"bytes"
	"encoding/hex"
	"math"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/raftmetrics/raftmetrics/application/command"
)

func TestEnvelopeOfACommand(t *testing.T) {
	var f command.Frame
	h, epoch := command.Header{
		Session: math.MaxUint64, Sequence: math.MaxUint64, Lowest: 1,
	}, command.Epoch{Process: 0x0102, Local: 3}
	f.EncodeWrite(command.Identity{}, columns())
	plain := bytes.Clone(f.Seal(h))
	f.Forward(epoch)
	wrapped := f.Seal(h)
	if got, want := hex.EncodeToString(wrapped), "ff020100000000000003000000"+hex.EncodeToString(plain); got != want {
		t.Fatalf("envelope %s, want %s", got, want)
	}
	if got, inner := command.Unwrap(wrapped); got != epoch || !bytes.Equal(inner, plain) {
		t.Errorf("Unwrap = %v, %x, want %v, %x", got, inner, epoch, plain)
	}
	if _, _, err := command.DecodeHeader(wrapped); err == nil {
		t.Error("a state machine would accept the envelope")
	}
	f.EncodeWrite(command.Identity{}, columns())
	if !bytes.Equal(f.Seal(h), plain) {
		t.Error("the next body of the frame is wrapped, too")
	}
}

func TestEnvelopeOfAnOutcome(t *testing.T) {
	want := command.Outcome{Verdict: command.SeriesRejected, Missing: []uint32{1}}
	plain := command.AppendOutcome(nil, want)
	want.Epoch, want.Numbers = command.Epoch{Process: 1, Local: 2}, []uint32{7, 0, math.MaxUint32, 1}
	wrapped := command.WrapOutcome(plain, want.Epoch, want.Numbers)
	got, err := command.DecodeOutcome(wrapped)
	if diff := cmp.Diff(want, got); diff != "" || err != nil {
		t.Fatalf("%v (-want +got):\n%s", err, diff)
	}
	bad := [][]byte{command.WrapOutcome(wrapped, want.Epoch, nil), command.WrapOutcome(plain, command.Epoch{}, nil)}
	for length := range wrapped {
		bad = append(bad, wrapped[:length])
	}
	for _, data := range bad {
		if _, err := command.DecodeOutcome(data); err == nil {
			t.Errorf("%x was decoded", data)
		}
	}
}
