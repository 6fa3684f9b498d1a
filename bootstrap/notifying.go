package bootstrap

import (
	"cmp"
	"context"
	"net"
	"net/url"
	"strings"

	"github.com/raftmetrics/raftmetrics/adapters/notifier/alertmanagers"
	"github.com/raftmetrics/raftmetrics/adapters/notifier/webhook"
	"github.com/raftmetrics/raftmetrics/adapters/system"
	"github.com/raftmetrics/raftmetrics/application/cluster/owners"
	"github.com/raftmetrics/raftmetrics/application/health"
	"github.com/raftmetrics/raftmetrics/application/monitoring"
	"github.com/raftmetrics/raftmetrics/application/notify"
	"github.com/raftmetrics/raftmetrics/application/notify/delivery"
	"github.com/raftmetrics/raftmetrics/application/notify/ledger"
	"github.com/raftmetrics/raftmetrics/application/notify/trial"
	"github.com/raftmetrics/raftmetrics/application/routing"
	"github.com/raftmetrics/raftmetrics/application/rules"
	"github.com/raftmetrics/raftmetrics/bootstrap/config"
	"github.com/raftmetrics/raftmetrics/domain/alerting/notification"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/target"
	"github.com/raftmetrics/raftmetrics/ports/workload"
)

// notifying holds the parts that send notifications.
type notifying struct {
	managers  alertmanagers.Sender
	store     *ledger.Ledger
	inFlight  *delivery.InFlight
	history   *delivery.History
	notifier  *notify.Notifier
	heartbeat *notify.Heartbeat
}

// externalURL returns the address at which people reach the cluster.
func (n *Node) externalURL() string {
	if n.config.ExternalURL != "" {
		return n.config.ExternalURL
	}
	scheme, _, _ := strings.Cut(n.config.LocalURL(), "://")
	if n.config.Role() != cluster.Embedded {
		return scheme + "://" + n.self().Address()
	}
	local, err := url.Parse(n.config.LocalURL())
	_, port, errPort := net.SplitHostPort(n.Addr().String())
	if err != nil || errPort != nil {
		return n.config.LocalURL()
	}
	return scheme + "://" + net.JoinHostPort(local.Hostname(), port)
}

// buildWebhook builds the client of ALERT_WEBHOOK_URL, and watches its template.
func (n *Node) buildWebhook() (err error) {
	if n.config.AlertWebhook == "" {
		return nil
	}
	path := n.config.AlertTemplate
	options := webhook.Options{
		ExternalURL: n.externalURL(), Templated: path != "", Logger: n.slogger(), Trial: n.config.AlertTrial,
	}
	n.webhook, err = webhook.New(string(n.config.AlertWebhook), options)
	if err != nil || path == "" {
		return err
	}
	err = n.reloader.Watch(&config.Files{
		Options: []string{monitoring.OptionTemplate}, Paths: []string{path}, KeepEmptied: true,
		Use: func(contents [][]byte) error {
			if err := n.webhook.UseTemplate(string(contents[0])); err != nil {
				return err
			}
			if err := n.webhook.TemplateWarning(); err != nil {
				n.logger.Warn().Err(err).Str("options", monitoring.OptionTemplate).
					Msg("the template fails on a sample alert")
			}
			n.templateDigest.Store(new(monitoring.Digest(string(contents[0]))))
			return nil
		},
	})
	if err != nil {
		n.logger.Error().Err(err).Str("options", monitoring.OptionTemplate).
			Msg("a file cannot be used; no notification is sent until it is fixed")
	}
	return nil
}

