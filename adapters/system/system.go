// Package system implements the outbound ports for the machine's clock, timers and random numbers. It reads how much
// memory there is, and gives back what an idle process does not need.
package system

import (
	"crypto/rand"
	"encoding/binary"
	"time"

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

// beat is the time between two moments at which the loops of a node wake up.
const beat = 500 * time.Millisecond

// Beat returns a timer for loops that look after something now and then. Waits of whole beats end at the nearest beat, and those of
// whole seconds at the nearest second, so up to half of that early or late, and together: waking the process costs more than such a
// loop does.
func (*Clock) Beat() outbound.Timer { return beatTimer{} }

type beatTimer struct{}

// After implements outbound.Timer.
func (beatTimer) After(d time.Duration) <-chan time.Time {
	for _, grid := range [...]time.Duration{time.Second, beat} {
		if now := time.Now(); d > 0 && d%grid == 0 {
			return time.After(d + now.Round(grid).Sub(now))
		}
	}
	return time.After(d)
}

// Entropy reads the operating system's secure random numbers.
type Entropy struct{}

// Uint64 implements outbound.Entropy.
func (Entropy) Uint64() uint64 {
	var b [8]byte
	_, _ = rand.Read(b[:]) // never fails; without random numbers it ends the process
	return binary.LittleEndian.Uint64(b[:])
}
