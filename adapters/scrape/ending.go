package scrape

import (
	"cmp"
	"context"
	"maps"
	"time"

	"github.com/prometheus/prometheus/model/labels"
)

// pausePerTarget spaces the attempts to resolve endings, each of which reads the up series of all targets.
const pausePerTarget = 250 * time.Microsecond

// takeoverLead is how long before a takeover its ending lies, so that it precedes the timestamp of the first scrape.
const takeoverLead = jitterMax + time.Millisecond

// seriesSet has the labels of series by their hash.
type seriesSet map[uint64]labels.Labels

// cause is how this node knows that a loop has ended.
type cause uint8

const (
	stopped   cause = iota // it was this node's, so its series are known
	takenOver              // this node scrapes the target now, and the previous owner may have died
	removed                // the target is no longer discovered, and its owner may die with it
)

// ending is the end of a loop on some node. It is pending until each series that the loop last stored has either
// continued or got a stale marker.
type ending struct {
	*activeTarget
	cause   cause
	at      time.Time
	series  seriesSet // read from the store, unless the cause is stopped
	markAt  time.Time // the timestamp of the first scrape that lacks the ended series
	due     time.Time // of the next attempt to resolve it
	expires time.Time
	later   *ending // the newest takeover since this one, which is resolved next
}

// staleAt returns when the loop would have scraped next.
func (e *ending) staleAt() time.Time { return e.slotAt(e.at).Add(e.interval) }

// noteLastScrape moves the markers of a takeover to the scrape that catches up on its slot, if there is one. It
// stores the series that replace the ended ones.
func (e *ending) noteLastScrape(at time.Time) {
	if due := e.slotAt(e.at); e.cause == takenOver && at.Before(due) {
		e.markAt = due.Add(min((e.at.Sub(due) + takeoverLead).Truncate(jitterMax), e.interval))
	}
}

// schedule sets the time of the ending, and of the first attempt to resolve it.
func (e *ending) schedule(at time.Time) {
	e.at = at.Truncate(time.Millisecond)
	e.markAt = e.staleAt()
	e.due = e.markAt.Add(e.interval / 10)
	switch e.cause {
	case takenOver:
	case stopped: // Any other target has an interval to continue the series, as in Prometheus.
		e.due = e.due.Add(e.interval)
	case removed: // Its owner goes first.
		e.due = e.due.Add(e.interval + e.interval/2)
	}
}

// verdict is what an ending needs next.
type verdict uint8

const (
	wait verdict = iota
	forget
	markRest // mark the series stale that have no sample since the ending
)

// judge decides between a handover and stale markers. last is the newest scrape by any node of a target with the same
// labels, and discovered is whether this node knows such a target.
func (e *ending) judge(last Scrape, discovered bool) verdict {
	handedOver := !last.At.Before(e.staleAt())
	switch {
	case e.cause == removed && (discovered || last.At.IsZero()):
		return forget
	case e.cause == removed && last.At.After(e.at): // Another node still had it.
		e.schedule(last.At)
		return wait
	case discovered && !handedOver: // Only the successor's scrape shows which series have ended.
		return wait
	case handedOver && e.cause == stopped && e.job.config.TrackTimestampsStaleness:
		return forget // Exposed timestamps do not show whether a series has continued.
	}
	return markRest
}

// endings are the pending endings. They are bounded by the targets, however often owners change. Only Scraper.Run uses
// them.
type endings struct {
	pending    map[endingID]*ending
	unresolved chan []*ending // gets what the running attempt leaves; nil if none runs
	next       time.Time      // the earliest start of another attempt
}

type endingID struct {
	key   string
	cause cause
}

// add records the end of a target's loop.
func (all *endings) add(f *activeTarget, why cause, at time.Time, series seriesSet) {
	e := &ending{activeTarget: f, cause: why, series: series, expires: at.Add(f.lookback())}
	e.schedule(at)
	all.merge(e)
}

// merge combines endings of one target and cause. Of several takeovers the first and the last count: the first has the
// oldest series, but takes for continued what an owner in between has stored.
func (all *endings) merge(e *ending) {
	id := endingID{e.key, e.cause}
	if other := all.pending[id]; other != nil {
		if other.at.Before(e.at) == (e.cause == takenOver) {
			e, other = other, e
		}
		maps.Copy(e.series, other.series)
		if e.cause == takenOver {
			e.later = cmp.Or(other.later, other)
		}
	}
	all.pending[id] = e
}

// resolveEndings starts an attempt for the endings that are due, unless one is running. No scrape waits for it.
func (s *Scraper) resolveEndings(ctx context.Context) {
	now := s.now()
	if s.endings.unresolved != nil || s.endings.next.After(time.Now()) {
		return
	}
	var due []*ending
	for id, e := range s.endings.pending {
		if !now.Before(e.due) {
			delete(s.endings.pending, id)
			e.due = now.Add(e.interval / 2)
			due = append(due, e)
		}
	}
	if len(due) == 0 {
		return
	}
	unresolved, sharing := make(chan []*ending, 1), s.sharing
	s.endings.unresolved = unresolved
	s.endings.next = time.Now().Add(time.Duration(len(s.targets)) * pausePerTarget)
	s.running.Go(func() {
		err := s.contain("stale markers", func() (err error) {
			due, err = s.resolve(ctx, due, sharing)
			return err
		})
		if err != nil && ctx.Err() == nil {
			s.c.Logger.Warn("stale markers are delayed", "err", err)
		}
		unresolved <- due
	})
}

// requeue takes back what an attempt has left. The series of an expired ending are beyond the lookback.
func (all *endings) requeue(unresolved []*ending) {
	all.unresolved = nil
	for _, e := range unresolved {
		if e.due.Before(e.expires) {
			all.merge(e)
		}
	}
}
