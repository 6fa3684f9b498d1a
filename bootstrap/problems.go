package bootstrap

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/format/payload"
	"github.com/raftmetrics/raftmetrics/adapters/rpc/link"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb"
	"github.com/raftmetrics/raftmetrics/application/health"
	"github.com/raftmetrics/raftmetrics/application/monitoring"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

const (
	// memtableFullAfter is how long recent samples may take nearly all of their memory: short peaks are normal.
	memtableFullAfter = 30 * time.Second
	// mixedVersionsAfter is how long an upgrade may take.
	mixedVersionsAfter = 24 * time.Hour
	// notifyAfter is how long receivers of notifications may fail: they are restarted at times.
	notifyAfter = 10 * time.Second
	// clusterAfter is how long a change in the cluster may take before it is a problem.
	clusterAfter = 5 * time.Second
	// aheadMax is how far samples may be ahead of the cluster's time before somebody should look at them: they stay the newest
	// of their series until then, and no retention reaches them.
	aheadMax = 24 * time.Hour
	// aheadLooks is the time between two looks at all series.
	aheadLooks = 10 * time.Second
)

// checks are the conditions that /health lists in problems. To add one, add it here, what it judges and says to
// application/health/rules.go, and, if monitoring should see it, a metric in package telemetry and an alert in deploy/alerts.yml.
func (n *Node) checks() []health.Check {
	return []health.Check{
		{Code: diskFull, Rejects: true, Find: n.findDiskFull},
		{Code: "disk_filling", Find: n.findDiskFilling()},
		{Code: "shards_unavailable", Rejects: true, Find: n.findImpeded},
		{Code: "not_a_member", Rejects: true, Find: n.ofMember((*member).findRejection)},
		{Code: "replica_corrupt", After: clusterAfter, Find: n.ofMember((*member).findCorrupt)},
		{Code: "log_shortened", Notification: true, Find: n.ofMember((*member).findShortened)},
		{Code: "under_replicated", After: clusterAfter, Find: n.ofMember((*member).findUnderReplicated)},
		{Code: "copies_made", Notification: true, After: clusterAfter, Find: n.ofMember((*member).findCopying)},
		{Code: "nodes_silent", After: clusterAfter, Find: n.ofMember((*member).findSilent)},
		{Code: "link_down", After: clusterAfter, Find: n.inspect((*monitoring.Inspector).LinksDown)},
		{Code: "clock_offset", After: clusterAfter, Find: n.ofMember((*member).findClockOffset)},
		{Code: "samples_ahead", Notification: true, Find: n.findAhead()},
		{Code: "clock_jumped", After: clusterAfter, Find: n.ofMember((*member).findClockJump)},
		{Code: "retention_pattern", Find: n.ofMember((*member).findRetentionPattern)},
		{Code: "memtable_full", After: memtableFullAfter, Find: n.ofMember((*member).findMemtableFull)},
		{Code: "series_limit", Find: n.ofMember((*member).findSeriesLimit)},
		{Code: "idempotency_window_full", Find: n.ofMember((*member).findKeysFull)},
		{Code: "certificate_expires", Find: n.findCertificateExpiry},
		{Code: "file_refused", Find: n.findRejectedFile},
		{Code: "prometheus_failing", After: clusterAfter, Find: n.inspect((*monitoring.Inspector).ConfigurationFails)},
		{Code: "jobs_without_targets", After: downAfter, Notification: true, Find: n.inspect((*monitoring.Inspector).EmptyJobs)},
		{Code: "prometheus_left_out", Notification: true, Find: n.findIgnoredConfig},
		{Code: "secrets_exposed", Find: n.findExposedFile},
		{Code: "development_token_exposed", Find: n.findExposedToken},
		{Code: "token_ends", Find: n.findTokenEnd},
		{Code: "flush_failed", Find: n.ofMember((*member).findFlushFailed)},
		{Code: "merge_failed", Find: n.ofMember((*member).findMergeFailed)},
		{Code: "backup_failed", Find: n.ofMember((*member).findBackupFailed)},
		{Code: "rules_behind", After: behindAfter, Find: n.inspect((*monitoring.Inspector).RulesBehind)},
		{Code: "rules_failing", After: clusterAfter, Find: n.inspect((*monitoring.Inspector).RulesFailing)},
		{Code: "targets_down", After: downAfter, Notification: true, Find: n.inspect((*monitoring.Inspector).TargetsDown)},
		{Code: "prometheus_differs", After: setupAfter, Find: n.inspect((*monitoring.Inspector).PrometheusDiffers)},
		{Code: "receivers_differ", After: setupAfter, Find: n.inspect((*monitoring.Inspector).ReceiversDiffer)},
		{Code: "monitoring_unassigned", After: clusterAfter, Find: n.inspect((*monitoring.Inspector).Unassigned)},
		{Code: "notifications_rerouted", After: notifyAfter, Notification: true, Find: n.inspect((*monitoring.Inspector).Rerouted)},
		{Code: "notifications_fail", After: notifyAfter, Find: n.ofMember((*member).findUnnotified)},
		{Code: "heartbeat_fails", After: downAfter, Find: n.ofMember((*member).findHeartbeatFails)},
		{Code: "mixed_versions", After: mixedVersionsAfter, Find: n.ofMember((*member).findMixedVersions)},
	}
}

