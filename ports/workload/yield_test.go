package workload_test

import (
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
