package fault_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/raftmetrics/raftmetrics/domain/fault"
)

func TestIsTransient(t *testing.T) {
	f := func(err error, want bool) {
		t.Helper()
		if got := fault.IsTransient(err); got != want {
			t.Errorf("IsTransient(%v) = %v, want %v", err, got, want)
		}
	}
	transient := []fault.Kind{fault.Exhausted, fault.Unavailable, fault.Timeout, fault.Canceled}
	for kind := fault.Internal; kind <= fault.Canceled; kind++ {
		f(fmt.Errorf("write: %w", fault.Newf(kind, "code", "kind %d", kind)), slices.Contains(transient, kind))
	}
	f(nil, false)
	f(errors.New("foreign"), false)
	f(fault.Wrap(context.Canceled, fault.Conflict, "query_ended", "ended by an operator"), false)
}
