package fault_test

import (
	"errors"
	"testing"

	"github.com/raftmetrics/raftmetrics/domain/fault"
)

func TestMostRelevant(t *testing.T) {
	busy, missing := fault.New(fault.Exhausted, "busy", "busy"), fault.New(fault.NotFound, "missing", "missing")
	gone := fault.New(fault.Canceled, "canceled", "canceled")
	f := func(want error, errs ...error) {
		t.Helper()
		if got := fault.MostRelevant(errs); !errors.Is(got, want) {
			t.Errorf("Decisive(%v)=%v, want %v", errs, got, want)
		}
	}
	f(nil)
	f(nil, nil, nil)
	f(errLimit, nil, errLimit, missing)
	f(missing, busy, nil, missing, errLimit)
	f(busy, gone, busy)
	f(gone, nil, gone)
}
