package backoff

import (
	"math"
	"testing"
	"time"
)

func TestDelayDoublesUpToMax(t *testing.T) {
	e := Exponential{First: time.Second, Max: time.Minute}
	for failures, want := range map[int]time.Duration{
		-1: time.Second, 0: time.Second, 1: time.Second, 2: 2 * time.Second, 6: 32 * time.Second,
		7: time.Minute, 64: time.Minute, math.MaxInt: time.Minute,
	} {
		if got := e.Delay(failures); got != want {
			t.Errorf("Delay(%d)=%v, want %v", failures, got, want)
		}
	}
}

func TestJitterTakesLessThanHalf(t *testing.T) {
	e := Exponential{First: 4, Max: 8}
	for random, want := range []time.Duration{8, 7, 6, 5, 8} {
		if got := e.Jittered(2, uint64(random)); got != want {
			t.Errorf("Jittered(2, %d)=%d, want %d", random, got, want)
		}
	}
	if got := (Exponential{First: 1, Max: 1}).Jittered(1, 7); got != 1 {
		t.Errorf("the shortest delay became %d, want 1", got)
	}
}
