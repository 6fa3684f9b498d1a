package system

import (
	"context"
	"runtime/debug"
	"runtime/metrics"
	"syscall"
	"time"

	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

const (
	// idleInterval is how long the process must be idle before its free memory goes back to the system.
	idleInterval = 5 * time.Second
	// idleShare is the share of a processor below which it is idle.
	idleShare = 0.05
	// releasePause is the least time between two returns of memory, and releaseBytesMin the least that one is worth: it collects
	// all garbage first.
	releasePause    = 5 * time.Minute
	releaseBytesMin = 16 << 20
)

// Releaser gives memory that is free back to the system when the process has become idle. Go itself keeps about as much as the
// last load needed, and looks for garbage only when there is more to do. DuckDB's allocator keeps what the last flush or merge
// needed; its own background threads would return it before the next one, which cost a tenth more processor time under load.
type Releaser struct {
	timer    outbound.Timer
	clock    outbound.Clock
	busy     time.Duration // processor time that was used until the last round
	seen     time.Duration // when that was
	released time.Duration // when memory was given back last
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
		if r.isDue(r.clock.Monotonic(), processorTime(), unusedBytes()) {
			debug.FreeOSMemory()
			ReleaseForeignBytes()
		}
	}
}

// isDue reports whether to give memory back now, after busy of processor time, when unused bytes could go.
func (r *Releaser) isDue(now, busy time.Duration, unused uint64) bool {
	idle := float64(busy-r.busy) < idleShare*float64(now-r.seen)
	r.busy, r.seen = busy, now
	if !idle || unused < releaseBytesMin || now-r.released < releasePause {
		return false
	}
	r.released = now
	return true
}

// processorTime returns what the process has used.
func processorTime() time.Duration {
	var use syscall.Rusage
	if syscall.Getrusage(syscall.RUSAGE_SELF, &use) != nil {
		return 0
	}
	return time.Duration(use.Utime.Nano() + use.Stime.Nano())
}

// unusedBytes returns the memory of Go's heap that is free or garbage.
func unusedBytes() uint64 {
	samples := []metrics.Sample{
		{Name: "/memory/classes/heap/free:bytes"}, {Name: "/memory/classes/heap/objects:bytes"}, {Name: "/gc/heap/live:bytes"},
	}
	metrics.Read(samples)
	free, objects, live := samples[0].Value.Uint64(), samples[1].Value.Uint64(), samples[2].Value.Uint64()
	return free + objects - min(objects, live)
}
