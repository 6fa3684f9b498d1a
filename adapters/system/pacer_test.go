package system

import (
	"context"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"sync"
	"testing"
	"time"
)

func TestHeadroomFollowsTheLoad(t *testing.T) {
	f := func(liveMiB, allocatedMiB uint64, in time.Duration, want int) {
		t.Helper()
		if got := growthOf(liveMiB<<20, allocatedMiB<<20, in); got != want {
			t.Errorf("%d MiB live, %d allocated in %v: %d %%, want %d", liveMiB, allocatedMiB, in, got, want)
		}
	}
	f(32, 10, 2*time.Minute, 30)
	f(32, 8, time.Second, 50)
	f(32, 500, time.Second, 80)
	f(32, 8, 0, 80)
	f(4096, 500, time.Second, 30)
	f(0, 0, 0, 30)
}

func TestEachCollectionIsPaced(t *testing.T) {
	const unpaced = 9999
	defer debug.SetGCPercent(debug.SetGCPercent(unpaced))
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	var pacing sync.WaitGroup
	defer pacing.Wait()
	defer cancel()
	pacing.Go(func() { PaceCollector(ctx, NewClock()) })
	percent := []metrics.Sample{{Name: "/gc/gogc:percent"}}
	for round := range 3 {
		debug.SetGCPercent(unpaced)
		for metrics.Read(percent); percent[0].Value.Uint64() == unpaced; metrics.Read(percent) {
			runtime.GC()
			if ctx.Err() != nil {
				t.Fatalf("round %d: no collection has set the headroom", round)
			}
		}
	}
}
