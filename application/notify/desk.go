package notify

import (
	"time"

	"github.com/raftmetrics/raftmetrics/domain/alerting/notification"
	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
)

const (
	// renewEvery is how often the ledger gets the same entry again, so that no retention deletes it while it is needed.
	renewEvery = 30 * time.Minute
	// cleanEvery is how often a node looks for groups that were removed while alerts of theirs fired.
	cleanEvery = time.Minute
	// triesMax is for how long a notice is repeated that the webhook does not take.
	triesMax = 24 * time.Hour
	// The time between two tries grows from the first to the second.
	retryLeast = time.Second
	retryMost  = 5 * time.Minute
)

// desk has the alerts of a group that this node evaluates.
type desk struct {
	group  rule.Key
	at     time.Time // of the newest evaluation
	known  bool      // what the ledger says is known
	busy   int       // jobs under way
	alerts map[string]*item
	retry  time.Duration // monotonic: when the ledger is asked again
}

// item is an alert.
type item struct {
	notification notification.Notification // the newest one
	seen         bool                      // at the newest evaluation
	entry        entry
	stored       time.Duration // monotonic: when the entry was read or written
	busy         bool
	tried        time.Duration // monotonic: first try that failed; 0: none did
	tries        int           // that failed
	retry        time.Duration // monotonic

	failure error                     // why the webhook did not take the last notice; nil: it did
	doubted notification.Notification // the one that the webhook may have taken, though it did not say so
}

// see notes what an evaluation saw.
func (n *Notifier) see(group rule.Key, at time.Time, seen map[string]notification.Notification) {
	n.mu.Lock()
	defer n.mu.Unlock()
	d := n.mu.desks[group]
	if d == nil {
		d = &desk{group: group, alerts: map[string]*item{}, retry: n.c.Clock.Monotonic() + n.c.Handover}
		n.mu.desks[group] = d
	}
	d.at = at
	for id, one := range seen {
		i := d.alerts[id]
		if i == nil {
			i = &item{}
			d.alerts[id] = i
		}
		i.notification = one
	}
	for id, i := range d.alerts {
		_, i.seen = seen[id]
		if !i.seen && !i.busy && d.known && !i.entry.open() {
			delete(d.alerts, id)
		}
	}
}

// job is one thing to do: look for removed groups if desk is nil, read the ledger about a group if alert is, else go on with the alert.
type job struct {
	desk  *desk
	id    string
	alert *item
}

// take returns a job that is due, or how long to wait for one.
func (n *Notifier) take() (_ job, wait time.Duration, found bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	now := n.c.Clock.Monotonic()
	wait = renewEvery
	later := func(at time.Duration) bool {
		if at > now {
			wait = min(wait, at-now)
		}
		return at > now
	}
	if !later(n.mu.cleaned + cleanEvery) {
		n.mu.cleaned = now
		return job{}, 0, true
	}
	for key, d := range n.mu.desks {
		switch {
		case !n.c.Leads(key):
			if d.known = false; d.busy == 0 {
				delete(n.mu.desks, key)
			}
			continue
		case !d.known && d.busy > 0 || later(d.retry):
			continue
		case !d.known:
			d.busy++
			return job{desk: d}, 0, true
		}
		for id, i := range d.alerts {
			if _, due := n.next(i, now); i.busy || later(i.retry) || !due {
				continue
			}
			i.busy = true
			d.busy++
			return job{desk: d, id: id, alert: i}, 0, true
		}
	}
	return job{}, wait, false
}

// next returns what to do about an alert, and whether it is due. Rest is due where the entry must be renewed.
func (n *Notifier) next(i *item, now time.Duration) (_ notification.Step, due bool) {
	sight := notification.Sight{Fired: i.notification.Fired, Ended: !i.seen || !i.notification.Fires(), Silenced: n.c.Silenced(i.notification.Labels)}
	step := i.entry.Next(sight)
	switch {
	case i.retry > now:
		return step, false
	case step == notification.Rest:
		return step, i.entry.open() && now-i.stored >= renewEvery
	}
	return step, true
}

// fail notes that the webhook did not take a notice, and returns false if it is not to be repeated.
func (i *item) fail(now, after time.Duration) bool {
	if i.tries == 0 {
		i.tried = now
	}
	if now-i.tried >= triesMax {
		i.tries, i.retry = 0, 0 // the next notice has its own tries
		return false
	}
	i.retry = now + max(after, min(retryLeast<<min(i.tries, 16), retryMost))
	i.tries++
	return true
}
