package link_test

import (
	"errors"
	"testing"

	"github.com/raftmetrics/raftmetrics/adapters/rpc/link"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

func TestOnlyAnotherVersionHasAdvice(t *testing.T) {
	for reason, want := range map[link.Reason]string{link.WrongKey: "", link.WrongVersion: "stop all nodes"} {
		err, ok := errors.AsType[outbound.AdviceError](link.Reject(reason, "stop all nodes"))
		if !ok || err.Advice() != want {
			t.Errorf("%v: %v, want the advice %q", reason, err, want)
		}
	}
}