// buildNotifying builds what sends the alerts of the rules in a registry.
func (m *member) buildNotifying(registry *rules.Registry) (*notifying, error) {
	n, parts := m.node, &notifying{}
	store := ledger.New(m.ownRecorder(), m.writer, m.unrestrictedQueries.For(workload.State), m.clock)
	parts.inFlight = &delivery.InFlight{Self: n.self().ID(), Owners: m.owners, Clock: m.clock}
	parts.history = delivery.NewHistory(delivery.HistoryConfig{
		Node: n.self().ID().String(), Store: store, Clock: m.clock, Timer: n.clock, Observer: n.events,
	})
	c := notify.Config{
		Alertmanagers: &parts.managers, Ledger: store, Store: store, Silencer: m.silences, InFlight: parts.inFlight,
		Groups: notify.Groups{
			Registry: registry, Owners: m.owners, Shards: m.view.State().Blueprint().Shards,
			Configuration: monitoringConfiguration{m},
		},
		Decorator: alertmanagers.Decorator{Source: n.setup, ExternalURL: n.externalURL()},
		Clock:     m.clock, Timer: n.clock, Times: m.heartbeat, Entropy: system.Entropy{}, Observer: n.events,
	}
	if n.config.Role() != cluster.Embedded {
		c.Handover = owners.Handover
	}
	if n.webhook != nil {
		c.Webhook = n.webhook.WithHistory(parts.history)
	}
	if n.config.AlertTrial {
		parts.managers.Trial = true
		c.Ledger = trial.NewLedger(store, m.clock)
		c.Store = trial.Store{Next: store}
	}
	parts.store = store
	parts.notifier = notify.New(c)
	beat := notify.HeartbeatConfig{
		Ownership: m.owners, Rules: m.monitors, Configuration: monitoringConfiguration{m},
		Senders: []notify.DeliveryChecker{
			parts.notifier,
			routing.DeliveryCheck{Owners: m.owners},
			pagerCheck{m.monitoring},
			health.HangCheck{Reports: m.owners},
		},
		Clock: n.clock, Timer: n.clock, Observer: n.events,
	}
	if !n.config.AlertTrial {
		beat.Senders = append(beat.Senders, trial.DeliveryCheck{Owners: m.owners})
	}
	if address := string(n.config.AlertHeartbeat); address != "" {
		receiver, err := webhook.New(address, webhook.Options{Logger: n.slogger(), Trial: n.config.AlertTrial})
		if err != nil {
			return nil, err
		}
		beat.Receiver = receiver
	}
	parts.heartbeat = notify.NewHeartbeat(beat)
	return parts, nil
}

// monitoringConfiguration implements notify.Configuration.
type monitoringConfiguration struct{ m *member }

// IsLoaded implements notify.Configuration.
func (c monitoringConfiguration) IsLoaded() bool {
	return len(c.m.node.reloader.RejectedFiles()) == 0 && c.m.monitoring.loader.Err() == nil
}

// ClusterFailures implements notify.Configuration.
func (c monitoringConfiguration) ClusterFailures() []target.NodeFailures {
	return c.m.monitoring.inspector.ClusterFailures()
}

// notificationsPort implements inbound.Notifications.
type notificationsPort struct {
	*silences
	owners.Tester
	delivery.HistoryReader
}

func (m *member) notificationsPort() notificationsPort {
	// Clients read the history in their own class, so that they take no memory or slots from alerting.
	store := ledger.New(nil, nil, m.unrestrictedQueries, m.clock)
	return notificationsPort{
		m.silences, owners.Tester{Tracker: m.owners, Store: m.prober()}, delivery.HistoryReader{Store: store},
	}
}

type silences = notify.Silences

// runManagers sends to the Alertmanagers of PROMETHEUS_CONFIG until ctx ends.
func (m *member) runManagers(ctx context.Context) error {
	return m.monitoring.notifying.managers.Run(ctx, m.node.setup, m.node.slogger())
}

func (m *member) findUnnotified() string {
	own := health.NotificationsFail(m.monitoring.notifying.notifier.Failures())
	return cmp.Or(own, health.Undeliverable(m.owners.View()))
}

func (m *member) findDamagedNotifications() string {
	return health.NotificationsDamaged(m.monitoring.notifying.store.DamagedKinds())
}

func (m *member) findHeartbeatFails() string {
	return health.HeartbeatFails(m.monitoring.notifying.heartbeat.Failure())
}

func (n *Node) findTemplateFails() string {
	if n.webhook == nil {
		return ""
	}
	return health.TemplateFails(n.webhook.TemplateWarning())
}

// ofQueue adapts a rule about the webhook's queue to a health check.
func (n *Node) ofQueue(rule func(notification.QueueStatus) string) func() string {
	return n.ofMember(func(m *member) string { return rule(m.monitoring.notifying.notifier.QueueStatus()) })
}
