package workload_test

import (
	"context"
	"errors"
	"testing"

	"github.com/raftmetrics/raftmetrics/ports/workload"
	"github.com/raftmetrics/raftmetrics/tests/support/turns"
)

func TestYieldEndsATurnWhateverTheSteps(t *testing.T) {
	const want = 1000
	for _, step := range []int{50, 1000, workload.Turn} {
		got := turns.During(func() {
			for range want * workload.Turn / step {
				workload.Yield(step)
			}
		})
		if got < want/2 || got > 2*want {
			t.Errorf("steps of %d: another goroutine ran %d times, want about %d", step, got, want)
		}
	}
}

func TestYieldUntilEndsWithItsContext(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	if err := workload.YieldUntil(ctx, workload.Turn); err != nil {
		t.Fatal(err)
	}
	cancel()
	if err := workload.YieldUntil(ctx, workload.Turn); !errors.Is(err, context.Canceled) {
		t.Errorf("YieldUntil=%v after the end of its context", err)
	}
}

func TestOnlyLargeWritesYield(t *testing.T) {
	for samples, want := range map[int]int{1000: 0, 100_000: 48} {
		got := turns.During(func() {
			for done := range samples {
				workload.YieldInWrite(done)
			}
		})
		if got < want/2 || got > 2*want+1 {
			t.Errorf("%d samples: another goroutine ran %d times, want about %d", samples, got, want)
		}
	}
}
