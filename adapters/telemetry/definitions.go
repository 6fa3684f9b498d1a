package telemetry

import "github.com/prometheus/client_golang/prometheus"

// Metric names one of the node's own metrics. To add one, add a constant and its entry in definitions.
type Metric string

// Counters.
const (
	HTTPRequests        Metric = "raftmetrics_http_requests_total"
	HTTPResponseBytes   Metric = "raftmetrics_http_response_bytes_total"
	SamplesRecorded     Metric = "raftmetrics_samples_recorded_total"
	StringFieldsSkipped Metric = "raftmetrics_string_fields_skipped_total"
	PointsCollided      Metric = "raftmetrics_otlp_collided_points_total"
	CommandsProposed    Metric = "raftmetrics_replication_commands_proposed_total"
	EntriesCommitted    Metric = "raftmetrics_replication_entries_committed_total"
	LogBytesWritten     Metric = "raftmetrics_replication_log_bytes_written_total"
	StorageFlushes      Metric = "raftmetrics_storage_flushes_total"
	StorageCompactions  Metric = "raftmetrics_storage_merges_total"
	SamplesExpired      Metric = "raftmetrics_samples_expired_total"
	Deletions           Metric = "raftmetrics_deletions_total"
	QueriesRejected     Metric = "raftmetrics_queries_refused_total"
	RulesEvaluations    Metric = "raftmetrics_rules_evaluations_total"
	RulesFailures       Metric = "raftmetrics_rules_failures_total"

	// These are read when the metrics are scraped.
	StorageCompactedSamples Metric = "raftmetrics_storage_merged_samples_total"
	StorageExpired          Metric = "raftmetrics_storage_samples_expired_total"
	StorageDroppedSamples   Metric = "raftmetrics_storage_dropped_samples_total"
	StorageFreedBytes       Metric = "raftmetrics_storage_freed_bytes_total"
	CacheHits               Metric = "raftmetrics_query_cache_hits_total"
	CacheMisses             Metric = "raftmetrics_query_cache_misses_total"
	CacheReuses             Metric = "raftmetrics_query_cache_reuses_total"
	AdmissionDelayed        Metric = "raftmetrics_admission_delayed_reads_total"
	AdmissionRejected       Metric = "raftmetrics_admission_rejected_reads_total"

	TransportSentBytes     Metric = "raftmetrics_transport_sent_bytes_total"
	TransportSentMessages  Metric = "raftmetrics_transport_sent_messages_total"
	TransportReceivedBytes Metric = "raftmetrics_transport_received_bytes_total"
	TransportDropped       Metric = "raftmetrics_transport_dropped_messages_total"
	TransportConnections   Metric = "raftmetrics_transport_connections_total"
	TransportFailures      Metric = "raftmetrics_transport_failures_total"
	SnapshotSentBytes      Metric = "raftmetrics_snapshot_sent_bytes_total"
	SnapshotReceivedBytes  Metric = "raftmetrics_snapshot_received_bytes_total"
)

// Histograms of durations or counts.
const (
	HTTPRequestSeconds       Metric = "raftmetrics_http_request_duration_seconds"
	LogSyncSeconds           Metric = "raftmetrics_replication_log_sync_seconds"
	CommitSeconds            Metric = "raftmetrics_replication_commit_seconds"
	ApplySeconds             Metric = "raftmetrics_replication_apply_seconds"
	EntryCommands            Metric = "raftmetrics_replication_entry_commands"
	StorageFlushSeconds      Metric = "raftmetrics_storage_flush_seconds"
	StorageCompactionSeconds Metric = "raftmetrics_storage_merge_seconds"
	TransportRoundTrip       Metric = "raftmetrics_transport_round_trip_seconds"
	TransportQueued          Metric = "raftmetrics_transport_queued_messages"
	RulesSeconds             Metric = "raftmetrics_rules_evaluation_seconds"
)

