package workerpb_test

import (
	"context"
	"errors"
	"testing"

	"github.com/raftmetrics/raftmetrics/adapters/rpc/workerpb"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// TestExpiredDeadlineIsRestored checks that callers can distinguish their own expired deadline from a timeout on the
// node.
func TestExpiredDeadlineIsRestored(t *testing.T) {
	if got := workerpb.NewFault(context.DeadlineExceeded).Restore(); got.Kind() != fault.Timeout ||
		!errors.Is(got, context.DeadlineExceeded) {
		t.Errorf("restored %v, want a timeout whose cause is the deadline", got)
	}
	if got := workerpb.NewFault(fault.New(fault.Timeout, "stale", "too old")).
		Restore(); errors.Is(got, context.DeadlineExceeded) {
		t.Errorf("restored %v: a stale replica is no expired deadline", got)
	}
}
