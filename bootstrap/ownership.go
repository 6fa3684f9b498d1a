package bootstrap

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"slices"

	"github.com/raftmetrics/raftmetrics/adapters/telemetry"
	"github.com/raftmetrics/raftmetrics/application/health"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/ownership"
	"github.com/raftmetrics/raftmetrics/domain/target"
)

// The options that nodes compare.
const (
	optionPrometheus = "PROMETHEUS_CONFIG"
	optionWebhook    = "ALERT_WEBHOOK_URL"
	optionTemplate   = "ALERT_WEBHOOK_TEMPLATE"
	optionHeartbeat  = "ALERT_HEARTBEAT_URL"
)

// localMonitoring implements owners.Local.
type localMonitoring struct{ member *member }

// Status implements owners.Local.
func (l localMonitoring) Status() ownership.Status {
	n := l.member.node
	s := ownership.Status{
		Delivery: l.member.monitoring.notifying.notifier.Delivery(),
		Failures: l.member.ownFailures(),
		DiskFull: n.diskIsFull.Load(),
		Settings: map[string]string{
			optionPrometheus: n.setupDigest(),
			optionWebhook:    digestOf(string(n.config.AlertWebhook)),
			optionHeartbeat:  digestOf(string(n.config.AlertHeartbeat)),
		},
		Rejected: n.reloader.IsRejected(optionPrometheus) || n.reloader.IsRejected(optionTemplate),
	}
	if n.setup != nil {
		for _, job := range n.setup.Current().Config.ScrapeConfigs {
			s.Jobs = append(s.Jobs, target.ErrorText(job.JobName))
		}
	}
	if digest := n.templateDigest.Load(); digest != nil {
		s.Settings[optionTemplate] = *digest
		s.Files++
	}
	if s.Settings[optionPrometheus] != "" {
		s.Files++
	}
	return s
}

// digestOf returns a digest by which nodes compare a value without revealing it, or "" for an empty value.
func digestOf(value string) string {
	if value == "" {
		return ""
	}
	sum := sha256.Sum256([]byte(value))
	return hex.EncodeToString(sum[:8])
}

// settings returns the digests of the options of the live nodes that report them.
func (m *member) settings() map[cluster.NodeID]map[string]string {
	settings := map[cluster.NodeID]map[string]string{}
	for _, r := range m.owners.View().Live {
		if r.Settings != nil {
			settings[r.Node] = r.Settings
		}
	}
	return settings
}

// findSetupsDiffer includes nodes of release 078e8c6 on the leader of the meta group, to which they send their digest.
func (m *member) findSetupsDiffer() string {
	settings := m.settings()
	reports, _ := m.balancer.Reports(context.Background()) // there are none on other nodes
	for _, r := range reports {
		isLegacy := func(live ownership.Report) bool { return live.Node == r.Node && live.Legacy }
		if r.Version != "" && slices.ContainsFunc(m.owners.View().Live, isLegacy) {
			settings[r.Node] = map[string]string{optionPrometheus: r.Setup}
		}
	}
	return health.SettingsDiffer(settings, optionPrometheus)
}

func (m *member) findReceiversDiffer() string {
	return health.SettingsDiffer(m.settings(), optionWebhook, optionTemplate, optionHeartbeat)
}

func (m *member) findUnassigned() string { return health.Unassigned(m.owners.View().Gaps()) }
func (m *member) findLinksDown() string  { return health.LinksDown(m.owners.View().CutLinks()) }
func (m *member) findRerouted() string   { return health.Rerouted(m.owners.View()) }

// showOwnership adds the metrics of ownership. Call it once.
func (m *member) showOwnership() {
	t := m.node.metrics
	t.Watch(telemetry.LinksDown, func() float64 { return float64(m.owners.Cuts(m.node.self().ID())) })
	t.Watch(telemetry.MonitoringUnassigned, func() (tasks float64) {
		for _, g := range m.owners.View().Gaps() {
			for _, count := range g.Tasks {
				tasks += float64(count)
			}
		}
		return tasks
	})
	t.Watch(telemetry.MonitoringDiffers, func() float64 {
		if health.SettingsDiffer(m.settings(), optionPrometheus) == "" && m.findReceiversDiffer() == "" {
			return 0
		}
		return 1
	})
}