// ofMember returns a function that finds nothing until the node is a member of a cluster.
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

// findDiskFull also updates diskIsFull.
func (n *Node) findDiskFull() (problem string) {
	if free := n.diskFree(); free != nil {
		problem = health.DiskFull(*free, duckdb.DiskFreeBytesMinDefault)
	}
	n.diskIsFull.Store(problem != "")
	return problem
}

// findDiskFilling returns a function that remembers the course of the free space.
func (n *Node) findDiskFilling() func() string {
	var forecast health.Forecast
	return func() string {
		if free := n.diskFree(); free != nil {
			return forecast.DiskFilling(n.clock.Monotonic(), *free, duckdb.DiskFreeBytesMinDefault)
		}
		return ""
	}
}

func (n *Node) findImpeded() string {
	h := n.health.Health(context.Background())
	if h.Status != inbound.Degraded {
		return ""
	}
	ids := make([]shard.ID, len(h.Impeded))
	for i, id := range h.Impeded {
		ids[i] = shard.ID(id)
	}
	var severed map[shard.ID]cluster.NodeID
	if m := n.member.Load(); m != nil {
		severed = m.locator.Severed()
	}
	return health.ShardsUnavailable(ids, severed)
}

func (m *member) findRejection() string { return health.NotAMember(m.heartbeat.Rejection()) }
func (m *member) findCorrupt() string {
	return health.ReplicaCorrupt(m.replicas.Corrupt(), m.replicas.Diverged())
}
func (m *member) findShortened() string { return health.LogShortened(m.replicas.TailLost()) }

// isGrowing reports whether copies are missing for no other reason than that they are new: a node has come, or one goes.
func (m *member) isGrowing() bool {
	overdue, _ := m.heartbeat.Overdue()
	return m.heartbeat.HasLeader() && len(m.heartbeat.SilentNodes()) == 0 && len(overdue) == 0
}

func (m *member) findCopying() string {
	if !m.isGrowing() {
		return ""
	}
	return health.CopiesMade(m.heartbeat.UnderReplicated(), m.heartbeat.ShardCount())
}

func (m *member) findUnderReplicated() string {
	if m.isGrowing() {
		return ""
	}
	return health.UnderReplicated(m.heartbeat.UnderReplicated(), m.heartbeat.HasLeader(), m.node.config.RepairAfter)
}

func (m *member) findSilent() string {
	var silent []cluster.Node
	for _, id := range m.heartbeat.SilentNodes() {
		if advice := adviseOnRelease(m.locator.Failure(id)); advice != "" {
			return advice
		}
		if n, known := m.view.State().Node(id); known {
			silent = append(silent, n)
		}
	}
	return health.NodesSilent(silent, m.heartbeat.HasLeader())
}

// adviseOnRelease says what to do about a node that could not be called because its release has other links, nothing after
// another failure.
func adviseOnRelease(failure error) string {
	if r, ok := errors.AsType[*link.RejectionError](failure); ok && r.Reason == link.WrongVersion {
		return r.Message
	}
	return ""
}

// findMixedVersions finds something on the leader of the meta group only, which gets the reports of all nodes.
func (m *member) findMixedVersions() string {
	reports, err := m.balancer.Reports(context.Background())
	if err != nil {
		return ""
	}
	return health.MixedVersions(reports)
}

func (m *member) findClockOffset() string { return health.ClockOffset(m.heartbeat.ClockOffset()) }

func (m *member) findClockJump() string {
	now, _ := m.heartbeat.ClusterTime()
	return health.ClockJumped(now, m.retentionBehind())
}

func (m *member) findRetentionPattern() string {
	if mistake := m.retention.MistakenPattern(); mistake != "" {
		return "a retention rule does not apply to the metrics that it was meant for: " + mistake +
			"; correct it with raftmetrics retention set"
	}
	return ""
}

