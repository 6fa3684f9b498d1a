package bootstrap

import (
	"context"

	"github.com/raftmetrics/raftmetrics/adapters/notifier/alertmanagers"
	"github.com/raftmetrics/raftmetrics/application/notify/lastresort"
)

func (m *member) prober() lastresort.Prober {
	return lastresort.Prober{Writer: m.writer, Shards: m.view.State().Blueprint().Shards.Count(), Timer: m.node.clock}
}

// buildLastResort builds the page of last resort, after the notifiers and the evaluator.
func (m *member) buildLastResort(mon *monitor) {
	n := m.node
	c := lastresort.Config{
		Self: n.self().ID(), Prober: m.prober(), Evaluator: mon.evaluator, Owners: m.owners,
		Alertmanagers: &mon.notifying.managers, Router: mon.router, Silencer: m.silences,
		Decorator: alertmanagers.Decorator{Source: n.setup, ExternalURL: n.externalURL()},
		Clock:     m.clock, Timer: n.clock.Beat(), Observer: n.events, Store: n.identity,
	}
	if n.webhook != nil {
		c.Webhook = n.webhook.WithHistory(mon.notifying.history)
	}
	mon.pager = lastresort.New(c)
}

// pagerCheck implements notify.DeliveryChecker for the heartbeat, which is built before the pager.
type pagerCheck struct{ monitor *monitor }

// CheckDelivery implements notify.DeliveryChecker.
func (c pagerCheck) CheckDelivery(context.Context) error { return c.monitor.pager.Outage() }

// runLastResort watches this node until ctx ends, unless ALERT_LAST_RESORT is off.
func (m *member) runLastResort(ctx context.Context) error {
	if !m.node.config.AlertLastResort {
		<-ctx.Done()
		return nil
	}
	return m.monitoring.pager.Run(ctx)
}
