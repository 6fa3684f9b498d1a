package bootstrap

import (
	"context"
	"errors"
	"strings"
	"time"

	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/labels"

	"github.com/raftmetrics/raftmetrics/adapters/httpapi/prometheus"
	"github.com/raftmetrics/raftmetrics/adapters/promconfig"
	"github.com/raftmetrics/raftmetrics/application/monitoring"
	"github.com/raftmetrics/raftmetrics/domain/target"
)

// nodeProcess implements prometheus.Process.
type nodeProcess struct {
	node    *Node
	setup   *promconfig.Source
	started time.Time
}

// newProcess returns the process of a node that has loaded its files.
func newProcess(n *Node) nodeProcess {
	p := nodeProcess{node: n, setup: n.setup, started: n.clock.Now()}
	if p.setup == nil {
		p.setup = promconfig.NewSource("", n.slogger())
	}
	return p
}

// Status implements prometheus.Process.
func (p nodeProcess) Status() prometheus.ProcessStatus {
	n, c := p.node, p.node.config
	status := prometheus.ProcessStatus{
		Started: p.started, Loaded: p.setup.Current().Loaded,
		Valid: !n.reloader.IsRejected(monitoring.OptionPrometheus) && len(p.setup.Failures()) == 0,
		Flags: map[string]string{
			"config.file": c.PrometheusConfig, "storage.tsdb.path": n.directory,
			"web.listen-address": n.Addr().String(), "web.external-url": target.Redact(n.externalURL()),
			"enable-feature":       strings.Join(c.EnableFeature, ","),
			"query.lookback-delta": model.Duration(c.QueryLookback).String(),
			"query.timeout":        model.Duration(c.QueryTimeout).String(),
		},
	}
	if c.AlertRouting != "" || c.AlertWebhook != "" {
		status.Flags["alertmanager.built-in"] = "true"
	}
	if m := n.member.Load(); m != nil {
		status.Retention = m.view.State().Retention().Default
		status.Flags["storage.tsdb.retention.size"] = m.view.State().Retention().Size.String()
	}
	return status
}

// Configuration implements prometheus.Process.
func (p nodeProcess) Configuration() (string, error) { return p.setup.Current().Redacted() }

// ExternalLabels implements prometheus.Process.
func (p nodeProcess) ExternalLabels() labels.Labels {
	return p.setup.Current().Config.GlobalConfig.ExternalLabels
}

// Reload implements prometheus.Process.
func (p nodeProcess) Reload(ctx context.Context) error {
	errs := []error{p.node.reloader.Reload(ctx)}
	for _, failure := range p.setup.Failures() {
		errs = append(errs, errors.New(failure.Reason))
	}
	return errors.Join(errs...)
}
