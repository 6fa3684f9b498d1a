package outbound_test

import (
	"context"
	"errors"
	"fmt"
	"testing"

	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

func TestEndsOfContextsAreNoDefects(t *testing.T) {
	f := func(err error, kind fault.Kind, code string) {
		t.Helper()
		if e := outbound.FaultOf(fmt.Errorf("read: %w", err)); e.Kind() != kind || e.Code() != code ||
			!errors.Is(e, err) {
			t.Errorf("From(%v) has kind %d and code %s, want %d and %s", err, e.Kind(), e.Code(), kind, code)
		}
	}
	f(context.DeadlineExceeded, fault.Timeout, "timeout")
	f(context.Canceled, fault.Canceled, "canceled")
	f(fault.New(fault.Unprocessable, "limit", "too much").WithCause(context.Canceled), fault.Unprocessable, "limit")
}

func TestAtEnd(t *testing.T) {
	late, gone := fault.New(fault.Unavailable, "no_leader", "no leader"), errors.New("the reader left")
	expired, cancel := context.WithTimeout(t.Context(), 0)
	defer cancel()
	if err := outbound.WaitError(expired, late); !errors.Is(err, late) {
		t.Errorf("after the deadline the error is %v, want %v", err, late)
	}
	canceled, leave := context.WithCancelCause(t.Context())
	leave(gone)
	if err := outbound.WaitError(canceled, late); !errors.Is(err, gone) {
		t.Errorf("after a cancellation the error is %v, want %v", err, gone)
	}
}
