package webhook

import (
	"context"
	"errors"
	"strings"

	"github.com/raftmetrics/raftmetrics/domain/alerting/notification"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// historyName stands for the webhook among the receivers of alertmanager.yml.
const historyName = "ALERT_WEBHOOK_URL"

// WithHistory returns a webhook that records the outcome of each request.
func (w *Webhook) WithHistory(history outbound.NotificationHistory) outbound.Webhook {
	return recorded{next: w, history: history}
}

type recorded struct {
	next    *Webhook
	history outbound.NotificationHistory
}

// Post implements outbound.Webhook.
func (r recorded) Post(ctx context.Context, n notification.Notification) error {
	err := r.next.Post(ctx, n)
	o := notification.Attempt{
		Receiver: historyName, Integration: "webhook", Result: notification.ResultDelivered,
		Alerts: []notification.SentAlert{{Labels: n.Labels, Resolved: !n.Fires()}},
	}
	switch {
	case errors.Is(err, outbound.ErrEmptyNotification):
		return err
	case err != nil:
		o.Result = notification.ResultFailed
		// The response may echo a secret of the template.
		o.Cause, _, _ = strings.Cut(fault.From(err).Message(), excerptSeparator+`"`)
	case r.next.options.Trial:
		o.Result = notification.ResultWithheld
	}
	r.history.Record(o)
	return err
}
