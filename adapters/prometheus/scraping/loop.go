package scraping

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"sync"
	"time"

	"github.com/prometheus/prometheus/storage"

	"github.com/raftmetrics/raftmetrics/domain/target"
)

const (
	// lateAfter is how late a scrape may begin and still have the time at which it was due.
	lateAfter = time.Second
	// beginMax bounds how long the first sample of a scrape may wait for a shard without a leader. Later nobody would expect it any more.
	beginMax = 10 * time.Second
	// commitsMax bounds the scrapes of a target that wait to be stored.
	commitsMax = 8
	// partingMax is how long samples of a target that another node scrapes from now on may still be on their way.
	partingMax = time.Second
)

// errStill is why a scrape is not stored after the process has stood still.
var errStill = errors.New("the node stood still, so another one may have scraped the target")

// loop scrapes one target at its times.
type loop struct {
	*found
	s       *Scraper
	fetcher *fetcher
	cache   *cache
	report  *report
	body    *bytes.Buffer // during a scrape

	done  time.Time // the newest slot that needs no scrape any more
	again *again    // how to scrape that slot once more; nil: not at all
	pulse int64     // when the loop began, see pulse.count

	store   context.Context //nolint:containedctx // of the samples: it lives a little longer than that of the scrapes
	stored  sync.WaitGroup
	waiting chan struct{} // has an item for each scrape that is being stored
	ended   chan struct{}

	mu struct {
		sync.Mutex
		status target.Status
	}
}

// again says that another node has scraped a slot, but not to the end, or in vain. The samples of this node replace those.
type again struct {
	slot   time.Time
	at     time.Time // what the samples have
	failed bool      // only a success replaces them
}

// run scrapes until ctx ends, or the process has stood still: then another node may scrape the target.
func (l *loop) run(ctx context.Context) {
	defer close(l.ended)
	store, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer cancel()
	l.store = store
	timer := time.NewTimer(0)
	defer timer.Stop()
	for ctx.Err() == nil && l.s.pulse.count() == l.pulse {
		now := l.s.now()
		slot := slotAt(l.hash, l.interval, now)
		if l.again != nil && !slot.Equal(l.again.slot) {
			l.again = nil // too late
		}
		if !slot.Equal(l.done) || l.again != nil {
			l.scrape(ctx, slot, now)
			l.done, l.again = slot, nil
			continue
		}
		timer.Reset(max(slot.Add(l.interval).Sub(now), time.Millisecond))
		select {
		case <-ctx.Done():
		case <-timer.C:
		}
	}
	parting := time.AfterFunc(partingMax, cancel)
	defer parting.Stop()
	l.stored.Wait()
}

// scrape scrapes the target once and has the result stored.
func (l *loop) scrape(ctx context.Context, slot, now time.Time) {
	at := slot
	if now.Sub(slot) >= lateAfter {
		at = now
	}
	if l.again != nil {
		at = l.again.at
	}
	if !l.enter(ctx) {
		return
	}
	began := time.Now()
	together := l.s.rounds.join(slot)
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
	if ctx.Err() != nil { // another node scrapes it now
		<-l.waiting
		return
	}
	to, c, size, err := l.read(at.UnixMilli(), contentType, err)
	took := time.Since(began)
	if err != nil && l.again != nil && l.again.failed {
		_ = to.Rollback()
		<-l.waiting
		return
	}
	l.note(now, took, c, err)
	soon, cancel := context.WithTimeout(l.store, beginMax)
	parts := []storage.AppenderV2{to}
	if !l.s.c.Alone() {
		parts = []storage.AppenderV2{l.s.c.Storage.AppenderV2(soon), to, l.s.c.Storage.AppenderV2(l.store)} //nolint:contextcheck // samples are stored for a little longer than ctx
	}
	if refused := l.report.append(parts[0], to, parts[len(parts)-1], l.values(took, c, size, err == nil), at.UnixMilli()); refused != nil {
		l.s.c.Logger.Warn("reports of a scrape are refused", "target", l.url, "err", refused)
	}
	l.stored.Go(func() {
		defer cancel()
		together.wait(ctx, l.interval/2)
		l.commit(parts...)
		<-l.waiting
	})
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
func (l *loop) read(at int64, contentType string, failed error) (to storage.AppenderV2, c counts, size int, err error) {
	size = l.body.Len()
	to = l.s.c.Storage.AppenderV2(l.store)
	a := &answer{found: l.found, cache: l.cache, to: to, at: at}
	l.cache.begin()
	if err = failed; err == nil && size > 0 {
		err = a.read(l.body.Bytes(), contentType)
	}
	if err != nil {
		a.undo()
		_ = to.Rollback()
		to = l.s.c.Storage.AppenderV2(l.store)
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

// commit stores the parts of a scrape one after the other. Another node that takes over sees from the first that there may be samples of
// this time, and from the last that there are all.
func (l *loop) commit(parts ...storage.AppenderV2) {
	var err error
	for i, part := range parts {
		switch {
		case err != nil, i == 0 && l.s.pulse.count() != l.pulse:
			_ = part.Rollback()
			err = cmp.Or(err, errStill)
		default:
			err = part.Commit()
		}
	}
	if err != nil && l.store.Err() == nil {
		l.s.c.Logger.Warn("a scrape could not be stored", "target", l.url, "err", err)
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
	to := l.s.c.Storage.AppenderV2(ctx)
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
