package scraping

import (
	"bytes"
	"context"
	"errors"
	"sync"
	"time"

	"github.com/prometheus/prometheus/storage"

	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/target"
)

const (
	// lateAfter is how late a scrape may begin and still have the time at which it was due.
	lateAfter = 250 * time.Millisecond
	// commitsMax bounds the scrapes of a target that wait to be stored.
	commitsMax = 8
)

// loop scrapes one target at its times.
type loop struct {
	*found
	s       *Scraper
	fetcher *fetcher
	cache   *cache
	report  *report
	body    *bytes.Buffer // during a scrape

	done    time.Time     // the newest slot that needs no scrape any more
	waiting chan struct{} // has an item for each scrape that is being stored
	ended   chan struct{} // closed after the last scrape

	mu struct {
		sync.Mutex
		status target.Status
	}
}

// run scrapes until ctx ends. What it has scraped is stored until store ends, also if another node owns the target by then.
func (l *loop) run(ctx, store context.Context) {
	defer close(l.ended)
	timer := time.NewTimer(0)
	defer timer.Stop()
	for ctx.Err() == nil {
		now := l.s.now()
		if slot := slotAt(l.hash, l.interval, now); !slot.Equal(l.done) {
			l.scrape(ctx, store)
			continue
		}
		timer.Reset(max(l.done.Add(l.interval).Sub(now), time.Millisecond))
		select {
		case <-ctx.Done():
		case <-timer.C:
		}
	}
}

// scrape scrapes the target once and has the result stored.
func (l *loop) scrape(ctx, store context.Context) {
	if !l.enter(ctx) {
		return
	}
	began, now := time.Now(), l.s.now()
	due := slotAt(l.hash, l.interval, now)
	together := l.s.rounds.join(due)
	defer together.leave()
	l.body = l.s.takeBody()
	contentType, share, err := l.ask(ctx)
	defer func() { // a target keeps no memory between its scrapes
		l.s.returnBody(l.body)
		l.body = nil
		if share != nil {
			share.Close()
		}
	}()
	if ctx.Err() != nil { // another loop scrapes it now
		<-l.waiting
		return
	}
	l.done = due
	at, appender := l.stamp(store, due, now)
	to, c, size, err := l.read(appender, at, contentType, err)
	took := time.Since(began)
	l.note(now, took, c, err)
	all, health := scraped{by: l, samples: to}, to
	if !l.s.c.Alone() {
		health = appender(err == nil)
		all.health = health
	}
	if refused := l.report.append(to, health, l.values(took, c, size, err == nil), at); refused != nil {
		l.s.c.Logger.Warn("reports of a scrape are refused", "target", l.url, "err", refused)
	}
	if together.add(all) {
		l.s.running.Go(func() { l.s.store(store, together.gather(store, l.interval/2)) })
	}
}

// stamp returns the time of a scrape that began now, in milliseconds, and what returns appenders for it. While the cluster cannot
// store slots, a scrape always has the time at which it was due, so that another one replaces it.
func (l *loop) stamp(store context.Context, due, now time.Time) (at int64, appender func(succeeded bool) storage.AppenderV2) {
	if !l.s.c.Slots() {
		return due.UnixMilli(), func(bool) storage.AppenderV2 { return l.s.c.Appender(store, target.Slot{}) }
	}
	if now.Sub(due) < lateAfter {
		now = due
	}
	exact := func(t time.Time) metric.Timestamp { return metric.Timestamp(t.Truncate(time.Millisecond).UnixMicro()) }
	return now.UnixMilli(), func(succeeded bool) storage.AppenderV2 {
		return l.s.c.Appender(store, target.Slot{From: exact(due), At: exact(now), Until: exact(due.Add(l.interval)), Succeeded: succeeded})
	}
}

// ask returns what the target answers, in l.body.
func (l *loop) ask(ctx context.Context) (contentType string, share Share, err error) {
	if l.failure != nil {
		return "", nil, l.failure
	}
	ctx, cancel := context.WithTimeout(ctx, l.timeout)
	defer cancel()
	return l.fetcher.fetch(ctx, l.body)
}

// enter waits until few enough scrapes of the target are being stored.
func (l *loop) enter(ctx context.Context) bool {
	select {
	case l.waiting <- struct{}{}:
		return true
	case <-ctx.Done():
		return false
	}
}

// read appends the answer. If it failed, all series of the last one have ended instead.
func (l *loop) read(appender func(succeeded bool) storage.AppenderV2, at int64, contentType string, failed error) (to storage.AppenderV2, c counts, size int, err error) {
	size = l.body.Len()
	to = appender(true)
	a := &answer{found: l.found, cache: l.cache, to: to, at: at}
	l.cache.begin()
	if err = failed; err == nil && size > 0 {
		err = a.read(l.body.Bytes(), contentType)
	}
	if err != nil {
		a.undo()
		_ = to.Rollback()
		to = appender(false)
		l.cache.begin()
	}
	if failed != nil {
		size = 0
		if errors.Is(failed, errBodySize) {
			size = -1
		}
	}
	if a.refused > 0 && err == nil {
		l.s.c.Logger.Warn("samples of a target cannot be stored", "target", l.url, "samples", a.refused, "err", a.refusal)
	}
	markEnded(to, l.cache.ended(err == nil && size > 0), at)
	return to, a.counts, size, err
}

// markEnded appends stale markers for series that a scrape at a time lacks. Another target may have them now, even with the same
// time: so they stand a millisecond earlier, where they replace and hide none of its samples.
func markEnded(to storage.AppenderV2, gone []*known, at int64) {
	for _, k := range gone {
		_, _ = to.Append(k.ref, k.labels, 0, at-1, staleValue, nil, nil, storage.AOptions{RejectOutOfOrder: true})
	}
}

// end marks the series of a target that is not there any more as ended, unless another target has them since. It waits for that.
func (l *loop) end(ctx context.Context) {
	at := l.done.Add(l.interval)
	select {
	case <-ctx.Done():
		return
	case <-time.After(at.Add(l.interval + l.interval/10).Sub(l.s.now())):
	}
	to := l.s.c.Appender(ctx, target.Slot{})
	l.cache.begin()
	gone := l.cache.ended(false)
	for i := range l.report.series {
		if l.report.series[i].ref != 0 {
			gone = append(gone, &l.report.series[i])
		}
	}
	markEnded(to, gone, at.UnixMilli())
	if err := to.Commit(); err != nil && ctx.Err() == nil {
		l.s.c.Logger.Warn("the end of a target's series could not be stored", "target", l.url, "err", err)
	}
}

// note keeps what people see of the last scrape.
func (l *loop) note(began time.Time, took time.Duration, c counts, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	s := &l.mu.status
	health, why := target.Up, ""
	if err != nil {
		health, why = target.Down, err.Error()
	}
	if s.Health != health {
		s.Since = began
	}
	s.Health, s.Error, s.LastScrape, s.Took, s.Samples = health, why, began, took, c.kept
}

// status returns what people see of the target.
func (l *loop) status() target.Status {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.mu.status
}
