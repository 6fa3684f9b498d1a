package outbound

import (
	"context"

	"github.com/raftmetrics/raftmetrics/domain/alerting/notification"
)

// Alertmanagers are the servers that group alerts and pass them on.
type Alertmanagers interface {
	// Send queues notices for each of them, and returns at once. Where a queue is full, the oldest ones are dropped: as long as
	// an alert lasts, its notice is repeated.
	Send(notifications []notification.Notification)
	// Try sends a notice to each of them now, and returns what they answered.
	Try(ctx context.Context, n notification.Notification) []notification.Response
	// Count returns, at once, how many there are.
	Count() int
	// Failing returns, at once, those of them that did not take what was sent last. If some are configured and none
	// is found, it returns one item that says so.
	Failing() []notification.Response
}

// Webhook is the address that gets a request for each change of an alert.
type Webhook interface {
	// Post returns nil once the receiver has taken the notice. Errors of the kinds Unavailable, Timeout and Exhausted pass; after
	// others it will never take this one. No error has the address.
	Post(ctx context.Context, n notification.Notification) error
}
