package scrape

import (
	"context"
	"sync"
	"time"

	"github.com/prometheus/prometheus/storage"
)

// gatherMax is how long scrapes wait for others of their round.
const gatherMax = 250 * time.Millisecond

// round is the scrapes that were due at one time. They are stored together, with one write to each shard.
type round struct {
	of      *rounds
	slot    time.Time
	began   time.Time
	running int           // guarded by of
	scraped []scraped     // that wait to be stored; guarded by of
	read    chan struct{} // closed when none is running any more
}

// scraped is a scrape that waits to be stored.
type scraped struct {
	by      *loop
	count   int // of the target's samples
	samples storage.AppenderV2
	health  storage.AppenderV2 // nil: it is among the samples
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

// add adds a scrape before it leaves. If it is the first one that waits, its caller must gather.
func (r *round) add(s scraped) (first bool) {
	r.of.Lock()
	defer r.of.Unlock()
	r.scraped = append(r.scraped, s)
	return len(r.scraped) == 1
}

func (r *round) leave() {
	r.of.Lock()
	defer r.of.Unlock()
	if r.running--; r.running == 0 {
		close(r.read)
	}
}

// gather returns the scrapes of the round once all are read. Where some are slow, the others go on together, within most and gatherMax.
func (r *round) gather(ctx context.Context, most time.Duration) (all []scraped) {
	step := max(min(most, gatherMax), 1)
	timer := time.NewTimer(step - time.Since(r.began)%step)
	defer timer.Stop()
	select {
	case <-r.read:
	case <-timer.C:
	case <-ctx.Done():
	}
	r.of.Lock()
	defer r.of.Unlock()
	all, r.scraped = r.scraped, nil
	return all
}

// store stores scrapes, and then the health of their targets unless that is part of them. So the health shows a node that takes over
// that all is there.
func (s *Scraper) store(ctx context.Context, all []scraped) {
	appenders := make([]storage.AppenderV2, len(all))
	for i := range all {
		appenders[i] = all[i].samples
		defer all[i].by.leave()
	}
	var whole []scraped
	for i, err := range s.c.Storage.CommitAll(appenders) {
		stored := (err == nil || ctx.Err() == nil) && all[i].by.noteStored(all[i].count, err)
		switch {
		case all[i].health == nil:
		case !stored:
			_ = all[i].health.Rollback()
		default:
			appenders[len(whole)], whole = all[i].health, append(whole, all[i])
		}
	}
	for i, err := range s.c.Storage.CommitAll(appenders[:len(whole)]) {
		if err != nil && ctx.Err() == nil {
			whole[i].by.noteStored(1, err)
		}
	}
}
