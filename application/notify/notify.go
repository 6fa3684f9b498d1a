// Package notify tells receivers about alerts that fire and resolve.
//
// External Alertmanagers get each alert again and again, as from Prometheus, and deduplicate. The webhook gets one
// request for each state change, from a durable queue that another node continues after a failover. DESIGN.md explains
// the queue.
package notify

import (
	"context"
	"sync"
	"time"

	"github.com/raftmetrics/raftmetrics/application/notify/delivery"
	"github.com/raftmetrics/raftmetrics/domain/alerting/notification"
	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/domain/ownership"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

var _ outbound.Notifier = (*Notifier)(nil)

const (
	// testAlertDuration is when Alertmanagers resolve a test alert.
	testAlertDuration = time.Minute
)

// Config is what a Notifier needs.
type Config struct {
	Alertmanagers outbound.Alertmanagers
	Webhook       outbound.Webhook // nil if there is none
	Ledger        outbound.NotificationLedger
	Store         outbound.NotificationStore
	Groups        outbound.AlertingGroups
	Decorator     outbound.AlertDecorator
	Silencer      outbound.Silencer
	Clock         outbound.Clock
	Timer         outbound.Timer
	// Times says what is old enough to be given up or deleted. Unlike Clock, it does not follow jumps.
	Times    outbound.LeaderReplies
	Entropy  outbound.Entropy
	Observer outbound.TaskObserver
	InFlight *delivery.InFlight
	// Handover is how long the webhook gets nothing about a group that this node has just taken over. Meanwhile the
	// previous owner records what it has sent, or reports it as in flight.
	Handover time.Duration
}

// Notifier sends the notifications of the rule groups that this node owns. It is safe for concurrent use.
type Notifier struct {
	c        Config
	queue    *queue
	janitor  *janitor
	delivery [ownership.Receivers]delivery.State
	mu       struct {
		sync.Mutex
		sent map[rule.Key]map[string]time.Time // when Alertmanagers last got an alert, by group and alert ID
	}
}

// New returns a notifier. Call Run on every node.
func New(c Config) *Notifier {
	n := &Notifier{}
	if c.Webhook != nil {
		c.Webhook = observedWebhook{next: c.Webhook, state: &n.delivery[ownership.Webhook], clock: c.Clock}
	}
	n.c, n.queue = c, newQueue(c)
	n.janitor = &janitor{c: c, queue: n.queue}
	n.mu.sent = map[rule.Key]map[string]time.Time{}
	return n
}

// Run delivers the webhook's queue and deletes old state until ctx ends.
func (n *Notifier) Run(ctx context.Context) error {
	var tasks sync.WaitGroup
	tasks.Go(func() { n.janitor.run(ctx) })
	n.queue.run(ctx)
	tasks.Wait()
	return nil
}

// Notify implements outbound.Notifier.
func (n *Notifier) Notify(group rule.Group, at time.Time, alerts []rule.Alert) {
	key, current := group.Key(), Notifications(n.c.Decorator, group, at, alerts)
	if due := n.takeDue(key, at, current); len(due) > 0 {
		n.c.Alertmanagers.Send(due)
	}
	if n.c.Webhook != nil {
		n.queue.observe(key, at, current)
	}
}

// Notifications returns what receivers are to learn of the alerts of an evaluation, by alert ID.
func Notifications(
	d outbound.AlertDecorator, group rule.Group, at time.Time, alerts []rule.Alert,
) map[string]notification.Notification {
	until := group.ValidUntil(at)
	all := make(map[string]notification.Notification, len(alerts))
	for _, a := range alerts {
		if a.FiredAt.IsZero() {
			continue // It is pending, or ended before it fired.
		}
		labels, keep := d.Labels(a.Labels)
		if !keep {
			continue
		}
		all[notification.AlertID(a.Labels)] = notification.Notification{
			Group: group.Key().String(), Identity: a.Labels, Labels: labels, Annotations: a.Annotations,
			Fired: a.FiredAt.Truncate(time.Millisecond), Ended: a.ResolvedAt, Until: until,
			Source: d.GeneratorURL(group.ExpressionOf(a)),
		}
	}
	return all
}

// takeDue returns the notifications that Alertmanagers should get now, and records them as sent.
func (n *Notifier) takeDue(
	group rule.Key, at time.Time, current map[string]notification.Notification,
) (due []notification.Notification) {
	n.mu.Lock()
	defer n.mu.Unlock()
	sent := make(map[string]time.Time, len(current))
	for id, one := range current {
		last, known := n.mu.sent[group][id]
		if !known || !at.Before(last.Add(rule.ResendInterval)) || one.Ended.After(last) || one.Fired.After(last) {
			due, last = append(due, one), at
		}
		sent[id] = last
	}
	n.mu.sent[group] = sent
	if len(sent) == 0 {
		delete(n.mu.sent, group)
	}
	return due
}

// TryNotifying sends a test alert from this node to the webhook and the Alertmanagers. It bypasses the queue.
func (n *Notifier) TryNotifying(ctx context.Context) []notification.Response {
	now := n.c.Clock.Now().UTC().Truncate(time.Millisecond)
	identity := map[string]string{"alertname": "TestAlert", "severity": "none"}
	test := notification.Notification{
		Group: "test", Identity: identity, Labels: labelsOf(n.c.Decorator, identity),
		Annotations: map[string]string{"summary": "This is a test of notifications: nothing is wrong."},
		Fired:       now, Until: now.Add(testAlertDuration), Source: n.c.Decorator.GeneratorURL("vector(1)"),
	}
	responses := n.c.Alertmanagers.Try(ctx, test)
	if n.c.Webhook != nil {
		responses = append(responses, notification.Response{Receiver: "the webhook", Err: n.c.Webhook.Post(ctx, test)})
	}
	return responses
}

// labelsOf returns the labels of an alert that is sent even if relabelling would drop it.
func labelsOf(d outbound.AlertDecorator, identity map[string]string) map[string]string {
	if labels, keep := d.Labels(identity); keep {
		return labels
	}
	return identity
}
