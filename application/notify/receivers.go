package notify

import (
	"context"
	"errors"

	"github.com/raftmetrics/raftmetrics/application/notify/delivery"
	"github.com/raftmetrics/raftmetrics/domain/alerting/notification"
	"github.com/raftmetrics/raftmetrics/domain/ownership"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// observedWebhook records the outcome of each request.
type observedWebhook struct {
	next  outbound.Webhook
	state *delivery.State
	clock outbound.Clock
}

// Post implements outbound.Webhook.
func (w observedWebhook) Post(ctx context.Context, n notification.Notification) error {
	err := w.next.Post(ctx, n)
	if errors.Is(err, outbound.ErrEmptyNotification) {
		return err
	}
	w.state.Record(delivery.IsFailure(err), w.clock.Monotonic())
	return err
}

// Delivery returns whether this node can deliver to each kind of receiver. Call it regularly: it samples the state of
// the Alertmanagers.
func (n *Notifier) Delivery() (states [ownership.Receivers]ownership.Delivery) {
	now := n.c.Clock.Monotonic()
	if n.c.Webhook != nil {
		states[ownership.Webhook] = n.delivery[ownership.Webhook].At(now)
	}
	unsent := n.Unsent() != ""
	n.delivery[ownership.Alertmanagers].Record(unsent, now)
	if unsent || n.c.Alertmanagers.Count() > 0 {
		states[ownership.Alertmanagers] = n.delivery[ownership.Alertmanagers].At(now)
	}
	return states
}
