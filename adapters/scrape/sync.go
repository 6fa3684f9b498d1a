package scrape

import (
	"cmp"
	"context"
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/ownership"
)

// offer publishes which targets this node can scrape, and which it only knows.
func (s *Scraper) offer() {
	hashes := make([]uint64, 0, len(s.targets))
	var failing []uint64
	for _, f := range s.targets {
		if f.job.usable {
			hashes = append(hashes, f.hash)
		} else {
			failing = append(failing, f.hash)
		}
	}
	s.c.Ownership.Offer(ownership.Target, hashes)
	s.c.Ownership.Offer(ownership.FailingTarget, failing)
}

func (s *Scraper) owns(f *activeTarget) bool {
	return s.c.Ownership.Owns(ownership.Task{Kind: ownership.Target, ID: f.hash})
}

// sync starts loops for the targets that this node now owns, and stops those for the targets that it no longer owns.
func (s *Scraper) sync(ctx, store context.Context) {
	if !s.c.Clock.IsSynchronized() {
		return
	}
	defer s.resolveEndings(ctx)
	former := s.stopLoops()
	now := s.now()
	var fresh []*activeTarget
	for key, f := range s.targets {
		if s.loops[key] == nil && s.owns(f) {
			fresh = append(fresh, f)
		}
	}
	if len(fresh) > 0 {
		s.startLoops(ctx, store, fresh, former)
	}
	for key, l := range former {
		if s.loops[key] == nil {
			s.endings.add(l.activeTarget, stopped, now, l.stored())
		}
	}
	if len(fresh)+len(former) > 0 {
		s.publishLoops()
	}
}

// stopLoops stops the loops whose targets have changed, moved or gone, and returns them by key.
func (s *Scraper) stopLoops() map[string]*loop {
	former := map[string]*loop{}
	for key, o := range s.loops {
		if f := s.targets[key]; f == nil || !f.hasSettingsOf(o.activeTarget) || !s.owns(f) {
			o.stop()
			delete(s.loops, key)
			former[key] = o.loop
		}
	}
	for _, l := range former {
		<-l.ended
	}
	return former
}

// startLoops starts scraping targets. Those that were scraped recently are due at once, unless the current slot is
// completely stored; if that is unknown, all are due. An extra scrape is harmless.
func (s *Scraper) startLoops(ctx, store context.Context, fresh []*activeTarget, former map[string]*loop) {
	lookback := lookbackOf(fresh)
	queryCtx, cancel := context.WithTimeout(ctx, lastScrapesTimeout)
	var recent map[string]Scrape
	err := s.contain("last scrapes", func() (err error) {
		recent, err = s.c.History.LastScrapes(queryCtx, s.now(), lookback)
		return err
	})
	cancel()
	now := s.now()
	for _, f := range fresh {
		l := newLoop(s, f)
		last, scraped := recent[f.health]
		switch before := former[f.key]; {
		case before != nil:
			l.former = before.stored()
			l.done = before.done
		case err == nil && !scraped: // new targets wait for their slot, which spreads the load
			l.done = now
		case scraped && !last.Failed && !s.c.Cluster.IsAlone(): // a single node commits up with the other samples
			l.done = last.At
		}
		// The series of targets with equal labels are indistinguishable.
		if former[f.key] == nil && s.sharing[f.health] == 1 && (scraped || err != nil) {
			s.endings.add(f, takenOver, now.Add(-takeoverLead), seriesSet{})
		}
		run, stop := context.WithCancel(ctx)
		s.loops[f.key] = &runningLoop{l, stop}
		s.running.Go(func() { l.run(run, store) })
	}
}

// publishLoops records the loops for Targets.
func (s *Scraper) publishLoops() {
	loops := make([]*loop, 0, len(s.loops))
	for _, o := range s.loops {
		loops = append(loops, o.loop)
	}
	slices.SortFunc(loops, func(a, b *loop) int {
		return cmp.Or(cmp.Compare(a.job.config.JobName, b.job.config.JobName), cmp.Compare(a.url, b.url),
			cmp.Compare(a.key, b.key))
	})
	s.mu.Lock()
	defer s.mu.Unlock()
	s.mu.loops = loops
}
