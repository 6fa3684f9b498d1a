package command_test

import (
	"bytes"
	"testing"

	"github.com/raftmetrics/raftmetrics/application/command"
	"github.com/raftmetrics/raftmetrics/domain/outbox"
	rules "github.com/raftmetrics/raftmetrics/domain/write"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

func TestMoveCursorKeepsItsFormat(t *testing.T) {
	want := outbox.Change{To: outbox.Cursor{Destination: 1, Done: 2, Claimed: 3, RequestSamples: 4, DoneAt: 5}}
	h, body, err := command.DecodeHeader(command.EncodeMoveCursor(want))
	if err != nil || h.Kind != 14 || !bytes.Equal(body, []byte{0, 0, 0, 0, 0, 1, 2, 3, 4, 10}) {
		t.Fatalf("DecodeHeader=%v, %v, %v", h, body, err)
	}
	if got, err := command.DecodeMoveCursor(body); err != nil || got != want {
		t.Errorf("DecodeMoveCursor=%v, %v, want %v", got, err, want)
	}
	if _, err := command.DecodeMoveCursor(body[1:]); err == nil {
		t.Error("a truncated body was decoded")
	}
}

func TestOutgoingWriteKeepsItsRule(t *testing.T) {
	want := rules.KeepValues.Outgoing()
	var f command.Frame
	f.EncodeWrite(command.Identity{}, outbound.Columns{
		Rule: want, Keys: []string{"m"}, Series: []uint32{0}, Timestamps: []int64{1}, Values: []float64{1},
	})
	h, body, _ := command.DecodeHeader(f.Seal(command.Header{Session: 1, Sequence: 1, Lowest: 1}))
	_, opens := command.DecodeOpening(h, body)
	if _, got, err := new(command.Decoder).Write(h, body); err != nil || got.Rule != want || opens || body[0] != 0xFE {
		t.Errorf("Rule=%v, %v, opens=%v in %v, want %v", got.Rule, err, opens, body, want)
	}
}
