package bootstrap

import (
	"context"
	"slices"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/access"
	"github.com/raftmetrics/raftmetrics/adapters/format/payload"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/https"
	"github.com/raftmetrics/raftmetrics/application/cluster/join"
	"github.com/raftmetrics/raftmetrics/application/cluster/options"
	"github.com/raftmetrics/raftmetrics/application/health"
	"github.com/raftmetrics/raftmetrics/application/monitoring"
	"github.com/raftmetrics/raftmetrics/bootstrap/config"
)

const (
	// notifyAfter is how long receivers of notifications may fail: they are restarted at times.
	notifyAfter  = 10 * time.Second
	clusterAfter = health.ClusterAfter
	// oversizeAfter is how long a node may be unable to trim: the archive looks for days to drop once a minute.
	oversizeAfter = 2 * time.Minute
)

// checks returns the conditions that /health lists as problems: those of application/health, and those of monitoring.
func (n *Node) checks() []health.Check {
	const rerouted = "notifications_rerouted"
	return slices.Concat(n.inspector.Checks(), n.archiveChecks(), health.QuarantineChecks(n.quarantine), []health.Check{
		{Code: "retention_size", After: oversizeAfter, Find: n.ofMember(
			func(m *member) string { return m.trimmer.FindExceeded() },
		)},
		{Code: "option_changed", Find: n.ofMember(func(m *member) string { return m.options.FindChanged() })},
		{Code: "retention_ignored", Informational: true, Find: n.ofMember(
			func(m *member) string { return m.options.FindIgnored(options.RetentionName) },
		)},
		{Code: "retention_size_ignored", Informational: true, Find: n.ofMember(
			func(m *member) string { return m.options.FindIgnored(options.RetentionSizeName) },
		)},
		{Code: "auth_token_differs", After: clusterAfter, Informational: true, Find: n.ofMember(
			func(m *member) string { return health.TokensDiffer(m.owners.View()) },
		)},
		{Code: "trial_mode", Informational: true, Find: n.inspect((*monitoring.Inspector).TrialMode)},
		{Code: "duplicate_node", Find: func() string { return health.DuplicateNodes(n.keyring.Duplicates()) }},
		{Code: "second_cluster", Rejects: true, Find: n.ofMember(func(m *member) string { return m.rivals.Find() })},
		{Code: "hosts_outside_cluster", After: clusterAfter, Find: n.ofMember(
			func(m *member) string { return m.recruiter.FindOutsiders() },
		)},
		{Code: "prometheus_failing", After: clusterAfter, Find: n.inspect((*monitoring.Inspector).ConfigurationFails)},
		{Code: "jobs_without_targets", After: downAfter, Informational: true, Find: n.inspect(
			(*monitoring.Inspector).EmptyJobs,
		)},
		{Code: "prometheus_left_out", Informational: true, Find: n.findIgnoredConfig},
		{Code: "rules_stalled", Find: n.inspect((*monitoring.Inspector).RulesStalled)},
		{Code: "rules_behind", After: behindAfter, Find: n.inspect((*monitoring.Inspector).RulesBehind)},
		{Code: "rules_failing", Find: n.inspect((*monitoring.Inspector).RulesFailing)},
		{Code: "matchers_outdated", Find: n.ofMember((*member).findOutdatedMatchers)},
		{Code: "ranges_too_short", Informational: true, Find: n.ofMember((*member).findShortRanges)},
		{Code: "remote_write_behind", Find: n.inspect((*monitoring.Inspector).SendingBehind)},
		{Code: "remote_write_lost", Find: n.inspect((*monitoring.Inspector).SendingLoses)},
		{Code: "external_labels_differ", After: setupAfter, Find: n.inspect((*monitoring.Inspector).SentLabelsDiffer)},
		{Code: "otlp_series_shared", Informational: true, Find: n.server.FindSharedSeries},
		{Code: "senders_separated", Informational: true, Find: n.ofMember(
			func(m *member) string { return m.senders.Find() },
		)},
		{Code: "targets_down", After: downAfter, Informational: true, Find: n.inspect(
			(*monitoring.Inspector).TargetsDown,
		)},
		{Code: "targets_loopback", Find: n.inspect((*monitoring.Inspector).LoopbackTargets)},
		{Code: "prometheus_differs", After: setupAfter, Find: n.inspect((*monitoring.Inspector).PrometheusDiffers)},
		{Code: "receivers_differ", After: setupAfter, Find: n.inspect((*monitoring.Inspector).ReceiversDiffer)},
		{Code: "monitoring_unassigned", After: clusterAfter, Find: n.inspect((*monitoring.Inspector).Unassigned)},
		{Code: rerouted, After: notifyAfter, Informational: true, Find: n.inspect(
			(*monitoring.Inspector).Rerouted,
		)},
		{Code: "notifications_fail", After: notifyAfter, Follows: rerouted, Find: n.ofMember((*member).findUnnotified)},
		{Code: "notifications_backlog", Find: n.ofQueue(health.WebhookBacklog)},
		{Code: "notifications_dropped", Find: n.ofQueue(health.NotificationsDropped)},
		{Code: "notifications_damaged", Find: n.ofMember((*member).findDamagedNotifications)},
		{Code: "template_fails", Informational: true, Find: n.findTemplateFails},
		{Code: "routing_placeholder", Informational: true, Find: n.routes.FindPlaceholders},
		{Code: "routing_fails", After: notifyAfter, Follows: rerouted, Find: n.inspect(
			(*monitoring.Inspector).RoutingFails,
		)},
		{Code: "heartbeat_fails", After: downAfter, Find: n.ofMember((*member).findHeartbeatFails)},
	})
}

