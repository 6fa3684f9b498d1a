package notify

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/raftmetrics/raftmetrics/application/notify/delivery"
	"github.com/raftmetrics/raftmetrics/domain/alerting/notification"
	"github.com/raftmetrics/raftmetrics/domain/backoff"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// retryDelayMax is the longest delay between two attempts to send a notification, and that after a rejection.
const retryDelayMax = 5 * time.Minute

var retryBackoff = backoff.Exponential{First: time.Second, Max: retryDelayMax}

// send makes one attempt to deliver the next notification of a busy alert, and records a success in the ledger.
func (q *queue) send(ctx context.Context, a *alert) {
	defer q.release(a)
	entries, err := delivery.Check(
		func() error { return q.c.Ledger.Probe(ctx, a.entry) },
		func() ([]outbound.LedgerEntry, error) { return q.c.Ledger.Read(ctx, a.entry.LedgerKey) },
	)
	n, wait := q.prepare(a, entries, err)
	for wait > 0 {
		select {
		case <-ctx.Done():
			return
		case <-q.c.Timer.After(wait):
		}
		n, wait = q.prepare(a, entries, err)
	}
	if n == nil {
		return
	}
	end := q.c.InFlight.Begin(a.inFlightKey())
	defer end()
	err = q.c.Webhook.Post(ctx, *n)
	if entry, done := q.finish(a, err); done {
		q.commit(ctx, a, entry)
	}
}

// release ends a send.
func (q *queue) release(a *alert) {
	q.mu.Lock()
	defer q.mu.Unlock()
	a.busy = false
	q.mu.sends--
	if a.recordDirty || a.group.stale || a.backlog.Len() > 0 && a.retry.attempts == 0 && a.retry.err != nil {
		q.rescan() // It has a change to store, or was throttled and keeps its place in the queue.
	}
	q.signal()
}

// prepare returns the notification to send, given the result of delivery.Check, or how long to wait before calling it
// again. It returns neither if the attempt is called off.
func (q *queue) prepare(
	a *alert, entries []outbound.LedgerEntry, checkErr error,
) (_ *notification.Notification, wait time.Duration) {
	q.mu.Lock()
	defer q.mu.Unlock()
	now := q.c.Clock.Monotonic()
	switch {
	case checkErr != nil:
		q.c.Observer.TaskFailed("check the stored state of a notification before sending it", checkErr)
		q.mu.pacer.hold(now + storeRetry)
	case slices.ContainsFunc(entries, func(e outbound.LedgerEntry) bool { return e.Version > a.entry.Version }):
		a.group.stale = true
	case !q.c.Groups.Owns(a.group.key):
	case q.mu.pacer.isPaused(now) || a.backlog.Next() == nil || q.c.Silencer.Mute(a.latest.Labels):
		// During the read, the receiver asked for a pause, or the notification was superseded or silenced.
	case q.mu.pacer.untilStart(now) > 0:
		return nil, q.mu.pacer.untilStart(now)
	default:
		q.mu.pacer.start(now)
		return new(a.next()), 0
	}
	q.rescan()
	return nil, 0
}

// next returns the alert's next notification. All attempts have the same text, as they have the same key, unless the
// receiver has rejected that text.
func (a *alert) next() notification.Notification {
	change := a.backlog.Next()
	if a.retry.err != nil && !fault.IsTransient(a.retry.err) && a.latest.Annotations != nil {
		change.Annotations = a.latest.Annotations
	}
	n := a.latest
	n.Annotations, n.Fired, n.Ended = change.Annotations, a.backlog.Progress.Fired, time.Time{}
	if a.backlog.Progress.Phase == notification.Delivered {
		n.Ended = change.At
	}
	return n
}

// finish handles the result of a request. If the notification is done, it returns the entry that says so.
func (q *queue) finish(a *alert, err error) (_ outbound.LedgerEntry, done bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	now := q.c.Clock.Monotonic()
	switch {
	case errors.Is(err, outbound.ErrEmptyNotification):
		q.complete(a, notification.Empty)
	case err != nil:
		q.c.Observer.TaskFailed("send a notification to the webhook", err)
		q.scheduleRetry(a, err, now)
		return outbound.LedgerEntry{}, false
	default:
		if q.mu.pacer.isDown() {
			q.retryAll()
		}
		q.mu.pacer.succeed()
		q.complete(a, notification.Accepted)
	}
	q.advance(a)
	return a.nextEntry(), true
}

// scheduleRetry delays an alert, the whole queue or both after a failed request.
func (q *queue) scheduleRetry(a *alert, err error, now time.Duration) {
	a.retry.err = err
	random, retryAfter := q.c.Entropy.Uint64(), fault.From(err).RetryAfter()
	switch {
	case fault.KindOf(err) == fault.Exhausted:
		q.mu.pacer.throttle(now, retryAfter, random)
		return // A rate limit is not about this notification.
	case retryAfter > 0:
		q.mu.pacer.throttle(now, retryAfter, random)
	case fault.IsTransient(err):
		q.mu.pacer.fail(now)
	}
	a.retry.attempts++
	a.retry.at = now + retryBackoff.Jittered(a.retry.attempts, random)
	if !fault.IsTransient(err) { // Somebody has to fix the receiver or the template first.
		a.retry.at = now + retryDelayMax - time.Duration(random%uint64(retryDelayMax/10))
	}
	q.isDue(a.retry.at, now)
}

// retryAll ends the backoff of the notifications that failed while the receiver was down.
func (q *queue) retryAll() {
	for _, g := range q.mu.groups {
		for _, a := range g.alerts {
			if fault.IsTransient(a.retry.err) {
				a.retry.at = 0
			}
		}
	}
	q.rescan()
}

// commit writes the entry of a delivered notification. A takeover would repeat the notification without it, so commit
// retries transient errors for as long as no other node has written the entry.
func (q *queue) commit(ctx context.Context, a *alert, entry outbound.LedgerEntry) {
	written, stale := []outbound.LedgerEntry{entry}, false
	for {
		err := q.c.Ledger.Write(ctx, written)
		if err != nil {
			q.c.Observer.TaskFailed("record that a notification was sent", err)
		}
		if !fault.IsTransient(err) {
			break
		}
		if !q.awaitLedger(ctx, entry) {
			written[0], stale = entry, true
			break
		}
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	a.entry, a.group.stale = written[0], a.group.stale || stale
}

// awaitLedger waits until the ledger can be read again. It returns false if ctx ends first, or if the stored entry has
// come as far as e, which must then not replace it.
func (q *queue) awaitLedger(ctx context.Context, e outbound.LedgerEntry) bool {
	for {
		select {
		case <-ctx.Done():
			return false
		case <-q.c.Timer.After(storeRetry):
		}
		stored, err := q.c.Ledger.Read(ctx, e.LedgerKey)
		if !fault.IsTransient(err) {
			return len(stored) == 0 || stored[0].Number() < e.Number()
		}
	}
}
