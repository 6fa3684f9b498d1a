package system

import (
	"context"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"time"

	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

const (
	// heapGrowth is the percentage by which the heap grows between garbage collections. With Go's default of 100 the
	// heap doubles, which is too much for a node with a million series. 30 took no more CPU time than 50, because
	// faulting in new memory has a cost too.
	heapGrowth = 30
	// A small, busy heap would be collected after every second large response. So it may grow by the garbage of
	// collectEvery, up to an additional headroomBytesMax.
	collectEvery     = 2 * time.Second
	headroomBytesMax = 16 << 20
)

// PaceCollector adjusts the GC percentage after each collection, until ctx ends. It is for a process without GOGC.
func PaceCollector(ctx context.Context, clock outbound.Clock) {
	collected := make(chan struct{}, 1)
	samples := []metrics.Sample{{Name: "/gc/heap/live:bytes"}, {Name: "/gc/heap/allocs:bytes"}}
	since, before := clock.Monotonic(), uint64(0)
	for {
		runtime.AddCleanup(new(*byte), func(c chan struct{}) { c <- struct{}{} }, collected)
		select {
		case <-ctx.Done():
			return
		case <-collected:
		}
		metrics.Read(samples)
		now, live, allocated := clock.Monotonic(), samples[0].Value.Uint64(), samples[1].Value.Uint64()
		debug.SetGCPercent(growthOf(live, allocated-before, now-since))
		since, before = now, allocated
	}
}

// growthOf returns the percentage by which a heap of live bytes may grow, given the bytes allocated in a duration.
func growthOf(live, allocated uint64, in time.Duration) int {
	percent := 100 / float64(max(live, 1<<20))
	garbage := float64(allocated) * float64(collectEvery) / float64(max(in, time.Microsecond))
	return int(max(heapGrowth, min(garbage*percent, heapGrowth+headroomBytesMax*percent)))
}
