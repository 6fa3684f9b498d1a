package notify

import (
	"context"
	"sync"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/alerting/notification"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

const (
	// jobsMax is how many notices are on their way to the webhook at once.
	jobsMax = 8
	// stopMax is how long a stop waits for them, so that no other node sends them again.
	stopMax = 5 * time.Second
	// ledgerRetry is how long after a failure the ledger is read again.
	ledgerRetry = 2 * time.Second
)

// deliver does jobs until ctx ends.
func (n *Notifier) deliver(ctx context.Context) error {
	var jobs sync.WaitGroup
	free := make(chan struct{}, jobsMax)
	working, cancel := context.WithCancel(context.WithoutCancel(ctx)) // what is on its way ends and is noted
	defer func() {
		done := make(chan struct{})
		go func() { jobs.Wait(); close(done) }()
		select {
		case <-done:
		case <-n.c.Timer.After(stopMax):
		}
		cancel()
		<-done
	}()
	for {
		select {
		case <-ctx.Done():
			return nil
		case free <- struct{}{}:
		}
		next, wait, found := n.take()
		if found {
			jobs.Go(func() {
				n.do(working, next)
				<-free
				n.look()
			})
			continue
		}
		<-free
		select {
		case <-ctx.Done():
			return nil
		case <-n.wake:
		case <-n.c.Timer.After(wait):
		}
	}
}

// do does a job and releases what it is about.
func (n *Notifier) do(ctx context.Context, j job) {
	switch {
	case j.desk == nil:
		n.clean(ctx)
		return
	case j.alert == nil:
		n.open(ctx, j.desk)
	default:
		for n.advance(ctx, j) {
		}
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	j.desk.busy--
	if j.alert != nil {
		j.alert.busy = false
	}
}

// open reads what was sent of a group's alerts.
func (n *Notifier) open(ctx context.Context, d *desk) {
	entries, err := n.c.Ledger.read(ctx, subject{group: d.group})
	n.mu.Lock()
	defer n.mu.Unlock()
	now := n.c.Clock.Monotonic()
	if err != nil {
		d.retry = now + ledgerRetry
		n.c.Report("read which notices of alerts were sent", err)
		return
	}
	d.known = true
	for _, i := range d.alerts {
		i.entry = entry{}
	}
	for of, e := range entries {
		id := of.alert
		i := d.alerts[id]
		switch {
		case i == nil && !e.open():
			continue
		case i == nil: // its rule is gone, or it ended long ago
			labels := labelsOf(id)
			shown, wanted := n.c.Complete(labels)
			if !wanted {
				shown = labels
			}
			i = &item{notification: notification.Notification{Group: d.group.String(), Identity: labels, Labels: shown, Fired: e.Fired}}
			d.alerts[id] = i
		}
		i.entry, i.stored = e, now
	}
}

// advance does the next step for an alert, and returns whether there may be another one.
func (n *Notifier) advance(ctx context.Context, j job) bool {
	n.mu.Lock()
	i := j.alert
	one, last := i.notification, i.entry
	step, due := n.next(i, n.c.Clock.Monotonic())
	ended := j.desk.at
	n.mu.Unlock()
	if !due || !n.c.Leads(j.desk.group) {
		return false
	}
	if !n.current(ctx, j, last) {
		return true
	}
	next := last.Progress
	switch step {
	case notification.Rest: // the entry is renewed
	case notification.Begin:
		next = last.Begin(one.Fired, ended)
	case notification.Abandon:
		next.Phase = notification.Over
	case notification.Fire:
		one.Fired, one.Ended, next.Phase = last.Fired, time.Time{}, notification.Said
	case notification.End:
		switch {
		case one.Fired.After(last.Fired):
			ended = one.Fired // it fires again
		case !one.Ended.IsZero():
			ended = one.Ended
		}
		one.Fired, one.Ended, next.Phase = last.Fired, ended, notification.Over
	}
	if (step == notification.Fire || step == notification.End) && !n.post(ctx, i, one) {
		return false
	}
	return n.note(ctx, j, next)
}

// current reports whether the ledger still says what this node knows: another one may have taken the group over in between. If not,
// it notes what the ledger says.
func (n *Notifier) current(ctx context.Context, j job, known entry) bool {
	about := subject{j.desk.group, j.id}
	entries, err := n.c.Ledger.read(ctx, about)
	n.mu.Lock()
	defer n.mu.Unlock()
	now := n.c.Clock.Monotonic()
	if err != nil {
		j.alert.retry = now + ledgerRetry
		n.c.Report("read whether a notice of an alert was sent", err)
		return false
	}
	if entries[about].at == known.at {
		return true
	}
	j.alert.entry, j.alert.stored = entries[about], now
	return false
}

// post sends a notice, and returns whether it is done with. A repetition says what the first try said, as it has the same key, unless the
// webhook has refused that.
func (n *Notifier) post(ctx context.Context, i *item, one notification.Notification) bool {
	n.mu.Lock()
	if i.doubted.Key() == one.Key() {
		one = i.doubted
	}
	n.mu.Unlock()
	err := n.c.Webhook.Post(ctx, one)
	n.mu.Lock()
	defer n.mu.Unlock()
	if i.doubted = (notification.Notification{}); fault.IsTransient(err) {
		i.doubted = one
	}
	if i.failure = err; err == nil {
		i.tries, i.retry = 0, 0
		return true
	}
	n.c.Report("send a notice of an alert to the webhook", err)
	after := fault.From(err).RetryAfter()
	if !fault.IsTransient(err) {
		after = retryMost // somebody has to mend the webhook or its configuration, and then expects the notice
	}
	return !i.fail(n.c.Clock.Monotonic(), after)
}

// note stores the progress of an alert. What was sent must be noted, so it tries until ctx ends.
func (n *Notifier) note(ctx context.Context, j job, p notification.Progress) bool {
	for {
		written, err := n.c.Ledger.write(ctx, subject{j.desk.group, j.id}, p, j.alert.entry)
		if err != nil {
			n.c.Report("note how far the notices of an alert have come", err)
		}
		if !fault.IsTransient(err) { // people must learn of alerts also if no new series can be stored
			n.mu.Lock()
			defer n.mu.Unlock()
			j.alert.entry, j.alert.stored = written, n.c.Clock.Monotonic()
			return true
		}
		select {
		case <-ctx.Done():
			return false
		case <-n.c.Timer.After(retryLeast):
		}
	}
}