// Gauges are read when the metrics are scraped.
const (
	CacheBytes         Metric = "raftmetrics_query_cache_bytes"
	MemtableBytes      Metric = "raftmetrics_storage_memtable_bytes"
	ArchiveDays        Metric = "raftmetrics_archive_versions"
	ArchiveBehind      Metric = "raftmetrics_archive_backlog"
	ArchiveDamaged     Metric = "raftmetrics_archive_damaged"
	ArchiveDeletions   Metric = "raftmetrics_archive_pending_deletions"
	ArchivePinsOwed    Metric = "raftmetrics_archive_owed_pins"
	ArchiveScrubFails  Metric = "raftmetrics_archive_scrub_failing"
	ArchiveFailing     Metric = "raftmetrics_archive_failing"
	ArchiveReadOnly    Metric = "raftmetrics_archive_read_only"
	RetentionCutoffAge Metric = "raftmetrics_retention_cutoff_age_seconds"
	RetentionSizeUsed  Metric = "raftmetrics_retention_size_used_ratio"
	RetentionBehind    Metric = "raftmetrics_retention_behind_seconds"
	BackupLastSuccess  Metric = "raftmetrics_backup_last_success_timestamp_seconds"
	ShardSeriesLimit   Metric = "raftmetrics_shard_series_limit"
	MetricSeries       Metric = "raftmetrics_shard_largest_metric_series"
	MetricSeriesLimit  Metric = "raftmetrics_metric_series_limit"
	KeysUsed           Metric = "raftmetrics_shard_idempotency_keys_used_ratio"
	CertificateExpiry  Metric = "raftmetrics_tls_certificate_expiry_timestamp_seconds"
	FileProblems       Metric = "raftmetrics_option_file_problems"
	MemoryLimit        Metric = "raftmetrics_memory_limit_bytes"
	MemoryNeeded       Metric = "raftmetrics_memory_needed_bytes"
	SeriesCached       Metric = "raftmetrics_series_cache_entries"
	MemtableLimit      Metric = "raftmetrics_storage_memtable_limit_bytes"
	QueriesInFlight    Metric = "raftmetrics_queries_in_flight"
	AdmissionWaiting   Metric = "raftmetrics_admission_waiting_reads"
	RulesMissing       Metric = "raftmetrics_rules_missing_evaluations"
	RulesStalled       Metric = "raftmetrics_rules_stalled_groups"
	RulesShortRanges   Metric = "raftmetrics_rules_short_ranges"
	RulesOutdated      Metric = "raftmetrics_rules_outdated_matchers"
	Targets            Metric = "raftmetrics_targets"
	TargetsLoopback    Metric = "raftmetrics_loopback_targets"
	ConfigFailures     Metric = "raftmetrics_prometheus_config_failures"
	ScrapeDropped      Metric = "raftmetrics_scrape_samples_dropped_total"

	SendingLag     Metric = "raftmetrics_remote_write_lag_seconds"
	SendingPending Metric = "raftmetrics_remote_write_pending_samples"
	SendingSamples Metric = "raftmetrics_remote_write_samples_total"
	SendingLosing  Metric = "raftmetrics_remote_write_recent_loss"
	SendingBacklog Metric = "raftmetrics_remote_write_backlog_bytes"

	DiskFailed           Metric = "raftmetrics_disk_failed"
	StepOverdue          Metric = "raftmetrics_step_overdue_seconds"
	HostsOutsideCluster  Metric = "raftmetrics_hosts_outside_cluster"
	LinksDown            Metric = "raftmetrics_links_down"
	MonitoringUnassigned Metric = "raftmetrics_monitoring_unassigned_tasks"
	MonitoringDiffers    Metric = "raftmetrics_monitoring_config_differs"

	WebhookBacklog       Metric = "raftmetrics_webhook_backlog"
	WebhookBacklogAge    Metric = "raftmetrics_webhook_backlog_age_seconds"
	WebhookNotifications Metric = "raftmetrics_webhook_notifications_total"

	SealedFiles       Metric = "raftmetrics_storage_sealed_files"
	SealedBytes       Metric = "raftmetrics_storage_sealed_bytes"
	ScrubbedBytes     Metric = "raftmetrics_storage_scrubbed_bytes"
	SealBacklogBytes  Metric = "raftmetrics_storage_seal_backlog_bytes"
	EraseBacklogBytes Metric = "raftmetrics_storage_erase_backlog_bytes"
	DiskFreeBytes     Metric = "raftmetrics_disk_free_bytes"
	DiskReservedBytes Metric = "raftmetrics_disk_reserved_bytes"
	DataBytes         Metric = "raftmetrics_data_bytes"

	UnderReplicatedShards Metric = "raftmetrics_under_replicated_shards"
	Nodes                 Metric = "raftmetrics_nodes"
	ClockOffset           Metric = "raftmetrics_clock_offset_seconds"
	MetricsAhead          Metric = "raftmetrics_metrics_ahead"
)

