package scrape

import (
	"context"
	"sync"
	"time"

	"github.com/prometheus/prometheus/storage"

	"github.com/raftmetrics/raftmetrics/domain/hang"
	"github.com/raftmetrics/raftmetrics/ports/progress"
)

// gatherMax bounds how long scrapes wait for the others of their round.
const gatherMax = 250 * time.Millisecond

// round groups the scrapes that have the same timestamp. They are committed together, with one write per shard.
type round struct {
	of      *rounds
	at      time.Time
	began   time.Time
	running int             // guarded by of
	pending []pendingScrape // waiting to be committed; guarded by of
	read    chan struct{}   // closed when no scrape is running any more
}

// pendingScrape is a scrape that waits to be committed.
type pendingScrape struct {
	loop    *loop
	count   int // of the target's samples
	samples storage.AppenderV2
	health  storage.AppenderV2 // for up; nil if that is among the samples
	writes  *progress.Meter    // of both appenders
}

// rounds tracks the newest round.
type rounds struct {
	sync.Mutex
	newest *round
}

// join counts a scrape in the round of its timestamp, until it calls leave.
func (all *rounds) join(at time.Time) *round {
	all.Lock()
	defer all.Unlock()
	if r := all.newest; r == nil || r.running == 0 || !r.at.Equal(at) {
		all.newest = &round{of: all, at: at, began: time.Now(), read: make(chan struct{})}
	}
	all.newest.running++
	return all.newest
}

// add adds a scrape; call it before leave. If it is the first pending one, the caller must call gather.
func (r *round) add(s pendingScrape) (first bool) {
	r.of.Lock()
	defer r.of.Unlock()
	r.pending = append(r.pending, s)
	return len(r.pending) == 1
}

func (r *round) leave() {
	r.of.Lock()
	defer r.of.Unlock()
	r.running--
	if r.running == 0 {
		close(r.read)
	}
}

// gather returns the pending scrapes once all scrapes of the round are read. If some are slow, it returns the others
// within timeout and gatherMax.
func (r *round) gather(ctx context.Context, timeout time.Duration) (all []pendingScrape) {
	step := max(min(timeout, gatherMax), 1)
	timer := time.NewTimer(step - time.Since(r.began)%step)
	defer timer.Stop()
	select {
	case <-r.read:
	case <-timer.C:
	case <-ctx.Done():
	}
	r.of.Lock()
	defer r.of.Unlock()
	all, r.pending = r.pending, nil
	return all
}

// store commits scrapes, and then their up samples unless those are included. So up tells a node that takes over that
// the whole scrape is stored.
func (s *Scraper) store(ctx context.Context, all []pendingScrape) {
	steps := progress.Watch(s.c.Watchdog, hang.Scraper, "")
	defer steps.Close()
	steps.Begin()
	appenders := make([]storage.AppenderV2, len(all))
	for i := range all {
		appenders[i] = all[i].samples
		defer all[i].loop.release()
		steps.Follow(all[i].writes) // until Close
	}
	var whole []pendingScrape
	for i, err := range s.commitAll(appenders) {
		stored := (err == nil || ctx.Err() == nil) && all[i].loop.recordCommit(all[i].count, err)
		switch {
		case all[i].health == nil:
		case !stored:
			_ = all[i].health.Rollback()
		default:
			appenders[len(whole)], whole = all[i].health, append(whole, all[i])
		}
	}
	for i, err := range s.commitAll(appenders[:len(whole)]) {
		if err != nil && ctx.Err() == nil {
			whole[i].loop.recordCommit(1, err)
		}
	}
}
