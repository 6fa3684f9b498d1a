package bootstrap

import (
	"cmp"
	"context"
	"errors"
	"net"
	"net/url"
	"strings"

	"github.com/raftmetrics/raftmetrics/adapters/notifier/alertmanagers"
	"github.com/raftmetrics/raftmetrics/adapters/notifier/webhook"
	"github.com/raftmetrics/raftmetrics/application/cluster/owners"
	"github.com/raftmetrics/raftmetrics/application/health"
	"github.com/raftmetrics/raftmetrics/application/monitoring"
	"github.com/raftmetrics/raftmetrics/application/notify"
	"github.com/raftmetrics/raftmetrics/application/rules"
	"github.com/raftmetrics/raftmetrics/bootstrap/config"
	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/ownership"
	"github.com/raftmetrics/raftmetrics/domain/target"
)

// notifying sends people what rules find.
type notifying struct {
	managers alertmanagers.Sender
	notifier *notify.Notifier
	pulse    *notify.Pulse // nil without ALERT_HEARTBEAT_URL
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

// buildWebhook builds what calls ALERT_WEBHOOK_URL. A wrong template is a problem in /health, and nothing is sent until it is mended.
func (n *Node) buildWebhook() (err error) {
	if n.config.AlertWebhook == "" {
		return nil
	}
	template := n.config.AlertTemplate
	if n.webhook, err = webhook.New(string(n.config.AlertWebhook), n.externalURL(), template != ""); err != nil || template == "" {
		return err
	}
	failed := n.reloader.Watch(&config.Files{
		Options: []string{monitoring.OptionTemplate}, Paths: []string{template},
		Use: func(contents [][]byte) error {
			if err := n.webhook.UseTemplate(string(contents[0])); err != nil {
				return err
			}
			n.templateDigest.Store(new(monitoring.Digest(string(contents[0]))))
			return nil
		},
	})
	if failed != nil {
		n.logger.Error().Err(failed).Str("options", "ALERT_WEBHOOK_TEMPLATE").Msg("a file cannot be used; no notification is sent until it is mended")
	}
	return nil
}

// buildNotifying builds what sends the alerts of the rules in a book.
func (m *member) buildNotifying(book *rules.Registry) (*notifying, error) {
	n := &notifying{}
	shards := m.view.State().Blueprint().Shards
	c := notify.Config{
		Alertmanagers: &n.managers, Ledger: &notify.Ledger{Recorder: m.ownRecorder(), Queries: m.queries, Clock: m.clock},
		Leads: func(k rule.Key) bool {
			task, ok := rules.AlertingTask(shards, k)
			return ok && m.owners.Owns(task)
		},
		Removed:  func() func(rule.Key) bool { return m.removedGroups(book) },
		Complete: func(labels map[string]string) (map[string]string, bool) { return labels, true },
		Silenced: m.silences.Mute,
		Source:   func(expression string) string { return m.node.externalURL() + graphPath(expression) },
		Clock:    m.clock, Timer: m.node.clock, Times: m.heartbeat.Times, Report: m.problem,
	}
	if m.node.config.Role() != cluster.Embedded {
		c.Handover = owners.Handover
	}
	if w := m.node.webhook; w != nil {
		c.Webhook = w
	}
	if source := m.node.setup; source != nil {
		c.Complete = func(labels map[string]string) (map[string]string, bool) {
			return alertmanagers.Complete(source.Current().Config, labels)
		}
	}
	n.notifier = notify.New(c)
	if address := m.node.config.AlertHeartbeat; address != "" {
		to, err := webhook.New(string(address), "", false)
		if err != nil {
			return nil, err
		}
		n.pulse = notify.NewPulse(notify.PulseConfig{
			Leads:  func() bool { return m.owners.Owns(ownership.Task{Kind: ownership.Heartbeat}) },
			Groups: m.monitors.Groups, Delivering: m.delivering, Beat: to.Call, Clock: m.node.clock, Timer: m.node.clock, Report: m.problem,
		})
	}
	return n, nil
}

// delivering returns why some alert would not be raised or delivered, or nil.
func (m *member) delivering(ctx context.Context) error {
	if unassigned := m.monitoring.inspector.Unassigned(); unassigned != "" {
		return errors.New(unassigned)
	}
	if failure, found := target.Uncovered(m.monitoring.inspector.ClusterFailures()); found {
		return errors.New("a part of the monitoring configuration fails: " + failure.String())
	}
	return m.monitoring.notifying.notifier.Delivering(ctx)
}

// notificationsPort implements inbound.Notifications.
type notificationsPort struct {
	*silences
	*owners.Tracker
}

type silences = notify.Silences

// graphPath returns the path of a page that shows an expression, as Prometheus forms it.
func graphPath(expression string) string {
	return "/graph?g0.expr=" + url.QueryEscape(expression) + "&g0.tab=1"
}

// removedGroups returns what knows whether a group of alerting rules was removed from all nodes, or nil while this
// node may not know all of its own groups.
func (m *member) removedGroups(book *rules.Registry) func(rule.Key) bool {
	if len(m.node.reloader.RejectedFiles()) > 0 || m.monitoring.loader.Err() != nil {
		return nil
	}
	groups, _ := book.Groups()
	there := map[rule.Key]bool{}
	for _, g := range groups {
		for _, r := range g.Rules {
			there[g.Key()] = there[g.Key()] || r.Alert != ""
		}
	}
	view, shards := m.owners.View(), m.view.State().Blueprint().Shards
	return func(k rule.Key) bool {
		task, _ := rules.AlertingTask(shards, k)
		// Files that are set over the API are the same on all nodes, also on those that are down.
		return !there[k] && (strings.HasPrefix(k.File, rule.FileOfAPI("")) || view.Removed(task))
	}
}

// runManagers sends to the Alertmanagers of PROMETHEUS_CONFIG until ctx ends.
func (m *member) runManagers(ctx context.Context) error {
	if m.node.setup == nil {
		m.monitoring.notifying.managers.Use(nil) //nolint:contextcheck // there is nothing to run
		<-ctx.Done()
		return nil
	}
	return m.monitoring.notifying.managers.Run(ctx, m.node.setup, m.node.slogger())
}

// runPulse calls ALERT_HEARTBEAT_URL until ctx ends.
func (m *member) runPulse(ctx context.Context) error {
	if p := m.monitoring.notifying.pulse; p != nil {
		m.owners.Offer(ownership.Heartbeat, []uint64{0})
		return p.Run(ctx)
	}
	<-ctx.Done()
	return nil
}

// findUnnotified returns which receivers of notifications do not take them.
func (m *member) findUnnotified() string {
	if m.monitoring == nil {
		return ""
	}
	failing := m.monitoring.notifying.managers.Failing()
	reasons := make([]error, 0, len(failing)+1)
	for _, f := range failing {
		reasons = append(reasons, f.Err)
	}
	own := health.NotificationsFail(append(reasons, m.monitoring.notifying.notifier.Trouble()))
	return cmp.Or(own, health.Undeliverable(m.owners.View()))
}