// ofMember returns a check that finds nothing until the node is a member of a cluster.
func (n *Node) ofMember(find func(*member) string) func() string {
	return func() string {
		if m := n.member.Load(); m != nil {
			return find(m)
		}
		return ""
	}
}

// watchProblems keeps the problems in /health up to date, and logs when one begins or ends, until ctx ends.
func (n *Node) watchProblems(ctx context.Context) error {
	n.health.Watch(ctx, n.clock.Beat(), n.checks(), n.events.ProblemChanged)
	return nil
}

// buildHealth gives the health checks the parts of the member.
func (m *member) buildHealth() {
	c := m.node.config
	m.health = &health.Member{
		View: m.view, Cluster: m.heartbeat, Locator: m.locator, Replicas: m.replication, Damage: m.replicas,
		Storage: m.storage.shards, Leader: m.local, Keys: m.machine, Retention: m.retention, Backups: m.schedule,
		FlushFailures: &m.flushFailures, CompactionFailures: &m.compactionFailures, Space: m,
		SeriesCache: m.node.series, MemoryBytes: m.node.config.Memory.Machine,
		RepairAfter: c.RepairAfter, MemtableBytesMax: m.storage.memtableBytesMax,
		SeriesPerShard: c.SeriesPerShard, SeriesPerMetric: c.SeriesPerMetric,
		Reports: m.owners, Steps: m.node.watchdog, LogTailDiscarded: m.storage.log.TailDiscarded(),
		AuxiliaryMetrics: []string{payload.ExemplarsMetric, payload.MetadataMetric},
		Files:            m.storage.files,
		Self:             m.node.self().ID(),
	}
}

// clusterStatus implements health.ClusterStatus.
type clusterStatus struct {
	health.ClusterStatus
	rivals *join.Rivals
}

// Bypassed implements health.ClusterStatus.
func (c clusterStatus) Bypassed() bool { return c.ClusterStatus.Bypassed() || c.rivals.Err() != nil }

// credentials implements health.Credentials.
type credentials struct {
	*config.Reloader
	tokens      *access.Tokens
	certificate *https.Certificate // nil for plain HTTP
}

// CertificateExpiry implements health.Credentials.
func (c credentials) CertificateExpiry() (time.Time, bool) {
	if c.certificate == nil {
		return time.Time{}, false
	}
	return c.certificate.Expiry(), true
}

// TokenEnds implements health.Credentials.
func (c credentials) TokenEnds(before time.Time) (ends []health.TokenEnd) {
	for _, e := range c.tokens.Expiries(before) {
		ends = append(ends, health.TokenEnd(e))
	}
	return ends
}
