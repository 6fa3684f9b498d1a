package notify

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/raftmetrics/raftmetrics/application/notify/delivery"
	"github.com/raftmetrics/raftmetrics/domain/alerting/notification"
	"github.com/raftmetrics/raftmetrics/domain/beat"
)

const (
	// syncsMax bounds the groups that are synchronised at once. Syncs never wait for the receiver.
	syncsMax = 8
	// scanInterval is the longest time between two scans, which notice expired silences.
	scanInterval = time.Minute
	// ownershipInterval is how often the queue looks which groups this node owns, which is several times per handover.
	ownershipInterval = time.Second
	// notificationTTL is how long a notification stays queued for a receiver that does not accept it.
	notificationTTL = 24 * time.Hour
	// stopTimeout is how long a stop waits for syncs and sends in flight, so that no other node repeats them.
	stopTimeout = 5 * time.Second
)

// job is a sync or a send.
type job func(context.Context)

// run starts the jobs that are due until ctx ends.
func (q *queue) run(ctx context.Context) {
	var running sync.WaitGroup
	jobCtx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer cancel()
	for ctx.Err() == nil {
		jobs, wait := q.schedule()
		for _, j := range jobs {
			running.Go(func() { j(jobCtx) })
		}
		q.idle(ctx, q.c.Timer.After(wait))
	}
	done := make(chan struct{})
	go func() {
		running.Wait()
		close(done)
	}()
	select {
	case <-done:
	case <-q.c.Timer.After(stopTimeout):
		cancel()
		<-done
	}
}

// idle waits until there may be a job. Meanwhile it follows the ownership of groups. No evaluation tells of a loss, and
// a group that returned unnoticed would skip its handover. The first evaluation after a takeover may be far off.
func (q *queue) idle(ctx context.Context, due <-chan time.Time) {
	for {
		var check <-chan time.Time
		if q.c.Webhook != nil {
			check = q.c.Timer.After(beat.Until(q.c.Clock.Now(), ownershipInterval))
		}
		select {
		case <-ctx.Done():
			return
		case <-q.wake:
			return
		case <-due:
			return
		case <-check:
			owned := q.c.Groups.Owned()
			q.mu.Lock()
			for _, key := range owned {
				q.group(key)
			}
			q.dropLostGroups()
			q.mu.Unlock()
		}
	}
}

// dropLostGroups forgets the groups that this node no longer owns. The next owner, which may be this node again, reads
// the ledger.
func (q *queue) dropLostGroups() {
	for key := range q.mu.groups {
		if !q.c.Groups.Owns(key) {
			delete(q.mu.groups, key)
			q.mu.ready = nil // It may list the group's alerts.
		}
	}
}

// schedule returns the jobs to start now, and how long to wait for the next.
func (q *queue) schedule() (jobs []job, wait time.Duration) {
	q.mu.Lock()
	defer q.mu.Unlock()
	now, pacer := q.c.Clock.Monotonic(), &q.mu.pacer
	if now >= q.mu.nextScan || len(q.mu.ready) == 0 {
		jobs = q.scan(now)
	}
	for len(q.mu.ready) > 0 && q.mu.sends < pacer.window {
		if at := pacer.nextDispatch(); at > now {
			return jobs, min(at, q.mu.nextScan) - now
		}
		a := q.mu.ready[0]
		q.mu.ready = q.mu.ready[1:]
		a.busy = true
		q.mu.sends++
		pacer.dispatch(now)
		jobs = append(jobs, func(ctx context.Context) { q.send(ctx, a) })
	}
	return jobs, q.mu.nextScan - now
}

// scan lists the alerts that are ready to be sent, and returns the syncs to start. Only a scan followed by schedule
// marks an idle alert as busy, so the list stays valid until something calls rescan.
func (q *queue) scan(now time.Duration) (syncs []job) {
	q.mu.ready, q.mu.nextScan = nil, now+scanInterval
	q.dropLostGroups()
	for _, g := range q.mu.groups {
		needsSync := !g.loaded || g.stale
		if !needsSync {
			needsSync = q.scanAlerts(g, now)
		}
		if needsSync && !g.syncing && q.mu.syncs < syncsMax && q.isDue(g.syncAt, now) {
			g.syncing = true
			q.mu.syncs++
			syncs = append(syncs, func(ctx context.Context) { q.sync(ctx, g) })
		}
	}
	// First attempts go first, so that notifications which always fail do not hold up the others.
	slices.SortFunc(q.mu.ready, func(a, b *alert) int {
		return cmp.Or(
			cmp.Compare(a.retry.attempts, b.retry.attempts),
			a.backlog.Next().Queued.Compare(b.backlog.Next().Queued),
			cmp.Compare(a.id, b.id),
		)
	})
	return syncs
}

// scanAlerts adds the ready alerts of a group to the list, and reports whether any has something to store.
func (q *queue) scanAlerts(g *group, now time.Duration) (needsSync bool) {
	for _, a := range g.alerts {
		sendable := !a.busy && q.advance(a)
		if sendable && q.isExpired(a) {
			q.complete(a, notification.Expired)
		}
		switch {
		case a.recordDirty || !a.busy && a.needsEntryWrite(now):
			needsSync = true
		case sendable && now-g.takenAt < delivery.InFlightMax && q.c.InFlight.Has(a.inFlightKey()):
			q.mu.nextScan = min(q.mu.nextScan, now+storeRetry) // The previous owner is waiting for a response.
		case sendable && q.isDue(a.retry.at, now):
			q.mu.ready = append(q.mu.ready, a)
		}
	}
	return needsSync
}

// isDue reports whether a monotonic time has come. If not, it schedules a scan for then.
func (q *queue) isDue(at, now time.Duration) bool {
	if at > now {
		q.mu.nextScan = min(q.mu.nextScan, at)
	}
	return at <= now
}

// advance moves an alert's backlog to its next notification, and reports whether there is one that is not silenced.
func (q *queue) advance(a *alert) bool {
	if a.backlog.Len() == 0 {
		return false
	}
	if q.c.Silencer.Mute(a.latest.Labels) {
		a.retry = retryState{}
		if a.backlog.Silence(q.c.Clock.Now()) {
			a.recordDirty = true
		}
		return false
	}
	if a.backlog.Advance() {
		a.retry, a.recordDirty = retryState{}, true
		q.count(notification.Superseded, 1)
	}
	return true
}

// isExpired reports whether an alert's next notification is to be given up. Age alone is no reason: after an outage of
// the cluster, the receiver still gets its chance.
func (q *queue) isExpired(a *alert) bool {
	if a.retry.err == nil && !q.mu.pacer.isDown() {
		return false
	}
	now, known := q.c.Times.Times().Earliest()
	return known && now.Time().Sub(a.backlog.Next().Queued) >= notificationTTL
}

// complete takes an alert's next notification off the queue.
func (q *queue) complete(a *alert, outcome notification.Outcome) {
	a.backlog.Complete()
	a.retry = retryState{}
	q.count(outcome, 1)
}
