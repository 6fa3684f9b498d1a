package telemetry

import "github.com/prometheus/client_golang/prometheus"

// Metric names one of the node's own metrics. To add one, add a constant and its entry in definitions.
type Metric string

// Counters only ever grow.
const (
	HTTPRequests        Metric = "raftmetrics_http_requests_total"
	HTTPResponseBytes   Metric = "raftmetrics_http_response_bytes_total"
	SamplesRecorded     Metric = "raftmetrics_samples_recorded_total"
	StringFieldsSkipped Metric = "raftmetrics_string_fields_skipped_total"
	CommandsProposed    Metric = "raftmetrics_replication_commands_proposed_total"
	EntriesCommitted    Metric = "raftmetrics_replication_entries_committed_total"
	LogBytesWritten     Metric = "raftmetrics_replication_log_bytes_written_total"
	StorageFlushes      Metric = "raftmetrics_storage_flushes_total"
	StorageMerges       Metric = "raftmetrics_storage_merges_total"
	SamplesExpired      Metric = "raftmetrics_samples_expired_total"
	Deletions           Metric = "raftmetrics_deletions_total"
	QueriesRejected     Metric = "raftmetrics_queries_refused_total"
	RulesEvaluations    Metric = "raftmetrics_rules_evaluations_total"
	RulesFailures       Metric = "raftmetrics_rules_failures_total"

	// These are read when the metrics are scraped.
	StorageMergedRows Metric = "raftmetrics_storage_merged_samples_total"
	StorageExpired    Metric = "raftmetrics_storage_samples_expired_total"
	StorageGoneRows   Metric = "raftmetrics_storage_dropped_samples_total"
	StorageFreedBytes Metric = "raftmetrics_storage_freed_bytes_total"
	CacheHits         Metric = "raftmetrics_query_cache_hits_total"
	CacheMisses       Metric = "raftmetrics_query_cache_misses_total"

	TransportSentBytes     Metric = "raftmetrics_transport_sent_bytes_total"
	TransportSentMessages  Metric = "raftmetrics_transport_sent_messages_total"
	TransportReceivedBytes Metric = "raftmetrics_transport_received_bytes_total"
	TransportDropped       Metric = "raftmetrics_transport_dropped_messages_total"
	TransportConnections   Metric = "raftmetrics_transport_connections_total"
	TransportFailures      Metric = "raftmetrics_transport_failures_total"
	SnapshotSentBytes      Metric = "raftmetrics_snapshot_sent_bytes_total"
	SnapshotReceivedBytes  Metric = "raftmetrics_snapshot_received_bytes_total"
)

// Histograms are distributions of seconds or counts.
const (
	HTTPRequestSeconds  Metric = "raftmetrics_http_request_duration_seconds"
	LogSyncSeconds      Metric = "raftmetrics_replication_log_sync_seconds"
	CommitSeconds       Metric = "raftmetrics_replication_commit_seconds"
	ApplySeconds        Metric = "raftmetrics_replication_apply_seconds"
	EntryCommands       Metric = "raftmetrics_replication_entry_commands"
	StorageFlushSeconds Metric = "raftmetrics_storage_flush_seconds"
	StorageMergeSeconds Metric = "raftmetrics_storage_merge_seconds"
	TransportRoundTrip  Metric = "raftmetrics_transport_round_trip_seconds"
	TransportQueued     Metric = "raftmetrics_transport_queued_messages"
	RulesSeconds        Metric = "raftmetrics_rules_evaluation_seconds"
)

