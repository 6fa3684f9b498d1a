package rpc

import (
	"errors"
	"testing"

	"github.com/raftmetrics/raftmetrics/adapters/rpc/frame"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

func TestRejectionForABadBlockIsConclusive(t *testing.T) {
	f := func(response error, ambiguous bool) {
		t.Helper()
		if err := new(Client).proposalError(true, response); errors.Is(err, outbound.ErrAmbiguous) != ambiguous {
			t.Errorf("proposalError=%v, want ambiguous=%v", err, ambiguous)
		}
	}
	f(fault.New(fault.Corrupt, "shard_corrupt", "a bad block"), false)
	f(frame.ErrInvalid, true)
}
