package telemetry

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/raftmetrics/raftmetrics/domain/alerting/notification"
)

// WatchWebhook adds the metrics of the webhook's queue. Call it once.
func (t *Telemetry) WatchWebhook(read func() notification.QueueStatus) {
	t.Watch(WebhookBacklog, func() float64 { return float64(read().Backlog) })
	t.Watch(WebhookBacklogAge, func() float64 { return read().OldestAge.Seconds() })
	d := lookUp(WebhookNotifications, counter)
	for outcome := range notification.Outcomes {
		options := prometheus.CounterOpts{
			Name: string(WebhookNotifications), Help: d.help,
			ConstLabels: prometheus.Labels{d.labels[0]: outcome.String()},
		}
		t.registry.MustRegister(prometheus.NewCounterFunc(options, func() float64 {
			return float64(read().Counts[outcome])
		}))
	}
}