// Gauges are read when the metrics are scraped.
const (
	CacheBytes         Metric = "raftmetrics_query_cache_bytes"
	MemtableBytes      Metric = "raftmetrics_storage_memtable_bytes"
	RetentionCutoffAge Metric = "raftmetrics_retention_cutoff_age_seconds"
	RetentionBehind    Metric = "raftmetrics_retention_behind_seconds"
	BackupLastSuccess  Metric = "raftmetrics_backup_last_success_timestamp_seconds"
	ShardSeriesLimit   Metric = "raftmetrics_shard_series_limit"
	MetricSeries       Metric = "raftmetrics_shard_largest_metric_series"
	MetricSeriesLimit  Metric = "raftmetrics_metric_series_limit"
	KeysUsed           Metric = "raftmetrics_shard_idempotency_keys_used_ratio"
	CertificateExpiry  Metric = "raftmetrics_tls_certificate_expiry_timestamp_seconds"
	FileProblems       Metric = "raftmetrics_option_file_problems"
	MemtableLimit      Metric = "raftmetrics_storage_memtable_limit_bytes"
	QueriesInFlight    Metric = "raftmetrics_queries_in_flight"
	RulesMissing       Metric = "raftmetrics_rules_missing_evaluations"
	Targets            Metric = "raftmetrics_targets"
	ConfigFailures     Metric = "raftmetrics_prometheus_config_failures"
	ScrapeDropped      Metric = "raftmetrics_scrape_samples_dropped_total"

	LinksDown            Metric = "raftmetrics_links_down"
	MonitoringUnassigned Metric = "raftmetrics_monitoring_unassigned_tasks"
	MonitoringDiffers    Metric = "raftmetrics_monitoring_config_differs"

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
	HTTPRequests:        {counter, "Requests answered, by method, route, status and error code.", []string{"method", "route", "status", "code"}, nil},
	HTTPResponseBytes:   {counter, "Bytes of response bodies sent, by route.", []string{"route"}, nil},
	SamplesRecorded:     {counter, "Samples that writes through this node stored.", nil, nil},
	StringFieldsSkipped: {counter, "String fields of line protocol that were left out, because samples are numbers.", nil, nil},
	CommandsProposed:    {counter, "Commands that this node proposed to its shards.", nil, nil},
	EntriesCommitted:    {counter, "Raft entries that this node saw committed.", nil, nil},
	LogBytesWritten:     {counter, "Bytes written to the Raft log store.", nil, nil},
	StorageFlushes:      {counter, "Flushes of memtables to shard files, by result.", []string{"result"}, nil},
	StorageMerges:       {counter, "Steps of merging what flushes wrote, by result.", []string{"result"}, nil},
	SamplesExpired:      {counter, "Samples of refused writes that were older than the retention allows.", nil, nil},
	Deletions:           {counter, "Deletions of samples that clients requested from this node and that succeeded.", nil, nil},
	QueriesRejected:     {counter, "Queries that exceeded a limit or have no finite answer, by error code.", []string{"code"}, nil},
	RulesEvaluations:    {counter, "Evaluations of groups of rules on this node.", nil, nil},
	RulesFailures:       {counter, "Evaluations of single rules on this node that failed.", nil, nil},

	StorageMergedRows: {counter, "Samples of shard files that merges rewrote.", nil, nil},
	StorageExpired:    {counter, "Samples of acknowledged writes that were left out for their age. It stays 0, because such writes are refused.", nil, nil},
	StorageGoneRows:   {counter, "Samples of shard files that were dropped because the retention expired them.", nil, nil},
	StorageFreedBytes: {counter, "Bytes of shard files returned to the file system.", nil, nil},
	CacheHits:         {counter, "Lookups of decoded columns of shard files that the query cache answered.", nil, nil},
	CacheMisses:       {counter, "Lookups of decoded columns of shard files that the query cache did not answer.", nil, nil},

	TransportSentBytes:     {counter, "Bytes of Raft messages sent, by peer.", []string{"peer"}, nil},
	TransportSentMessages:  {counter, "Raft messages sent, by peer.", []string{"peer"}, nil},
	TransportReceivedBytes: {counter, "Bytes of Raft messages received, by peer.", []string{"peer"}, nil},
	TransportDropped:       {counter, "Raft messages dropped, by peer.", []string{"peer"}, nil},
	TransportConnections:   {counter, "Streams opened, by peer.", []string{"peer"}, nil},
	SnapshotSentBytes:      {counter, "Bytes of shards' snapshots sent to other nodes.", nil, nil},
	SnapshotReceivedBytes:  {counter, "Bytes of shards' snapshots received from other nodes.", nil, nil},
	TransportFailures:      {counter, "Streams that ended or could not be opened, by peer.", []string{"peer"}, nil},

	HTTPRequestSeconds:  {histogram, "Time from a request's headers to its answer, by route and status.", []string{"route", "status"}, requestBuckets},
	LogSyncSeconds:      {histogram, "Time of one write to the Raft log store, fsync included.", nil, diskBuckets},
	CommitSeconds:       {histogram, "Time from proposing a command to its commit.", nil, diskBuckets},
	ApplySeconds:        {histogram, "Time of applying a batch of committed entries.", nil, diskBuckets},
	EntryCommands:       {histogram, "Commands that share one Raft entry.", nil, countBuckets},
	StorageFlushSeconds: {histogram, "Time of one flush of a memtable to its shard file.", nil, flushBuckets},
	StorageMergeSeconds: {histogram, "Time of one step of merging what flushes wrote.", nil, flushBuckets},
	TransportRoundTrip:  {histogram, "Time until a peer answered a ping, by peer.", []string{"peer"}, diskBuckets},
	TransportQueued:     {histogram, "Raft messages left in the queue when a frame was sent, by peer.", []string{"peer"}, countBuckets},

	RulesSeconds: {histogram, "Time of one evaluation of a group of rules.", nil, requestBuckets},

	CacheBytes:         {gauge, "Bytes used by the query cache.", nil, nil},
	MemtableBytes:      {gauge, "Bytes used by memtables.", nil, nil},
	BackupLastSuccess:  {gauge, "Time of the newest scheduled backup of this node, in seconds since 1970; 0 before the first.", nil, nil},
	RetentionBehind:    {gauge, "Seconds by which the time that samples are deleted by is behind the cluster's clocks, because these jumped or the cluster stood still; 0 while everything is kept.", nil, nil},
	RetentionCutoffAge: {gauge, "Oldest age that the default retention allows, by the cluster's time; 0 while everything is kept.", nil, nil},
	CertificateExpiry:  {gauge, "When the certificate for clients expires, in seconds since 1970.", nil, nil},
	FileProblems:       {gauge, "Files with tokens, secrets or certificates that cannot be used (refused), or whose secrets every user of the machine can read (exposed).", []string{"problem"}, nil},
	ShardSeriesLimit:   {gauge, "Series that each shard may store, see raftmetrics_shard_series.", nil, nil},
	MetricSeries:       {gauge, "Series of the metric that has most in the shard.", []string{"shard"}, nil},
	MetricSeriesLimit:  {gauge, "Series that each metric may have in a shard, see raftmetrics_shard_largest_metric_series.", nil, nil},
	KeysUsed:           {gauge, "Idempotency keys that the shard remembers, of those that it can: at 1 it refuses writes with new ones.", []string{"shard"}, nil},
	MemtableLimit:      {gauge, "Bytes that memtables may use; then writes wait.", nil, nil},
	QueriesInFlight:    {gauge, "Queries of clients of this node that run.", nil, nil},

	RulesMissing: {gauge, "Evaluations that are due, of the groups of rules that this node evaluates.", nil, nil},
	Targets:      {gauge, "Targets that this node scrapes, by health: up, down or unknown.", []string{"health"}, nil},

	LinksDown:            {gauge, "Nodes that are up and from which this node is cut off.", nil, nil},
	MonitoringUnassigned: {gauge, "Configured targets, rule groups and heartbeats that no node can serve.", nil, nil},
	MonitoringDiffers:    {gauge, "1 if nodes differ in PROMETHEUS_CONFIG or an ALERT_ option, otherwise 0.", nil, nil},

	ConfigFailures: {gauge, "Configured parts that fail: job, alerting, file or stored_rules.", []string{"part"}, nil},
	ScrapeDropped:  {counter, "Samples of successful scrapes that were not stored; their targets say why.", nil, nil},

	DiskFreeBytes:     {gauge, "Free bytes on the disk of the data directory.", nil, nil},
	DiskReservedBytes: {gauge, "Bytes of the disk that must stay free: with less, writes are refused.", nil, nil},
	DataBytes:         {gauge, "Bytes of the disk that the data directory takes, by part: shards, raftlog, temp or other.", []string{"part"}, nil},

	UnderReplicatedShards: {gauge, "Shards of the cluster with fewer live replicas than wanted.", nil, nil},
	Nodes:                 {gauge, "Nodes of the cluster, by state: alive, silent or draining.", []string{"state"}, nil},
	ClockOffset:           {gauge, "Seconds by which the node's clock is ahead of the cluster's, which is the median of all.", []string{"node"}, nil},
	MetricsAhead:          {gauge, "Metrics of which this node has samples that are more than a day ahead of the cluster's clocks.", nil, nil},
}
