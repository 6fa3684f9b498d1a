package outbound

import (
	"context"
	"time"
)

// Clock returns the time. Tests supply their own.
type Clock interface {
	// Now returns the wall clock's time, which may jump in both directions.
	Now() time.Time
	// Monotonic returns the time since a fixed moment in the past. It never decreases.
	Monotonic() time.Duration
}

// ClusterClock is a Clock whose Now is the cluster time, once this node knows it.
type ClusterClock interface {
	Clock
	// IsSynchronized reports, at once, whether this node knows the cluster time. Until then Now is its own wall clock.
	IsSynchronized() bool
}

// Timer waits by the same clock as the Clock that it comes with.
type Timer interface {
	// After returns a channel that receives one value when d has passed.
	After(d time.Duration) <-chan time.Time
}

// Sleep waits until d has passed or ctx has ended, and reports whether ctx is still alive.
func Sleep(ctx context.Context, timer Timer, d time.Duration) bool {
	select {
	case <-ctx.Done():
	case <-timer.After(d):
	}
	return ctx.Err() == nil
}

// Entropy returns random numbers for identifiers that must be unique. A simulation supplies repeatable ones.
type Entropy interface {
	// Uint64 returns 64 unpredictable bits.
	Uint64() uint64
}

// DiskGauge measures the disk of the node's data.
type DiskGauge interface {
	// FreeBytes returns, at once, how many bytes can still be written.
	FreeBytes() (int64, error)
}