// retentionBehind returns by how much the retention time is behind the cluster's clocks. It is 0 if either is unknown, and if
// the time is behind where everything is kept.
func (m *member) retentionBehind() time.Duration {
	now, known := m.heartbeat.ClusterTime()
	retained := m.heartbeat.Retained().At
	if !known || retained == 0 {
		return 0
	}
	if now > retained && m.view.Retention().IsZero() {
		return 0
	}
	return now.Time().Sub(retained.Time())
}

func (m *member) findMemtableFull() string {
	return health.MemtableFull(m.storage.shards.MemtableBytes(), m.storage.memtableMax)
}

// findSeriesLimit looks for the metric and the shard with most series.
func (m *member) findSeriesLimit() string {
	var name metric.Metric
	ofMetric, ofShard := 0, 0
	var metricIn, full shard.ID
	for _, s := range m.replication.Shards() {
		if largest, series := m.storage.shards.LargestMetric(s.Shard); series > ofMetric {
			name, ofMetric, metricIn = largest, series, s.Shard
		}
		if stored := m.storage.shards.CountSeries(s.Shard).Stored; stored > ofShard {
			ofShard, full = stored, s.Shard
		}
	}
	if found := health.SeriesOfMetric(name, metricIn, ofMetric, m.node.config.SeriesPerMetric); found != "" {
		return found
	}
	return health.SeriesOfShard(full, ofShard, m.node.config.SeriesPerShard)
}

// findKeysFull looks for a shard that can't remember more idempotency keys.
func (m *member) findKeysFull() string {
	for _, s := range m.replication.Shards() {
		if found := health.KeysFull(s.Shard, m.machine.KeysUsed(s.Shard)); found != "" {
			return found
		}
	}
	return ""
}

// findCertificateExpiry finds nothing while clients use plain HTTP.
func (n *Node) findExposedToken() string {
	if !n.server.DevelopmentTokenExposed() {
		return ""
	}
	return "a request with the public development token came through a proxy, so every client of the proxy can " +
		"administer this node; set AUTH_TOKEN and restart it"
}

func (n *Node) findCertificateExpiry() string {
	if n.certificate == nil {
		return ""
	}
	return health.CertificateExpires(n.clock.Now(), n.certificate.Expiry())
}

func (n *Node) findTokenEnd() string {
	now := n.clock.Now()
	var ends []health.TokenEnd
	for _, e := range n.tokens.Expiries(now.Add(health.EndsSoon)) {
		ends = append(ends, health.TokenEnd(e))
	}
	return health.TokenEnds(now, ends)
}

func (m *member) findFlushFailed() string {
	if failed := m.flushFailures.Describe(m.replication); failed != "" {
		return "recent samples can't be written to their files, and fill the memory and the Raft log: " + failed
	}
	return ""
}

func (m *member) findMergeFailed() string {
	if failed := m.mergeFailures.Describe(m.replication); failed != "" {
		return "files can't be merged, and expired samples keep their space: " + failed
	}
	return ""
}

// findAhead returns a function that remembers what it found at the last look.
func (n *Node) findAhead() func() string {
	var found string
	var looked time.Duration
	return func() string {
		m, now := n.member.Load(), n.clock.Monotonic()
		if m != nil && (looked == 0 || now-looked >= aheadLooks) {
			found, looked = health.SamplesAhead(m.metricsAhead()), now
		}
		return found
	}
}

// metricsAhead returns the metrics whose newest sample in this node's replicas is after the returned time, which is aheadMax ahead
// of the latest time that it may be: clocks that were set back make no sample one of the future.
func (m *member) metricsAhead() (names []string, after metric.Timestamp) {
	now, known := m.heartbeat.Times().Latest()
	if !known {
		return nil, 0
	}
	after = now + metric.Timestamp(aheadMax.Microseconds())
	for _, s := range m.replication.Shards() {
		for _, name := range m.storage.shards.MetricsAfter(s.Shard, after) {
			if text := name.String(); text != payload.ExemplarsMetric && text != payload.MetadataMetric {
				names = append(names, text)
			}
		}
	}
	slices.Sort(names)
	return slices.Compact(names), after
}

func (n *Node) findRejectedFile() string {
	reasons := n.reloader.RejectedFiles()
	if len(reasons) == 0 {
		return ""
	}
	return "a file cannot be used, so what it held before stays in use, also tokens that it has no longer; mend it: " + strings.Join(reasons, "; ")
}

func (n *Node) findExposedFile() string {
	options := n.config.ExposedFiles()
	if len(options) == 0 {
		return ""
	}
	return fmt.Sprintf("every user of this machine can read the secrets in the file of %s; take that right away, by chmod o-r, and change the secrets",
		strings.Join(options, " and of "))
}
