package notify

import (
	"context"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/alerting/notification"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// trialLasts is when Alertmanagers take the alert for ended.
const trialLasts = time.Minute

// ErrNoReceiver is the error when nobody would get to know of alerts.
var ErrNoReceiver = fault.New(fault.Conflict, "no_receiver",
	"alerts are sent to nobody: set ALERT_WEBHOOK_URL, or name Alertmanagers in PROMETHEUS_CONFIG")

// TryNotifying sends a test alert from this node, as outbound.Node.TestAlert describes.
func (n *Notifier) TryNotifying(ctx context.Context) ([]notification.Response, error) {
	now := n.c.Clock.Now().UTC().Truncate(time.Millisecond)
	identity := map[string]string{"alertname": "TestAlert", "severity": "none"}
	labels, wanted := n.c.Complete(identity)
	if !wanted { // alert_relabel_configs drop it, and a test is to arrive
		labels = identity
	}
	one := notification.Notification{
		Group: "test", Identity: identity, Labels: labels, Fired: now, Until: now.Add(trialLasts), Source: n.c.Source("vector(1)"),
		Annotations: map[string]string{"summary": "This is a test of notifications: nothing is wrong."},
	}
	results := n.c.Alertmanagers.Try(ctx, one)
	if n.c.Webhook != nil {
		results = append(results, notification.Response{Receiver: "the webhook", Err: n.c.Webhook.Post(ctx, one)})
	}
	if len(results) == 0 {
		return nil, ErrNoReceiver
	}
	return results, nil
}
