// Package notify sends people the alerts that fire and those that have ended.
//
// Alertmanagers get them again and again, as from Prometheus, and know repetitions by the labels and the time. A
// webhook gets one request for each change. How far these have come is stored, as samples of the metric Ledger: another node that
// takes the group over goes on from there. desk.go decides what is to be done, and delivery.go does it.
package notify

import (
	"context"
	"sync"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/alerting/notification"
	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/domain/ownership"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

var _ outbound.Notifier = (*Notifier)(nil)

const (
	// resendEvery is how often Alertmanagers get the same alert.
	resendEvery = time.Minute
	// repeatsMissed is how many repetitions may get lost before an Alertmanager takes an alert for ended.
	repeatsMissed = 4
)

// Config is what a Notifier needs.
type Config struct {
	Alertmanagers outbound.Alertmanagers
	Webhook       outbound.Webhook // nil: there is none
	Ledger        *Ledger          // of the webhook
	// Leads reports whether this node evaluates a group, also one that was removed.
	Leads func(rule.Key) bool
	// Handover is how long the webhook gets nothing about a group that this node has just taken over. Meanwhile the
	// previous owner records what it has sent.
	Handover time.Duration
	// Removed returns a function that reports whether a group of alerting rules was removed, or nil while that is not certain.
	Removed func() func(rule.Key) bool
	// Complete returns the labels that receivers see, or false if nobody is to get the alert.
	Complete func(labels map[string]string) (map[string]string, bool)
	// Silenced reports whether somebody does not want notices of an alert for now.
	Silenced func(labels map[string]string) bool
	// Source returns the address of a page that shows an expression.
	Source func(expression string) string
	Clock  outbound.Clock
	Timer  outbound.Timer
	// Times returns what is known of the time. What is old enough to be deleted depends on the earliest one, as for cut-offs.
	Times func() outbound.Times
	// Report is called for failures, which are retried. It must not block.
	Report func(action string, err error)
}

// Notifier sends notices of alerts. It is safe for concurrent use. Run must run, on every node.
type Notifier struct {
	c        Config
	wake     chan struct{}
	delivery [ownership.Receivers]deliveryState
	mu       struct {
		sync.Mutex
		sent    map[rule.Key]map[string]time.Time // when Alertmanagers got an alert last, by group and identity
		desks   map[rule.Key]*desk                // by group
		cleaned time.Duration                     // monotonic
		pruned  time.Duration                     // monotonic
		absent  map[rule.Key]time.Duration        // monotonic: since when groups are missing of which alerts fired
	}
}

// New returns a notifier.
func New(c Config) *Notifier {
	n := &Notifier{c: c, wake: make(chan struct{}, 1)}
	if c.Webhook != nil {
		n.c.Webhook = observedWebhook{next: c.Webhook, state: &n.delivery[ownership.Webhook], clock: c.Clock}
	}
	n.mu.sent, n.mu.desks = map[rule.Key]map[string]time.Time{}, map[rule.Key]*desk{}
	return n
}

// Notify implements outbound.Notifier.
func (n *Notifier) Notify(group rule.Group, at time.Time, alerts []rule.Alert) {
	key := group.Key()
	until := at.Add(repeatsMissed * max(group.Interval, resendEvery))
	seen := make(map[string]notification.Notification, len(alerts))
	for _, a := range alerts {
		if a.FiredAt.IsZero() {
			continue // pending, or it ended before it fired
		}
		labels, wanted := n.c.Complete(a.Labels)
		if !wanted {
			continue
		}
		seen[identify(a.Labels)] = notification.Notification{
			Group: key.String(), Identity: a.Labels, Labels: labels, Annotations: a.Annotations,
			Fired: a.FiredAt.Truncate(time.Millisecond), Ended: a.ResolvedAt, Until: until, Source: n.c.Source(expressionOf(group, a)),
		}
	}
	if again := n.due(key, at, seen); len(again) > 0 {
		n.c.Alertmanagers.Send(again)
	}
	if n.c.Webhook != nil {
		n.see(key, at, seen)
		n.look()
	}
}

// due returns the notices that Alertmanagers should get now, and notes that they do.
func (n *Notifier) due(group rule.Key, at time.Time, seen map[string]notification.Notification) (again []notification.Notification) {
	n.mu.Lock()
	defer n.mu.Unlock()
	before, now := n.mu.sent[group], make(map[string]time.Time, len(seen))
	for id, one := range seen {
		last, known := before[id]
		if !known || !at.Before(last.Add(resendEvery)) || one.Ended.After(last) || one.Fired.After(last) {
			again, last = append(again, one), at
		}
		now[id] = last
	}
	if n.mu.sent[group] = now; len(now) == 0 {
		delete(n.mu.sent, group)
	}
	return again
}

// look makes Run look at what is to be done.
func (n *Notifier) look() {
	select {
	case n.wake <- struct{}{}:
	default: // it will
	}
}

// expressionOf returns the expression of the rule that found an alert. Of rules with the same name it is the one whose fixed labels
// the alert has.
func expressionOf(group rule.Group, a rule.Alert) (expression string) {
	most := -1
	for _, r := range group.Rules {
		if r.Alert == "" || r.Alert != a.Labels["alertname"] {
			continue
		}
		equal := 0
		for name, value := range r.Labels {
			if a.Labels[name] == value {
				equal++
			}
		}
		if equal > most {
			most, expression = equal, r.Expression
		}
	}
	return expression
}

// Trouble returns why the webhook does not take a notice, or nil.
func (n *Notifier) Trouble() (failure error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, d := range n.mu.desks {
		for _, i := range d.alerts {
			if i.failure != nil && (failure == nil || i.failure.Error() < failure.Error()) { // always the same one
				failure = i.failure
			}
		}
	}
	return failure
}

// Run sends notices to the webhook, and deletes what nobody needs any more, until ctx ends.
func (n *Notifier) Run(ctx context.Context) error { return n.deliver(ctx) }
