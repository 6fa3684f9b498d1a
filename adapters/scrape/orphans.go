package scrape

import (
	"context"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/target"
)

// orphanKept is how long a removed target's stale markers may still become this node's task. It covers a failover.
const orphanKept = time.Minute

// orphan is a removed target that another node scraped. If that node fails before it has marked the series stale, as
// when it shares a machine with the target, the next owner does.
type orphan struct {
	*activeTarget
	due time.Time // by when its owner has stored the markers
}

// trackOrphans records which of the targets before an update are orphans now.
func (s *Scraper) trackOrphans(before map[string]*activeTarget) {
	now := time.Now()
	for key, f := range before {
		if s.targets[key] == nil && s.loops[key] == nil {
			s.orphans[f.health] = orphan{f, now.Add(2*f.interval + f.interval/2)}
		}
	}
	for _, f := range s.targets {
		delete(s.orphans, f.health) // Its series continue.
	}
}

// adoptOrphans ends the series of the orphans that are due and that this node owns. While owners stay the same, there
// are none.
func (s *Scraper) adoptOrphans(ctx context.Context) {
	var adopted []*activeTarget
	for health, o := range s.orphans {
		switch overdue := time.Since(o.due); {
		case overdue > orphanKept:
			delete(s.orphans, health)
		case overdue >= 0 && s.owns(o.activeTarget):
			delete(s.orphans, health)
			adopted = append(adopted, o.activeTarget)
		}
	}
	if len(adopted) > 0 {
		now := s.now()
		s.goMarkStale(func() { s.endSeries(ctx, adopted, now) })
	}
}

// endSeries marks the series of removed targets stale at a time, unless they already are.
func (s *Scraper) endSeries(ctx context.Context, removed []*activeTarget, at time.Time) {
	loops := make([]*loop, len(removed))
	for i, f := range removed {
		loops[i] = newLoop(s, f)
	}
	last := s.inherit(ctx, loops, at, lookbackOf(removed))
	for _, l := range loops {
		if _, live := last[l.health]; !live {
			continue
		}
		gone := l.takeInherited()
		if len(gone) == 0 { // A failed scrape leaves only the reports.
			for i := range l.report.series {
				gone = append(gone, &l.report.series[i])
			}
		}
		to := s.c.Storage.Appender(ctx, target.Slot{})
		markStale(to, gone, at.UnixMilli())
		l.commitMarkers(ctx, to)
	}
}