type kind uint8

const (
	counter kind = iota
	histogram
	gauge
)

// definition describes one metric.
type definition struct {
	kind    kind
	help    string
	labels  []string
	buckets []float64 // of histograms
}

var (
	// requestBuckets range from a read of a memtable to the longest query.
	requestBuckets = []float64{.0005, .001, .0025, .005, .01, .025, .05, .1, .25, .5, 1, 2.5, 5, 10, 30}
	// diskBuckets range from a fast fsync to a stalled disk.
	diskBuckets = []float64{.0001, .0002, .0005, .001, .002, .005, .01, .02, .05, .1, .5, 1, 5}
	// flushBuckets range from an empty flush to a full memtable.
	flushBuckets = []float64{.01, .025, .05, .1, .25, .5, 1, 2.5, 5, 10, 30, 60}
	countBuckets = prometheus.ExponentialBuckets(1, 4, 8)
)

// definitions describes every metric of the node, except those of Go, the process and the shards.
var definitions = map[Metric]definition{
	HTTPRequests: {
		counter, "Requests served, by method, route, status and error code.",
		[]string{"method", "route", "status", "code"},
		nil,
	},
	HTTPResponseBytes: {counter, "Bytes of response bodies sent, by route.", []string{"route"}, nil},
	SamplesRecorded:   {counter, "Samples stored by writes through this node.", nil, nil},
	StringFieldsSkipped: {
		counter, "String fields of line protocol that were skipped, because samples are numbers.", nil, nil,
	},
	PointsCollided: {
		counter, "OTLP data points that fell into a series of another resource.", nil, nil,
	},
	CommandsProposed:   {counter, "Commands that this node proposed to its shards.", nil, nil},
	EntriesCommitted:   {counter, "Raft entries that this node saw committed.", nil, nil},
	LogBytesWritten:    {counter, "Bytes written to the Raft log store.", nil, nil},
	StorageFlushes:     {counter, "Flushes of memtables to shard files, by result.", []string{"result"}, nil},
	StorageCompactions: {counter, "Compaction steps, by result.", []string{"result"}, nil},
	SamplesExpired:     {counter, "Samples of rejected writes that were older than the retention allows.", nil, nil},
	Deletions:          {counter, "Successful delete requests served by this node.", nil, nil},
	QueriesRejected: {
		counter, "Queries that exceeded a limit or have no finite result, by error code.", []string{"code"}, nil,
	},
	RulesEvaluations: {counter, "Rule group evaluations on this node.", nil, nil},
	RulesFailures:    {counter, "Failed rule evaluations on this node.", nil, nil},

	StorageCompactedSamples: {counter, "Samples in shard files that compactions rewrote.", nil, nil},
	StorageExpired: {
		counter,
		"Samples of acknowledged writes that were dropped as too old. Always 0, because such writes are rejected.",
		nil, nil,
	},
	StorageDroppedSamples: {
		counter, "Samples of shard files that were dropped because the retention expired them.", nil, nil,
	},
	StorageFreedBytes: {counter, "Bytes of shard files returned to the file system.", nil, nil},
	CacheHits:         {counter, "Query cache hits for chunks and rollups of shard files.", nil, nil},
	CacheMisses:       {counter, "Query cache misses for chunks and rollups of shard files.", nil, nil},
	CacheReuses:       {counter, "Reads of one selector in one shard that reused an earlier result.", nil, nil},
	AdmissionDelayed:  {counter, "Reads that had to wait for memory for their parameters and patterns.", nil, nil},
	AdmissionRejected: {counter, "Reads that did not get or keep memory for their parameters and patterns.", nil, nil},

	TransportSentBytes:     {counter, "Bytes of Raft messages sent, by peer.", []string{"peer"}, nil},
	TransportSentMessages:  {counter, "Raft messages sent, by peer.", []string{"peer"}, nil},
	TransportReceivedBytes: {counter, "Bytes of Raft messages received, by peer.", []string{"peer"}, nil},
	TransportDropped:       {counter, "Raft messages dropped, by peer.", []string{"peer"}, nil},
	TransportConnections:   {counter, "Streams opened, by peer.", []string{"peer"}, nil},
	SnapshotSentBytes:      {counter, "Bytes of shard snapshots sent to other nodes.", nil, nil},
	SnapshotReceivedBytes:  {counter, "Bytes of shard snapshots received from other nodes.", nil, nil},
	TransportFailures:      {counter, "Streams that ended or could not be opened, by peer.", []string{"peer"}, nil},

	HTTPRequestSeconds: {
		histogram, "Latency from a request's headers to its response, by route and status.",
		[]string{"route", "status"},
		requestBuckets,
	},
	LogSyncSeconds: {
		histogram, "Latency of a write to the Raft log store, including fsync.", nil, diskBuckets,
	},
	CommitSeconds:            {histogram, "Time from proposing a command to its commit.", nil, diskBuckets},
	ApplySeconds:             {histogram, "Duration of applying a batch of committed entries.", nil, diskBuckets},
	EntryCommands:            {histogram, "Commands that share one Raft entry.", nil, countBuckets},
	StorageFlushSeconds:      {histogram, "Duration of a memtable flush to its shard file.", nil, flushBuckets},
	StorageCompactionSeconds: {histogram, "Duration of a compaction step.", nil, flushBuckets},
	TransportRoundTrip:       {histogram, "Round-trip time of pings, by peer.", []string{"peer"}, diskBuckets},
	TransportQueued: {
		histogram, "Raft messages left in the queue when a frame was sent, by peer.", []string{"peer"}, countBuckets,
	},

	RulesSeconds: {histogram, "Duration of a rule group evaluation.", nil, requestBuckets},

	CacheBytes:        {gauge, "Bytes used by the query cache.", nil, nil},
	MemtableBytes:     {gauge, "Bytes used by memtables.", nil, nil},
	BackupLastSuccess: {gauge, "Unix time of this node's latest scheduled backup; 0 before the first.", nil, nil},
	ArchiveDays:       {gauge, "Days in the archive.", nil, nil},
	ArchiveBehind:     {gauge, "Days that are due for the archive and not written yet.", nil, nil},
	ArchiveDamaged:    {gauge, "Archived days with objects that were found missing or damaged.", nil, nil},
	ArchiveDeletions:  {gauge, "Deletions whose samples are hidden, but still in the archive's files.", nil, nil},
	ArchivePinsOwed:   {gauge, "Backups whose pins are not in the archive's store yet.", nil, nil},
	ArchiveScrubFails: {gauge, "1 while this node scrubs the archive and cannot read a day.", nil, nil},
	ArchiveFailing:    {gauge, "1 while the archive makes no progress because of an error.", nil, nil},
	ArchiveReadOnly:   {gauge, "1 if the cluster has an archive and is not its writer.", nil, nil},
	RetentionBehind: {
		gauge,
		"Seconds by which the retention time lags the cluster time after a clock jump or downtime; " +
			"0 if retention is unlimited.", nil, nil,
	},
	RetentionSizeUsed: {
		gauge, "Size of the data in the shard files relative to the retention size; 0 without one.", nil, nil,
	},
	RetentionCutoffAge: {
		gauge, "Maximum sample age under the default retention, by the cluster time; 0 if retention is unlimited.",
		nil, nil,
	},
	CertificateExpiry: {gauge, "Unix time at which the client API's TLS certificate expires.", nil, nil},
	FileProblems: {
		gauge,
		"Files with tokens, secrets or certificates that cannot be used (refused), or whose secrets every user of " +
			"the machine can read (exposed).",
		[]string{"problem"},
		nil,
	},
	ShardSeriesLimit: {gauge, "Active series that each shard may have, see raftmetrics_shard_series.", nil, nil},
	MetricSeries: {
		gauge, "Series of the metric with the highest cardinality in the shard.", []string{"shard"}, nil,
	},
	MetricSeriesLimit: {
		gauge, "Series that each metric may have in a shard, see raftmetrics_shard_largest_metric_series.", nil, nil,
	},
	KeysUsed: {
		gauge, "Used fraction of the shard's idempotency key capacity; at 1, writes with new keys are rejected.",
		[]string{"shard"},
		nil,
	},
	MemoryLimit:     {gauge, "Memory of the machine or container.", nil, nil},
	MemoryNeeded:    {gauge, "Memory that the node needs for its active series.", nil, nil},
	SeriesCached:    {gauge, "Series that this node recognizes in writes without parsing their labels.", nil, nil},
	MemtableLimit:   {gauge, "Memory limit of the memtables, at which writes wait.", nil, nil},
	QueriesInFlight: {gauge, "Client queries running on this node.", nil, nil},

	AdmissionWaiting: {gauge, "Reads that wait for memory for their parameters and patterns.", nil, nil},

	RulesMissing: {gauge, "Outstanding evaluations of the rule groups that this node evaluates.", nil, nil},
	RulesStalled: {gauge, "Rule groups that this node fails to evaluate, or that have no owner.", nil, nil},
	Targets:      {gauge, "Targets that this node scrapes, by health: up, down or unknown.", []string{"health"}, nil},

	TargetsLoopback:  {gauge, "Loopback targets that nodes on several hosts have, and none scrapes.", nil, nil},
	RulesShortRanges: {gauge, "Ranges in rules that have too few samples of a series, or cannot be checked.", nil, nil},
	RulesOutdated:    {gauge, "Matchers of rules and routing that miss series by their spelling.", nil, nil},
	DiskFailed: {
		gauge, "1 if the disk of a live node has stalled or is much slower than the others, otherwise 0.",
		[]string{"node"},
		nil,
	},
	StepOverdue: {
		gauge, "Time since the last progress of a step that hangs on a live node. It is absent while none does.",
		[]string{"node", "step"},
		nil,
	},
	HostsOutsideCluster: {
		gauge,
		"Configured hosts that are in another cluster, or are copies of this node.",
		nil,
		nil,
	},
	LinksDown:            {gauge, "Nodes that are up but unreachable from this node.", nil, nil},
	MonitoringUnassigned: {gauge, "Targets, rule groups and dead man's switches that no node can serve.", nil, nil},
	MonitoringDiffers:    {gauge, "1 if nodes differ in PROMETHEUS_CONFIG or an ALERT_ option, otherwise 0.", nil, nil},

	WebhookBacklog:    {gauge, "Notifications that this node still has to deliver to the webhook.", nil, nil},
	WebhookBacklogAge: {gauge, "How long the oldest of those notifications has waited.", nil, nil},
	WebhookNotifications: {
		counter, "Notifications that left the webhook's queue: delivered, empty, superseded, expired or overflowed.",
		[]string{"outcome"},
		nil,
	},

	ConfigFailures: {
		gauge, "Configured parts that fail: job, alerting, remote_write, file or stored_rules.", []string{"part"}, nil,
	},
	ScrapeDropped: {counter, "Samples of successful scrapes that were not stored; their targets say why.", nil, nil},

	SendingLag:     {gauge, "Age of the oldest sample that this node has to send.", []string{"destination"}, nil},
	SendingPending: {gauge, "Samples that this node has to send.", []string{"destination"}, nil},
	SendingLosing:  {gauge, "1 for 15 minutes after samples were rejected or dropped.", []string{"destination"}, nil},
	SendingBacklog: {gauge, "Size of this node's backlog for all destinations.", nil, nil},
	SendingSamples: {
		counter, "Samples for remote_write, by outcome: sent, repeated, rejected or dropped.",
		[]string{"destination", "outcome"},
		nil,
	},

	SealedFiles:       {gauge, "Sealed files of the node's replicas.", nil, nil},
	SealedBytes:       {gauge, "Size of the sealed files.", nil, nil},
	ScrubbedBytes:     {gauge, "Size of the sealed files whose checksum was checked since the start.", nil, nil},
	SealBacklogBytes:  {gauge, "Bytes that are due to move from heads into sealed files.", nil, nil},
	EraseBacklogBytes: {gauge, "Size of the sealed files that still hold deleted samples.", nil, nil},
	DiskFreeBytes:     {gauge, "Free bytes on the disk of the data directory.", nil, nil},
	DiskReservedBytes: {gauge, "Bytes of the disk that must stay free; below this, writes are rejected.", nil, nil},
	DataBytes: {
		gauge, "Disk usage of the data directory, by part: shards, raftlog, temp or other.", []string{"part"}, nil,
	},

	UnderReplicatedShards: {gauge, "Shards of the cluster with fewer live replicas than desired.", nil, nil},
	Nodes: {
		gauge, "Nodes of the cluster, by state: alive, silent (unreachable) or draining.", []string{"state"}, nil,
	},
	ClockOffset: {
		gauge, "Seconds by which the node's clock is ahead of the cluster time, the median of all clocks.",
		[]string{"node"},
		nil,
	},
	MetricsAhead: {
		gauge, "Metrics with samples on this node that are more than a day ahead of the cluster time.", nil, nil,
	},
}
