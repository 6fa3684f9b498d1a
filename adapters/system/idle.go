package system

import (
	"context"
	"runtime/metrics"
	"syscall"
	"time"

	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

const (
	// idleInterval is how long the process must be idle before its free memory is returned to the operating system.
	idleInterval = 5 * time.Second
	// idleCPU is the fraction of one CPU below which the process is idle.
	idleCPU = 0.05
	// releasePause is the minimum time between two releases, and releaseBytesMin the minimum amount worth releasing,
	// since a release forces a garbage collection.
	releasePause    = 5 * time.Minute
	releaseBytesMin = 16 << 20
)

// Releaser returns free memory to the operating system when the process has become idle. Go keeps about as much as the
// last load needed, and collects garbage only when it allocates again. DuckDB's allocator keeps what the last flush or
// compaction needed; its own background threads would release that before the next one, which cost a tenth more CPU
// time under load.
type Releaser struct {
	timer    outbound.Timer
	clock    outbound.Clock
	busy     time.Duration // CPU time used up to the last check
	seen     time.Duration // time of the last check
	released time.Duration // time of the last release
}

// NewReleaser returns a Releaser that works while Run runs.
func NewReleaser(clock outbound.Clock, timer outbound.Timer) *Releaser {
	return &Releaser{timer: timer, clock: clock, released: -releasePause}
}

// Run works until ctx ends.
func (r *Releaser) Run(ctx context.Context) error {
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-r.timer.After(idleInterval):
		}
		if r.isDue(r.clock.Monotonic(), cpuTime(), unusedBytes()) {
			ReleaseFreeBytes()
		}
	}
}

// isDue reports whether to release memory now, given the CPU time used so far and the unused bytes.
func (r *Releaser) isDue(now, busy time.Duration, unused uint64) bool {
	idle := float64(busy-r.busy) < idleCPU*float64(now-r.seen)
	r.busy, r.seen = busy, now
	if !idle || unused < releaseBytesMin || now-r.released < releasePause {
		return false
	}
	r.released = now
	return true
}

// cpuTime returns the CPU time that the process has used.
func cpuTime() time.Duration {
	var use syscall.Rusage
	if syscall.Getrusage(syscall.RUSAGE_SELF, &use) != nil {
		return 0
	}
	return time.Duration(use.Utime.Nano() + use.Stime.Nano())
}

// unusedBytes returns the memory of Go's heap that is free or garbage.
func unusedBytes() uint64 {
	samples := []metrics.Sample{
		{Name: "/memory/classes/heap/free:bytes"},
		{Name: "/memory/classes/heap/objects:bytes"},
		{Name: "/gc/heap/live:bytes"},
	}
	metrics.Read(samples)
	free, objects, live := samples[0].Value.Uint64(), samples[1].Value.Uint64(), samples[2].Value.Uint64()
	return free + objects - min(objects, live)
}
