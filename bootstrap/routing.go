package bootstrap

import (
	"bytes"
	"context"
	"slices"

	"github.com/raftmetrics/raftmetrics/adapters/notifier/alertmanagers"
	"github.com/raftmetrics/raftmetrics/adapters/notifier/router"
	"github.com/raftmetrics/raftmetrics/application/cluster/owners"
	"github.com/raftmetrics/raftmetrics/application/monitoring"
	"github.com/raftmetrics/raftmetrics/application/notify/trial"
	"github.com/raftmetrics/raftmetrics/application/routing"
	"github.com/raftmetrics/raftmetrics/bootstrap/config"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
)

// watchRouting loads ALERTMANAGER_CONFIG, and reloads it when it or one of its templates changes. An invalid file
// changes nothing, and is a problem in /health.
func (n *Node) watchRouting() {
	path := n.config.AlertRouting
	if path == "" {
		return
	}
	n.routes.Trial = n.config.AlertTrial
	n.routes.Keys = n.config
	err := n.reloader.Watch(&config.Files{
		Options: []string{monitoring.OptionRouting}, Paths: []string{path}, KeepEmptied: true,
		More: func(content []byte) []string { return router.TemplateFiles(path, content) },
		Use: func(contents [][]byte) error {
			if slices.ContainsFunc(contents, func(content []byte) bool { return content == nil }) {
				return nil // Load would read the template that Files has rejected.
			}
			digest := monitoring.Digest(string(bytes.Join(contents, []byte{0})))
			return n.routes.Load(path, digest, n.externalURL(), n.slogger())
		},
	})
	if err != nil {
		n.logger.Error().Err(err).Str("options", monitoring.OptionRouting).
			Msg("a file cannot be used; the node starts without it")
	}
}

// buildRouting builds the router and Alertmanager's API. The feed passes the alerts of rules on to the notifier.
func (m *member) buildRouting(mon *monitor) {
	n := m.node
	decorator := alertmanagers.Decorator{Source: n.setup, ExternalURL: n.externalURL()}
	mon.feed = routing.NewFeed(routing.FeedConfig{
		Next: mon.notifying.notifier, Owners: m.owners, Shards: m.view.State().Blueprint().Shards,
		Decorator: decorator, Clock: m.clock,
	})
	mon.router = &router.Router{
		Source: &n.routes, Silencer: m.silences, Clock: m.clock, Logger: n.slogger(), Metrics: router.NewMetrics(),
		History: mon.notifying.history,
	}
	c := routing.Config{
		Node: n.self().ID().String(), Router: mon.router, Store: mon.notifying.store, Owners: m.owners,
		Peers: m.members, Silences: m.silences, Decorator: decorator, Clock: m.clock, Timer: n.clock,
		Observer: n.events, InFlight: mon.notifying.inFlight, Watchdog: n.loops,
	}
	if n.config.Role() != cluster.Embedded {
		c.Handover = owners.Handover
	}
	if n.config.AlertTrial {
		c.TrialLog = trial.Store{Next: c.Store}
	}
	mon.routing = routing.New(c)
}

// runRouting routes alerts until ctx ends, if ALERTMANAGER_CONFIG is set.
func (m *member) runRouting(ctx context.Context) error {
	if m.node.config.AlertRouting == "" {
		<-ctx.Done()
		return nil
	}
	return m.monitoring.supervisor.WhenAlerting(m.monitoring.routing.Run)(ctx)
}
