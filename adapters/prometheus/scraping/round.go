package scraping

import (
	"context"
	"sync"
	"time"
)

// gatherMax is how long scrapes wait for others of their round.
const gatherMax = 250 * time.Millisecond

// round is the scrapes that were due at one time. They are stored together, and share entries of the log and writes to the disk.
type round struct {
	of      *rounds
	slot    time.Time
	began   time.Time
	running int           // guarded by of
	read    chan struct{} // closed when none is running any more
}

// rounds knows the newest round.
type rounds struct {
	sync.Mutex
	newest *round
}

// join counts a scrape in the round of its slot, until it calls leave.
func (all *rounds) join(slot time.Time) *round {
	all.Lock()
	defer all.Unlock()
	if r := all.newest; r == nil || r.running == 0 || !r.slot.Equal(slot) {
		all.newest = &round{of: all, slot: slot, began: time.Now(), read: make(chan struct{})}
	}
	all.newest.running++
	return all.newest
}

func (r *round) leave() {
	r.of.Lock()
	defer r.of.Unlock()
	if r.running--; r.running == 0 {
		close(r.read)
	}
}

// wait waits until all scrapes of the round are read. Where some are slow, the others go on together, within most and gatherMax.
func (r *round) wait(ctx context.Context, most time.Duration) {
	step := max(min(most, gatherMax), 1)
	timer := time.NewTimer(step - time.Since(r.began)%step)
	defer timer.Stop()
	select {
	case <-r.read:
	case <-timer.C:
	case <-ctx.Done():
	}
}
