package scrape

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/storage"

	"github.com/raftmetrics/raftmetrics/domain/cluster"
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
	fetcher *fetcher // nil before the first scrape, and after a failed request
	memory  reservation
	cache   *cache
	report  *report
	body    *bytes.Buffer // during a scrape

	done    time.Time     // the newest slot that needs no scrape any more
	waiting chan struct{} // has an item for each scrape that is being stored
	left    chan struct{} // gets an item when one of those is done
	ended   chan struct{} // closed after the last scrape

	inherited chan []labels.Labels // gets the series of the previous owner's last scrape, at most once
	firstAt   int64                // the timestamp of this loop's first scrape, in milliseconds

	mu struct {
		sync.Mutex
		status target.Status
		lost   string // which samples the last write did not store, and why
	}
}

func newLoop(s *Scraper, f *found) *loop {
	l := &loop{
		found: f, s: s, memory: reservation{of: &s.budget}, cache: newCache(), report: newReport(f),
		waiting: make(chan struct{}, commitsMax), left: make(chan struct{}, 1), ended: make(chan struct{}),
		inherited: make(chan []labels.Labels, 1),
	}
	b := labels.NewBuilder(labels.EmptyLabels())
	l.mu.status = target.Status{
		Job: f.job.config.JobName, URL: f.url, Node: s.c.Node, Health: target.Unknown,
		Interval: f.interval, Timeout: f.timeout,
		Labels:     target.RedactLabels(f.target.Labels(b).Map()),
		Discovered: target.RedactLabels(f.target.DiscoveredLabels(b).Map()),
	}
	return l
}

