// Package system implements the outbound ports for the machine's clock, timers and random numbers. It also reads the
// memory limit, paces the garbage collector, and releases the memory that an idle process does not need.
package system

import (
	"crypto/rand"
	"encoding/binary"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/beat"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

var (
	_ outbound.Clock   = (*Clock)(nil)
	_ outbound.Timer   = (*Clock)(nil)
	_ outbound.Entropy = Entropy{}
)

// Clock is the machine's clock, with timers.
type Clock struct {
	start time.Time
}

// NewClock returns a clock whose monotonic time starts now.
func NewClock() *Clock { return &Clock{start: time.Now()} }

// Now implements outbound.Clock.
func (c *Clock) Now() time.Time { return wall() }

// Monotonic implements outbound.Clock.
func (c *Clock) Monotonic() time.Duration { return time.Since(c.start) }

// After implements outbound.Timer.
func (c *Clock) After(d time.Duration) <-chan time.Time { return time.After(d) }

// Beat returns a timer for periodic loops that coalesces their wake-ups (package beat). Waits of whole seconds end at
// the nearest second, and those of half seconds at the beat of the nearest half second, so they may be early or late.
func (*Clock) Beat() outbound.Timer { return beatTimer{} }

type beatTimer struct{}

// After implements outbound.Timer.
func (beatTimer) After(d time.Duration) <-chan time.Time {
	for _, grid := range [...]time.Duration{time.Second, time.Second / 2} {
		if now := time.Now(); d > 0 && d%grid == 0 {
			return time.After(now.Round(grid).Add(d).Round(beat.Interval).Sub(now))
		}
	}
	return time.After(d)
}

// Entropy reads the operating system's secure random numbers.
type Entropy struct{}

// Uint64 implements outbound.Entropy.
func (Entropy) Uint64() uint64 {
	var b [8]byte
	_, _ = rand.Read(b[:]) // never fails; it ends the process instead
	return binary.LittleEndian.Uint64(b[:])
}
