package notify

import (
	"context"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/alerting/notification"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// overdueAfter is how long after an alert fired its notification counts as overdue.
const overdueAfter = 5 * time.Minute

// QueueStatus returns, at once, the state of the webhook's queue.
func (n *Notifier) QueueStatus() notification.QueueStatus {
	q := n.queue
	q.mu.Lock()
	defer q.mu.Unlock()
	now := n.c.Clock.Now()
	s := notification.QueueStatus{
		Overdue: int(n.janitor.overdue.Load()), Counts: q.mu.outcomes, SinceLoss: n.c.Clock.Monotonic() - q.mu.lastDrop,
	}
	for _, g := range q.mu.groups {
		for _, a := range g.alerts {
			if a.backlog.Len() == 0 || n.c.Silencer.Mute(a.latest.Labels) {
				continue
			}
			s.Backlog += a.backlog.Len()
			if next := a.backlog.Next(); next != nil {
				s.OldestAge = max(s.OldestAge, now.Sub(next.Queued))
			}
			// The least message is chosen so that the result does not depend on the order of the maps.
			if err := a.retry.err; err != nil && (s.Failure == nil || err.Error() < s.Failure.Error()) {
				s.Failure = err
			}
		}
	}
	return s
}

// Failures returns, at once, the errors of the receivers that do not accept this node's notifications.
func (n *Notifier) Failures() (errs []error) {
	for _, f := range n.c.Alertmanagers.Failing() {
		errs = append(errs, f.Err)
	}
	if err := n.QueueStatus().Failure; err != nil {
		errs = append(errs, err)
	}
	return errs
}

// Unsent returns why no Alertmanager accepts this node's alerts, or "" if one does.
func (n *Notifier) Unsent() string {
	failing := n.c.Alertmanagers.Failing()
	if len(failing) == 0 || len(failing) < n.c.Alertmanagers.Count() {
		return ""
	}
	return failing[0].Err.Error()
}

// CheckDelivery returns an error if a firing notification of any node is overdue, or if the ledger has no quorum.
func (n *Notifier) CheckDelivery(ctx context.Context) error {
	entries, err := n.c.Ledger.Read(ctx, outbound.LedgerKey{})
	if err == nil && countOverdue(n.c, entries) > 0 {
		return fault.New(fault.Unavailable, "notice_owed", "the webhook has not accepted a notification for minutes")
	}
	return err
}

// countOverdue goes by the time at which an alert fired: that of its entry changes with each renewal.
func countOverdue(c Config, entries []outbound.LedgerEntry) (count int) {
	now := c.Clock.Now()
	for _, e := range entries {
		overdue := e.Phase == notification.Pending && now.Sub(e.Fired) > overdueAfter
		if overdue && !c.Silencer.Mute(labelsOf(c.Decorator, notification.IdentityOf(e.Alert))) {
			count++
		}
	}
	return count
}
