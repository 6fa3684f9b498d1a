package system

import (
	"testing"
	"time"
)

func TestMemoryIsReleasedWhenIdle(t *testing.T) {
	r, now, busy := NewReleaser(nil, nil), time.Duration(0), time.Duration(0)
	round := func(share float64, unused uint64, want bool) {
		t.Helper()
		now, busy = now+idleInterval, busy+time.Duration(share*float64(idleInterval))
		if got := r.isDue(now, busy, unused); got != want {
			t.Errorf("after %v with %.2f of a processor and %d MiB unused: %v, want %v",
				now, share, unused>>20, got, want)
		}
	}
	round(1, 100<<20, false)
	round(0.1, 100<<20, false)
	round(0.01, 1<<20, false) // too little to justify a collection
	round(0.01, 100<<20, true)
	round(0.01, 100<<20, false) // a light load must not make it collect all the time
	now += releasePause
	round(0.01, 100<<20, true)
}

func TestUnusedBytes(t *testing.T) {
	if cpuTime() <= 0 {
		t.Error("the process has used no CPU time")
	}
	before, garbage := unusedBytes(), make([]byte, 64<<20)
	garbage[0]++
	if got := unusedBytes(); got < before+(32<<20) {
		t.Errorf("%d bytes are unused after an allocation of 64 MiB, %d before", got, before)
	}
}
