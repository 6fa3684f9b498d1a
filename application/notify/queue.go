package notify

import (
	"sync"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/alerting/notification"
	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// queue holds the webhook notifications of the groups that this node owns. This file feeds it with evaluations,
// dispatch.go schedules its work, sync.go stores it and send.go delivers it.
type queue struct {
	c    Config
	wake chan struct{}
	// mu also guards all groups and alerts.
	mu struct {
		sync.Mutex
		groups   map[rule.Key]*group
		ready    []*alert      // the alerts to send, in order, as of the last scan
		nextScan time.Duration // monotonic
		syncs    int           // in flight
		sends    int           // in flight
		pacer    pacer
		outcomes [notification.Outcomes]uint64
		lastDrop time.Duration // monotonic
	}
}

// group is the part of the queue that belongs to a rule group.
type group struct {
	key       rule.Key
	alerts    map[string]*alert // by alert ID
	evaluated time.Time         // the newest evaluation; zero until the first since the takeover
	loaded    bool              // the ledger has been read since this node took the group over
	stale     bool              // another node has written to the ledger since it was read
	takenAt   time.Duration     // monotonic: when this node took the group over
	syncing   bool
	syncAt    time.Duration // monotonic: no sync starts earlier
}

// alert is the part of the queue that belongs to an alert.
type alert struct {
	group *group
	id    string
	// latest has the labels, annotations and source from the newest evaluation that listed the alert.
	latest  notification.Notification
	firing  bool                       // at the newest evaluation
	early   []notification.Observation // made before the group was loaded
	backlog notification.Backlog

	entry         outbound.LedgerEntry // as last read or written
	recordVersion metric.Timestamp
	recordDirty   bool          // backlog.Firings differ from the stored record
	renewAt       time.Duration // monotonic
	busy          bool          // a send or a sync is about to write the entry

	retry retryState
}

// retryState is about the attempts to send the next notification of an alert.
type retryState struct {
	attempts int
	at       time.Duration // monotonic: no attempt starts earlier
	err      error         // of the last attempt
}

func newQueue(c Config) *queue {
	q := &queue{c: c, wake: make(chan struct{}, 1)}
	q.mu.groups, q.mu.pacer = map[rule.Key]*group{}, newPacer()
	return q
}

// group returns the group with a key, which it takes over if necessary.
func (q *queue) group(key rule.Key) *group {
	g := q.mu.groups[key]
	if g == nil {
		now := q.c.Clock.Monotonic()
		g = &group{key: key, alerts: map[string]*alert{}, takenAt: now, syncAt: now + q.c.Handover}
		q.mu.groups[key] = g
		q.rescan()
	}
	return g
}

// alert returns the alert with an ID, which it adds if necessary.
func (g *group) alert(id string) *alert {
	a := g.alerts[id]
	if a == nil {
		a = &alert{group: g, id: id}
		a.entry.LedgerKey = outbound.LedgerKey{Group: g.key, Alert: id}
		g.alerts[id] = a
	}
	return a
}

// inFlightKey identifies the alert in delivery.InFlight.
func (a *alert) inFlightKey() string { return a.group.key.String() + a.id }

// entryDirty reports whether the alert's progress differs from its ledger entry.
func (a *alert) entryDirty() bool { return !a.backlog.Progress.Equal(a.entry.Progress) }

// observe queues the changes that an evaluation of a group shows. Alerts that it does not list have resolved.
func (q *queue) observe(key rule.Key, at time.Time, current map[string]notification.Notification) {
	q.mu.Lock()
	defer q.mu.Unlock()
	g := q.group(key)
	if g.evaluated.IsZero() { // The first load has skipped the entries that need an evaluation.
		g.loaded = false
	}
	g.evaluated = at
	for id, n := range current {
		g.alert(id).latest = n
	}
	for id, a := range g.alerts {
		o := notification.Observation{Ended: at, Annotations: a.latest.Annotations}
		if n, listed := current[id]; listed {
			o.Fired, o.Ended = n.Fired, n.Ended
		}
		a.firing = o.Ended.IsZero()
		if !g.loaded {
			a.buffer(o)
			continue
		}
		q.apply(a, o)
		if !a.firing && !a.busy && !a.entryDirty() && len(a.backlog.Firings) == 0 {
			delete(g.alerts, id)
		}
	}
	q.rescan()
}

// buffer keeps an observation until the group is loaded. Of consecutive ones in the same state, the first counts.
func (a *alert) buffer(o notification.Observation) {
	if n := len(a.early); n > 0 && a.early[n-1].Fired.Equal(o.Fired) && a.early[n-1].Ended.IsZero() == a.firing {
		return
	}
	a.early = append(a.early[max(len(a.early)-2*notification.FiringsMax, 0):], o)
}

// apply adds an observation to an alert's backlog, unless a previous owner has seen a later evaluation than this node.
func (q *queue) apply(a *alert, o notification.Observation) {
	now := q.c.Clock.Now()
	if !a.backlog.IsAheadOf(a.group.evaluated, now) && a.backlog.Observe(o, now) {
		a.recordDirty = true
		q.count(notification.Overflowed, a.backlog.Trim())
	}
}

// count adds notifications that have left the queue.
func (q *queue) count(outcome notification.Outcome, n int) {
	q.mu.outcomes[outcome] += uint64(n)
	if n > 0 && outcome.IsLoss() {
		q.mu.lastDrop = q.c.Clock.Monotonic()
	}
}

// rescan makes the dispatcher look at all alerts.
func (q *queue) rescan() {
	q.mu.nextScan = 0
	q.signal()
}

func (q *queue) signal() {
	select {
	case q.wake <- struct{}{}:
	default:
	}
}
