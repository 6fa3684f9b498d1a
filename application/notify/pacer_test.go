package notify_test

import (
	"context"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/alerting/notification"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// indexedLedger is the ledger of one group, with constant-time access and the latency of a cluster.
type indexedLedger struct {
	outbound.NotificationLedger
	entries sync.Map     // by alert ID
	delay   atomic.Int64 // of reads, in addition to that latency
}

func (l *indexedLedger) Read(_ context.Context, key outbound.LedgerKey) (entries []outbound.LedgerEntry, _ error) {
	time.Sleep(5*time.Millisecond + time.Duration(l.delay.Load()))
	add := func(_, value any) bool {
		e, ok := value.(outbound.LedgerEntry)
		entries = append(entries, e)
		return ok
	}
	if value, found := l.entries.Load(key.Alert); found {
		add(nil, value)
	} else if key.Alert == "" {
		l.entries.Range(add)
	}
	return entries, nil
}

func (l *indexedLedger) Write(_ context.Context, entries []outbound.LedgerEntry) error {
	time.Sleep(10 * time.Millisecond)
	for i := range entries {
		entries[i].Version = metric.Timestamp(time.Now().UnixMicro())
		l.entries.Store(entries[i].Alert, entries[i])
	}
	return nil
}

func tooMany(retryAfter time.Duration) error {
	return fault.New(fault.Exhausted, "webhook_refused", "429").WithRetryAfter(retryAfter)
}

// tokenBucket responds like a receiver that accepts one request per interval, and a burst.
func tokenBucket(interval time.Duration, burst int, retryAfter time.Duration) func(time.Duration) error {
	var mu sync.Mutex
	var full time.Duration // when the bucket is full again
	return func(now time.Duration) error {
		mu.Lock()
		defer mu.Unlock()
		if full-now > time.Duration(burst-1)*interval {
			return tooMany(retryAfter)
		}
		full = max(full, now) + interval
		return nil
	}
}

// fixedWindow responds like a receiver that accepts a number of requests per window, and says when the next begins.
func fixedWindow(length time.Duration, limit int) func(time.Duration) error {
	var mu sync.Mutex
	accepted := map[time.Duration]int{}
	return func(now time.Duration) error {
		mu.Lock()
		defer mu.Unlock()
		if accepted[now/length] == limit {
			return tooMany(length - now%length)
		}
		accepted[now/length]++
		return nil
	}
}

// TestDrain has 2,000 alerts that fire for five seconds. All must arrive within 1.2 times what the receiver allows.
func TestDrain(t *testing.T) {
	const alerts, s = 2000, time.Second
	hangs := func(now time.Duration) error {
		if now > 70*s {
			return nil
		}
		time.Sleep(10 * s)
		return fault.New(fault.Timeout, "webhook_silent", "no response")
	}
	for name, c := range map[string]struct {
		respond func(now time.Duration) error
		ideal   time.Duration // for all firing notifications
		short   bool
	}{
		"slow":                        {func(time.Duration) error { time.Sleep(s); return nil }, alerts / 8 * s, true},
		"hangs":                       {hangs, 70 * s, true},
		"1/s, Retry-After 1":          {tokenBucket(s, 1, s), alerts * s, true},
		"1/s, Retry-After 30":         {tokenBucket(s, 1, 30*s), alerts * s, false},
		"1/s, no Retry-After":         {tokenBucket(s, 1, 0), alerts * s, false},
		"1/s, burst 5, Retry-After 1": {tokenBucket(s, 5, s), alerts * s, false},
		"10/s, Retry-After 1":         {tokenBucket(s/10, 1, s), alerts / 10 * s, false},
		"20 per minute":               {fixedWindow(time.Minute, 20), alerts * 3 * s, false},
	} {
		t.Run(name, func(t *testing.T) {
			if testing.Short() && !c.short {
				t.Skip("one of the longer variants")
			}
			inWorld(t, func(w *world) {
				w.ledger = &indexedLedger{NotificationLedger: w.ledger}
				w.failOver()
				began := time.Now()
				w.webhook.respondBy(func(n notification.Notification) error {
					if !n.Fires() {
						return outbound.ErrEmptyNotification
					}
					return c.respond(time.Since(began))
				})
				for i := range alerts {
					w.fire(strconv.Itoa(i))
				}
				w.evaluate(1)
				clear(w.alerts)
				w.evaluate(1)
				keys, accepted := map[string]bool{}, 0
				for len(keys) < alerts && time.Since(began) < 2*c.ideal {
					wait(c.ideal / 200)
					for _, n := range w.webhook.take() {
						keys[n.Key()] = true
						accepted++
					}
				}
				ratio := float64(time.Since(began)) / float64(c.ideal)
				w.t.Logf("%.2f times the ideal time", ratio)
				if len(keys) != alerts || accepted != alerts || ratio > 1.2 {
					w.t.Errorf("%d alerts arrived in %d notifications, in %.2f times the ideal time",
						len(keys), accepted, ratio)
				}
			})
		})
	}
}

func TestRetryAfterPausesTheWholeQueue(t *testing.T) {
	inWorld(t, func(w *world) {
		w.webhook.respondWith(tooMany(time.Minute))
		for i := range 50 {
			w.fire(strconv.Itoa(i))
		}
		w.evaluate(11)
		inFlight := w.webhook.requests
		w.evaluate(2)
		if inFlight > 8 || w.webhook.requests != inFlight+1 {
			w.t.Errorf("%d requests before the pause ended, %d after; want at most 8, and one more",
				inFlight, w.webhook.requests)
		}
		w.webhook.respondWith(nil)
		w.evaluate(13)
		if got := len(w.webhook.take()); got != 50 {
			w.t.Errorf("%d of 50 arrived after the next pause", got)
		}
	})
}

// TestPaceFollowsChanges has a ledger that becomes slow, which must not add to the gap, and a limit that is lifted.
func TestPaceFollowsChanges(t *testing.T) {
	inWorld(t, func(w *world) {
		l := &indexedLedger{NotificationLedger: w.ledger}
		w.ledger = l
		w.failOver()
		began, limit := time.Now(), tokenBucket(time.Second, 1, time.Second)
		w.webhook.respondBy(func(notification.Notification) error { return limit(time.Since(began)) })
		for i := range 1000 {
			w.fire(strconv.Itoa(i))
		}
		w.evaluate(1)
		wait(2 * time.Minute)
		early := len(w.webhook.take())
		l.delay.Store(int64(300 * time.Millisecond))
		wait(100 * time.Second)
		paced := len(w.webhook.take())
		if paced < 94 {
			w.t.Errorf("%d arrived in 100 seconds", paced)
		}
		w.webhook.respondWith(nil)
		wait(9 * time.Minute)
		if got := early + paced + len(w.webhook.take()); got != 1000 {
			w.t.Errorf("%d of 1000 arrived", got)
		}
	})
}
