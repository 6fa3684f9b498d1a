package scrape

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/ownership"
)

// offer publishes which targets this node can scrape, and which it only knows.
func (s *Scraper) offer() {
	if s.c.Ownership == nil {
		return
	}
	hashes := make([]uint64, 0, len(s.found))
	var failing []uint64
	for _, f := range s.found {
		if f.job.usable {
			hashes = append(hashes, f.hash)
		} else {
			failing = append(failing, f.hash)
		}
	}
	s.c.Ownership.Offer(ownership.Target, hashes)
	s.c.Ownership.Offer(ownership.FailingTarget, failing)
}

func (s *Scraper) owns(f *found) bool {
	return s.c.Ownership == nil || s.c.Ownership.Owns(ownership.Task{Kind: ownership.Target, ID: f.hash})
}

// share begins to scrape what this node owns from now on, and ends what it owns no more.
func (s *Scraper) share(ctx, store context.Context) {
	if !s.c.Clock.IsSynchronized() {
		return
	}
	changed := false
	former := map[string]*loop{} // of targets that this node scrapes further, in another way
	for key, o := range s.loops {
		f := s.found[key]
		if f != nil && f.job == o.job && (f.failure == nil) == (o.failure == nil) && s.owns(f) {
			continue
		}
		o.stop()
		delete(s.loops, key)
		changed = true
		switch {
		case f == nil:
			s.running.Go(func() { <-o.ended; o.end(ctx) })
		case s.owns(f):
			former[key] = o.loop
		}
	}
	for _, l := range former {
		<-l.ended
	}
	var fresh []*found
	for key, f := range s.found {
		if s.loops[key] == nil && s.owns(f) {
			fresh = append(fresh, f)
		}
	}
	if len(fresh) > 0 {
		s.begin(ctx, store, fresh, former)
		changed = true
	}
	if changed {
		s.list()
	}
}

// begin begins to scrape targets. Those that were scraped lately are due at once, unless they have all samples of the current slot; so
// are all if that cannot be found out. A scrape too many does no harm.
func (s *Scraper) begin(ctx, store context.Context, fresh []*found, former map[string]*loop) {
	lookback := lookbackOf(fresh)
	asking, cancel := context.WithTimeout(ctx, recentMax)
	recent, err := s.c.History.LastScrapes(asking, s.now(), lookback)
	cancel()
	now := s.now()
	var heirs []*loop
	sharing := map[string]int{} // The series of targets with equal labels are indistinguishable.
	for _, f := range s.found {
		sharing[f.health]++
	}
	for _, f := range fresh {
		l := newLoop(s, f)
		last, scraped := recent[f.health]
		switch before := former[f.key]; {
		case before != nil && before.job == f.job:
			l.cache, l.report, l.done = before.cache, before.report, before.done
		case before != nil:
			l.cache, l.done = before.cache.follow(), before.done
		case err == nil && !scraped: // new targets wait for their time, so that they are spread
			l.done = slotAt(f.hash, f.interval, now)
		case scraped && !s.c.Cluster.IsAlone(): // a node that is alone stores the health together with the rest
			l.done = slotAt(f.hash, f.interval, last)
		}
		if former[f.key] == nil && sharing[f.health] == 1 && (scraped || err != nil) {
			heirs = append(heirs, l)
		}
		run, stop := context.WithCancel(ctx)
		s.loops[f.key] = &owned{l, stop}
		s.running.Go(func() { l.run(run, store) })
	}
	if len(heirs) > 0 { // A scrape that begins now may have a timestamp up to lateAfter ago.
		s.running.Go(func() { s.inherit(ctx, heirs, now.Add(-lateAfter-time.Millisecond), lookback) })
	}
}

// list notes the loops for Targets.
func (s *Scraper) list() {
	loops := make([]*loop, 0, len(s.loops))
	for _, o := range s.loops {
		loops = append(loops, o.loop)
	}
	slices.SortFunc(loops, func(a, b *loop) int {
		return cmp.Or(cmp.Compare(a.job.config.JobName, b.job.config.JobName), cmp.Compare(a.url, b.url), cmp.Compare(a.key, b.key))
	})
	s.mu.Lock()
	defer s.mu.Unlock()
	s.mu.loops = loops
}