// run scrapes until ctx ends. What it has scraped is stored until store ends, also if another node owns the target by then.
func (l *loop) run(ctx, store context.Context) {
	defer close(l.ended)
	defer l.memory.resize(0)
	timer := time.NewTimer(0)
	defer timer.Stop()
	for ctx.Err() == nil {
		now := l.s.now()
		if slot := slotAt(l.hash, l.interval, now); !slot.Equal(l.done) {
			l.scrape(ctx, store)
			continue
		}
		timer.Reset(max(l.done.Add(l.interval).Sub(now), time.Millisecond))
		inherited := l.inherited
		if l.firstAt == 0 {
			inherited = nil // Only a scrape shows which of them have ended.
		}
		select {
		case <-ctx.Done():
		case <-timer.C:
		case series := <-inherited:
			l.markInherited(store, series)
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
		l.leave()
		return
	}
	l.done = due
	at, appender := l.stamp(store, due, now)
	l.firstAt = cmp.Or(l.firstAt, at)
	to, c, size, err := l.read(appender, at, contentType, err)
	took := time.Since(began)
	all, health := scraped{by: l, samples: to}, to
	if err == nil {
		all.count = c.kept - c.rejected
	}
	if !l.s.c.Cluster.IsAlone() {
		health = appender(err == nil)
		all.health = health
	}
	var exposed reportSet
	if err == nil && size > 0 {
		exposed = l.cache.reports
	}
	if rejected := l.report.append(to, health, l.values(took, c, size, err == nil), at, exposed); rejected != nil {
		c.rejection = cmp.Or(c.rejection, rejected)
		c.rejected++
	}
	l.note(now, took, c, err)
	if together.add(all) {
		l.s.running.Go(func() { l.s.store(store, together.gather(store, l.interval/2)) })
	}
}

// stamp returns the time of a scrape that began now, in milliseconds, and what returns appenders for it. While the cluster cannot
// store slots, a scrape always has the time at which it was due, so that another one replaces it.
func (l *loop) stamp(store context.Context, due, now time.Time) (at int64, appender func(succeeded bool) storage.AppenderV2) {
	if !l.s.c.Cluster.Enabled(cluster.Slots) {
		return due.UnixMilli(), func(bool) storage.AppenderV2 { return l.s.c.Storage.Appender(store, target.Slot{}) }
	}
	if now.Sub(due) < lateAfter {
		now = due
	}
	exact := func(t time.Time) metric.Timestamp { return metric.Timestamp(t.Truncate(time.Millisecond).UnixMicro()) }
	return now.UnixMilli(), func(succeeded bool) storage.AppenderV2 {
		return l.s.c.Storage.Appender(store, target.Slot{From: exact(due), At: exact(now), Until: exact(due.Add(l.interval)), Succeeded: succeeded})
	}
}

// ask returns what the target answers, in l.body.
func (l *loop) ask(ctx context.Context) (contentType string, share Share, err error) {
	if l.failure != nil {
		return "", nil, l.failure
	}
	ctx, cancel := context.WithTimeout(ctx, l.timeout)
	defer cancel()
	if l.fetcher == nil {
		if l.fetcher, err = newFetcher(ctx, l.found, &l.s.c); err != nil {
			return "", nil, err
		}
	}
	contentType, share, err = l.fetcher.fetch(ctx, l.body)
	if err != nil { // Its address may be that of a node by now.
		l.fetcher = nil
	}
	return contentType, share, err
}

// enter waits until few enough scrapes of the target are being stored, and until the samples of these fit into the
// budget together with those of another scrape.
func (l *loop) enter(ctx context.Context) bool {
	sampleBytes := max(l.memory.bytes-l.cache.bytes, 0) // of the last scrape
	for len(l.waiting) == cap(l.waiting) || !l.memory.fits(l.memory.bytes+int64(len(l.waiting))*sampleBytes) {
		select {
		case <-l.left:
		case <-ctx.Done():
			return false
		}
	}
	l.waiting <- struct{}{}
	return true
}

// leave ends what enter has begun. Any goroutine may call it.
func (l *loop) leave() {
	<-l.waiting
	select {
	case l.left <- struct{}{}:
	default: // The loop has not taken the last one yet.
	}
}

// read appends the answer. If it failed, all series of the last one have ended instead.
func (l *loop) read(appender func(succeeded bool) storage.AppenderV2, at int64, contentType string, failed error) (to storage.AppenderV2, c counts, size int, err error) {
	size = l.body.Len()
	to = appender(true)
	a := &response{found: l.found, cache: l.cache, report: l.report, memory: &l.memory, to: to, at: at}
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
	markEnded(to, l.cache.ended(err == nil && size > 0), at)
	if err != nil {
		a.sampleBytes = 0
	}
	l.memory.resize(l.cache.bytes + a.sampleBytes)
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
	to := l.s.c.Storage.Appender(ctx, target.Slot{})
	l.cache.begin()
	gone := l.cache.ended(false)
	for i := range l.report.series {
		if l.report.series[i].ref != 0 {
			gone = append(gone, &l.report.series[i])
		}
	}
	select {
	case series := <-l.inherited: // The target vanished before this node had scraped it.
		for _, ls := range series {
			gone = append(gone, &known{labels: ls})
		}
	default:
	}
	markEnded(to, gone, at.UnixMilli())
	if err := to.Commit(); err != nil && ctx.Err() == nil {
		l.s.c.Logger.Warn("the end of a target's series could not be stored", "target", l.url, "err", err)
	}
}

// note keeps what people see of the last scrape.
func (l *loop) note(began time.Time, took time.Duration, c counts, err error) {
	health, why := target.Up, ""
	switch {
	case err != nil:
		health, why = target.Down, target.ErrorText(err.Error())
	case c.rejected > 0:
		why = l.drop(c.rejected, c.rejection)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	s := &l.mu.status
	if s.Health != health {
		s.Since = began
	}
	s.Health, s.Error, s.LastScrape, s.Took, s.Samples = health, why, began, took, c.kept
}

// noteStored keeps the result of writing a scrape with so many samples. It reports whether the scrape is stored, if
// perhaps without some samples. Any goroutine may call it.
func (l *loop) noteStored(samples int, err error) bool {
	lost := ""
	rejected, partly := errors.AsType[*target.RejectedError](err)
	switch {
	case partly:
		lost = l.drop(rejected.Samples, rejected.Reason)
	case err != nil:
		lost = l.drop(samples, err)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.mu.lost = lost
	return err == nil || partly
}

// drop counts and logs samples that are not stored, and returns what the target shows of them.
func (l *loop) drop(samples int, why error) string {
	reason := target.ErrorText(why.Error())
	l.s.dropped.Add(int64(samples))
	l.s.c.Logger.Warn("samples of a target cannot be stored", "target", l.url, "samples", samples, "err", reason)
	return fmt.Sprintf("dropped %d of the samples: %s", samples, reason)
}

// status returns what people see of the target.
func (l *loop) status() target.Status {
	l.mu.Lock()
	defer l.mu.Unlock()
	status := l.mu.status
	if status.Error != "" && l.mu.lost != "" {
		status.Error += "; "
	}
	status.Error += l.mu.lost
	return status
}
