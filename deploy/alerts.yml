# Alerting rules about a cluster. `raftmetrics monitor` has the cluster evaluate them itself. A Prometheus server loads this file by rule_files;
# it needs a job called raftmetrics:
#
#   scrape_configs:
#     - job_name: raftmetrics
#       authorization: {credentials_file: /etc/prometheus/raftmetrics-token}
#       static_configs: [{targets: ["node-1:8080", "node-2:8080", "node-3:8080"]}]
#
# GET /health lists the same conditions as problems, with what to do. Each runbook is a page of the manual, which the
# package installs in /usr/share/doc/raftmetrics.
groups:
  - name: raftmetrics
    rules:
      # Requests are being rejected.
      # HostDown of the host alerts stands for all targets with its host name, unless one of them responds.
      - alert: RaftMetricsDown
        expr: |-
          up{job="raftmetrics"} == 0 unless on (job, instance) (
            label_replace(up == 0, "host", "$1", "instance", "(.*?)(:[0-9]+)?")
            and on (host) label_replace(ALERTS{alertname="HostDown"}, "host", "$1", "instance", "(.*?)(:[0-9]+)?")
            unless on (host) label_replace(up == 1, "host", "$1", "instance", "(.*?)(:[0-9]+)?")
          )
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} is unreachable"
          runbook: docs/reference/alerts.md#raftmetricsdown
      - alert: RaftMetricsShardWithoutLeader
        expr: max by (shard) (raftmetrics_shard_serving) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "shard {{ $labels.shard }} can't be read or written: it has lost its quorum of replicas"
          runbook: docs/reference/alerts.md#raftmetricsshardwithoutleader
      - alert: RaftMetricsDiskFull
        expr: raftmetrics_disk_free_bytes < raftmetrics_disk_reserved_bytes
        labels: {severity: critical}
        annotations:
          summary: "the disk of {{ $labels.instance }} is full: only {{ $value | humanize1024 }}B are free"
          runbook: docs/reference/alerts.md#raftmetricsdiskfull
      # Probes fail during every restart, and a burst of errors at a failover stays in the range for five minutes.
      - alert: RaftMetricsServerErrors
        expr: |-
          sum by (instance, status, code) (rate(raftmetrics_http_requests_total{status=~"5..",route!~"/health|/readyz",code!~"starting|stopping"}[5m])) > 0.1
          and sum by (instance, status, code) (rate(raftmetrics_http_requests_total{status=~"5.."}[3m])) > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} responds to {{ $value | humanize }} requests per second with {{ $labels.status }} {{ $labels.code }}"
          runbook: docs/reference/alerts.md#raftmetricsservererrors
      # Not for backpressure, after which senders retry. The range spans the pauses of a sender that writes every five
      # minutes, and the sum those of one that changes nodes.
      - alert: RaftMetricsWritesRejected
        expr: |-
          sum by (job, route, code) (rate(raftmetrics_http_requests_total{
            method="POST",route=~".*/(metrics|write|import|Export)",code!="",code!="series_limit",status!~"408|429|499|5.."
          }[7m]) or rate(raftmetrics_http_requests_total{method="POST",route="none",status=~"404|405"}[7m])) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: 'writes to {{ $labels.route | reReplaceAll "^none$" "a wrong path" }} keep being rejected with {{ $labels.code }}; the log names the senders and their paths'
          runbook: docs/reference/alerts.md#raftmetricswritesrejected

      # Requests will be rejected, or shards are under-replicated, unless somebody acts.
      - alert: RaftMetricsDiskFilling
        expr: predict_linear(raftmetrics_disk_free_bytes[6h], 3 * 86400) < raftmetrics_disk_reserved_bytes and last_over_time(raftmetrics_disk_free_bytes[1h] offset 2h)
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "the disk of {{ $labels.instance }} will be full within three days"
          runbook: docs/reference/alerts.md#raftmetricsdiskfilling
      - alert: RaftMetricsOverRetentionSize
        expr: raftmetrics_retention_size_used_ratio > 1
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} stays at {{ $value | humanizePercentage }} of the retention size; its /health says why"
          runbook: docs/reference/alerts.md#raftmetricsoverretentionsize
      - alert: RaftMetricsSeriesLimit
        expr: raftmetrics_shard_series / on (job, instance) group_left () raftmetrics_shard_series_limit > 0.8
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "shard {{ $labels.shard }} is at {{ $value | humanizePercentage }} of its series limit"
          runbook: docs/reference/alerts.md#raftmetricsserieslimit
      - alert: RaftMetricsMetricSeriesLimit
        expr: raftmetrics_shard_largest_metric_series / on (job, instance) group_left () raftmetrics_metric_series_limit > 0.8
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "a metric in shard {{ $labels.shard }} is at {{ $value | humanizePercentage }} of its series limit"
          runbook: docs/reference/alerts.md#raftmetricsmetricserieslimit
      - alert: RaftMetricsIdempotencyKeys
        expr: raftmetrics_shard_idempotency_keys_used_ratio > 0.8
        labels: {severity: warning}
        annotations:
          summary: "shard {{ $labels.shard }} is at {{ $value | humanizePercentage }} of its idempotency key limit, and will reject writes with new ones"
          runbook: docs/reference/alerts.md#raftmetricsidempotencykeys
      - alert: RaftMetricsSeriesRefused
        expr: sum by (instance) (increase(raftmetrics_http_requests_total{code="series_limit"}[15m])) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} rejects new series: a metric or a shard has reached its series limit"
          runbook: docs/reference/alerts.md#raftmetricsseriesrefused
      - alert: RaftMetricsMemtableFull
        expr: raftmetrics_storage_memtable_bytes / raftmetrics_storage_memtable_limit_bytes > 0.95
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "writes to {{ $labels.instance }} wait for memory"
          runbook: docs/reference/alerts.md#raftmetricsmemtablefull
      - alert: RaftMetricsMemoryShort
        expr: raftmetrics_memory_needed_bytes > raftmetrics_memory_limit_bytes
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} needs {{ $value | humanize1024 }}B of memory for its active series"
          runbook: docs/reference/alerts.md#raftmetricsmemoryshort
      # A node that is down has its own alert, which names it.
      - alert: RaftMetricsUnderReplicated
        expr: max(raftmetrics_under_replicated_shards) > 0 unless on () raftmetrics_nodes{state="silent"} > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} shards are under-replicated"
          runbook: docs/reference/alerts.md#raftmetricsunderreplicated
      - alert: RaftMetricsNodeSilent
        expr: max(raftmetrics_nodes{state="silent"}) > (count(up{job="raftmetrics"} == 0) or vector(0))
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} nodes are unreachable"
          runbook: docs/reference/alerts.md#raftmetricsnodesilent
      - alert: RaftMetricsHostsOutsideCluster
        expr: raftmetrics_hosts_outside_cluster > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} configured hosts of {{ $labels.instance }} store their samples in another cluster; GET /health names them"
          runbook: docs/reference/alerts.md#raftmetricshostsoutsidecluster
      - alert: RaftMetricsDiskFailed
        expr: max by (node) (raftmetrics_disk_failed) > 0
        labels: {severity: warning}
        annotations:
          summary: "the disk of {{ $labels.node }} has stalled or is much slower than the others, which have taken over its work"
          runbook: docs/reference/alerts.md#raftmetricsdiskfailed
      - alert: RaftMetricsStepOverdue
        expr: max by (node, step) (raftmetrics_step_overdue_seconds)
        labels: {severity: critical}
        annotations:
          summary: "the step {{ $labels.step }} on {{ $labels.node }} has made no progress for {{ $value | humanizeDuration }}: restart that node, unless raftmetrics status names something to fix first"
          runbook: docs/reference/alerts.md#raftmetricsstepoverdue
      - alert: RaftMetricsReplicaBehind
        expr: raftmetrics_shard_committed_index - raftmetrics_shard_applied_index > 1000
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is {{ $value }} log entries behind in shard {{ $labels.shard }}"
          runbook: docs/reference/alerts.md#raftmetricsreplicabehind
      - alert: RaftMetricsFlushFailed
        expr: increase(raftmetrics_storage_flushes_total{result="failed"}[15m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} can't flush recent samples"
          runbook: docs/reference/alerts.md#raftmetricsflushfailed
      - alert: RaftMetricsMergeFailed
        expr: increase(raftmetrics_storage_merges_total{result="failed"}[15m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} can't compact its files"
          runbook: docs/reference/alerts.md#raftmetricsmergefailed
      - alert: RaftMetricsClockOffset
        expr: abs(raftmetrics_clock_offset_seconds) > 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "the clock of {{ $labels.node }} differs from the cluster's by {{ $value }} s"
          runbook: docs/reference/alerts.md#raftmetricsclockoffset
      # Once for each new one: forecasts are meant to be ahead.
      - alert: RaftMetricsSamplesAhead
        expr: delta(raftmetrics_metrics_ahead[1h]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} got samples of metrics that are more than a day ahead: a sender's clock is wrong, or they are forecasts"
          runbook: docs/reference/alerts.md#raftmetricssamplesahead
      - alert: RaftMetricsClockJumped
        expr: max by (job) (abs(raftmetrics_retention_behind_seconds)) > 7200
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "the cluster's clocks jumped by {{ $value | humanizeDuration }}, or it was stopped: correct them, or run raftmetrics retention confirm"
          runbook: docs/reference/alerts.md#raftmetricsclockjumped
      - alert: RaftMetricsArchiveFailing
        expr: max by (job) (raftmetrics_archive_failing) > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "the archive makes no progress, and the shards keep their days: see raftmetrics archive status"
          runbook: docs/reference/alerts.md#raftmetricsarchivefailing
      - alert: RaftMetricsArchivePinsOwed
        expr: max by (job) (raftmetrics_archive_owed_pins) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "the pins of {{ $value }} backups wait for the archive's store: see raftmetrics archive status"
          runbook: docs/reference/alerts.md#raftmetricsarchivepinsowed
      - alert: RaftMetricsArchiveScrub
        expr: max by (job) (raftmetrics_archive_scrub_failing) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "archived days cannot be read for their verification: run raftmetrics archive verify"
          runbook: docs/reference/alerts.md#raftmetricsarchivescrub
      - alert: RaftMetricsArchiveBehind
        expr: max by (job) (raftmetrics_archive_backlog) > 1
        for: 2h
        labels: {severity: warning}
        annotations:
          summary: "the archive is {{ $value }} days behind"
          runbook: docs/reference/alerts.md#raftmetricsarchivebehind
      - alert: RaftMetricsArchiveDamaged
        expr: max by (job) (raftmetrics_archive_damaged) > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} archived days have missing or damaged objects: run raftmetrics archive verify"
          runbook: docs/reference/alerts.md#raftmetricsarchivedamaged
      - alert: RaftMetricsArchiveReadOnly
        expr: max by (job) (raftmetrics_archive_read_only) > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "the cluster only reads its archive, because it was restored or fenced: see raftmetrics archive adopt"
          runbook: docs/reference/alerts.md#raftmetricsarchivereadonly
      - alert: RaftMetricsCertificateExpires
        expr: raftmetrics_tls_certificate_expiry_timestamp_seconds - time() < 14 * 86400
        labels: {severity: warning}
        annotations:
          summary: "the certificate of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}"
          runbook: docs/reference/alerts.md#raftmetricscertificateexpires
      - alert: RaftMetricsFileProblem
        expr: raftmetrics_option_file_problems > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} configuration or secret files of {{ $labels.instance }} are {{ $labels.problem }}; GET /health says which"
          runbook: docs/reference/alerts.md#raftmetricsfileproblem
      - alert: RaftMetricsBackupOld
        expr: time() - raftmetrics_backup_last_success_timestamp_seconds > 26 * 3600
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "the newest backup of {{ $labels.instance }} is {{ $value | humanizeDuration }} old"
          runbook: docs/reference/alerts.md#raftmetricsbackupold
      - alert: RaftMetricsBackupsStopped
        expr: max by (job) (last_over_time(raftmetrics_backup_last_success_timestamp_seconds[7d])) unless on (job) raftmetrics_backup_last_success_timestamp_seconds
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "no running node makes scheduled backups any more; set BACKUP_DIR on one"
          runbook: docs/reference/alerts.md#raftmetricsbackupsstopped
      - alert: RaftMetricsRulesBehind
        expr: raftmetrics_rules_missing_evaluations > 2
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is {{ $value }} rule evaluations behind"
          runbook: docs/reference/alerts.md#raftmetricsrulesbehind
      - alert: RaftMetricsRulesStalled
        expr: raftmetrics_rules_stalled_groups > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} reports {{ $value }} rule groups that no node evaluates; GET /health says why"
          runbook: docs/reference/alerts.md#raftmetricsrulesstalled
      - alert: RaftMetricsRulesFail
        expr: increase(raftmetrics_rules_failures_total[15m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "rules fail on {{ $labels.instance }}; GET /health says which"
          runbook: docs/reference/alerts.md#raftmetricsrulesfail
      - alert: RaftMetricsMatchersOutdated
        expr: raftmetrics_rules_outdated_matchers > 0
        labels: {severity: warning}
        annotations:
          summary: "rules or routes on {{ $labels.instance }} have matchers that miss series; GET /health says which"
          runbook: docs/reference/alerts.md#raftmetricsmatchersoutdated
      - alert: RaftMetricsRemoteWriteBehind
        expr: max by (job, destination) (raftmetrics_remote_write_lag_seconds) > 300
        labels: {severity: warning}
        annotations:
          summary: "remote write to {{ $labels.destination }} is over 5 minutes behind; GET /health says why"
          runbook: docs/reference/alerts.md#raftmetricsremotewritebehind
      - alert: RaftMetricsRemoteWriteLost
        expr: max by (job, destination) (raftmetrics_remote_write_recent_loss) > 0
        labels: {severity: warning}
        annotations:
          summary: "samples for {{ $labels.destination }} were rejected or dropped; GET /health says why"
          runbook: docs/reference/alerts.md#raftmetricsremotewritelost
      - alert: RaftMetricsLoopbackTargets
        expr: max by (job) (raftmetrics_loopback_targets) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "loopback targets are not scraped, since they would change machines at a failover; GET /health names them"
          runbook: docs/reference/alerts.md#raftmetricsloopbacktargets
      - alert: RaftMetricsTargetsDown
        expr: |-
          up{job!="raftmetrics"} == 0 unless on (instance) ALERTS{alertname="HostDown"} unless on (job, instance) (
            label_replace(up == 0, "host", "$1", "instance", "(.*?)(:[0-9]+)?")
            and on (host) label_replace(ALERTS{alertname="HostDown"}, "host", "$1", "instance", "(.*?)(:[0-9]+)?")
            unless on (host) label_replace(up == 1, "host", "$1", "instance", "(.*?)(:[0-9]+)?")
          )
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} of the job {{ $labels.job }} is down"
          runbook: docs/reference/alerts.md#raftmetricstargetsdown
      - alert: RaftMetricsMonitoringUnassigned
        expr: max by (job) (raftmetrics_monitoring_unassigned_tasks) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "no node can serve {{ $value }} targets or rule groups; GET /health says why"
          runbook: docs/reference/alerts.md#raftmetricsmonitoringunassigned
      - alert: RaftMetricsWebhookBacklog
        expr: raftmetrics_webhook_backlog_age_seconds > 300
        labels: {severity: warning}
        annotations:
          summary: "notifications of {{ $labels.instance }} have waited {{ $value | humanizeDuration }} for the webhook"
          runbook: docs/reference/alerts.md#raftmetricswebhookbacklog
      - alert: RaftMetricsNotificationsDropped
        expr: increase(raftmetrics_webhook_notifications_total{outcome=~"expired|overflowed"}[1h]) > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has dropped notifications that the webhook did not accept"
          runbook: docs/reference/alerts.md#raftmetricsnotificationsdropped
      - alert: RaftMetricsReceiverFails # not critical, so that it takes another route than the pages that fail
        expr: sum by (job, integration) (increase(alertmanager_notifications_failed_total{job="raftmetrics",reason!="contextCanceled"}[15m])) > 0
        labels: {severity: warning}
        annotations:
          summary: "routed notifications by {{ $labels.integration }} have failed; GET /health names the receiver, and the log has its reason"
          runbook: docs/reference/alerts.md#raftmetricsreceiverfails
      - alert: RaftMetricsMonitoringDiffers
        expr: max by (job) (raftmetrics_monitoring_config_differs) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "nodes differ in PROMETHEUS_CONFIG, external labels or receivers; GET /health names them"
          runbook: docs/reference/alerts.md#raftmetricsmonitoringdiffers
      - alert: RaftMetricsLinkDown
        expr: raftmetrics_links_down > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is cut off from {{ $value }} nodes that are up; GET /health names them"
          runbook: docs/reference/alerts.md#raftmetricslinkdown
      - alert: RaftMetricsPrometheusConfigFails
        expr: raftmetrics_prometheus_config_failures > 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "a part of the Prometheus configuration ({{ $labels.part }}) fails on {{ $labels.instance }}; GET /health says which"
          runbook: docs/reference/alerts.md#raftmetricsprometheusconfigfails
      - alert: RaftMetricsScrapedSamplesDropped
        expr: increase(raftmetrics_scrape_samples_dropped_total[5m]) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} drops samples of its targets; raftmetrics targets says which and why"
          runbook: docs/reference/alerts.md#raftmetricsscrapedsamplesdropped
      - alert: RaftMetricsMixedVersions
        expr: count(count by (version) (raftmetrics_build_info)) > 1
        for: 1d
        labels: {severity: warning}
        annotations:
          summary: "nodes run {{ $value }} different versions"
          runbook: docs/reference/alerts.md#raftmetricsmixedversions

      # Something is slow or unstable.
      - alert: RaftMetricsSlowDisk
        expr: histogram_quantile(0.99, sum by (le, instance) (rate(raftmetrics_replication_log_sync_seconds_bucket[5m]))) > 0.25
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "the p99 latency of log writes on {{ $labels.instance }} is {{ $value | humanizeDuration }}"
          runbook: docs/reference/alerts.md#raftmetricsslowdisk
      - alert: RaftMetricsRestarts
        expr: changes(process_start_time_seconds{job="raftmetrics"}[15m]) > 4
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has restarted {{ $value }} times in 15 minutes"
          runbook: docs/reference/alerts.md#raftmetricsrestarts
      # A node that restarts hands its shards over and takes them back, which are elections, too.
      - alert: RaftMetricsElections
        expr: max by (shard) (changes(raftmetrics_shard_term[15m])) > 3 unless on () delta(process_start_time_seconds{job="raftmetrics"}[20m]) > 2
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "shard {{ $labels.shard }} changes its leader repeatedly"
          runbook: docs/reference/alerts.md#raftmetricselections

      # Only for a Prometheus server, which does not have the series "up" of the cluster's targets. `raftmetrics monitor`
      # omits the rest of this file.
      - alert: RaftMetricsScrapesFail
        expr: raftmetrics_targets{health="down"} > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot scrape {{ $value }} of its targets; raftmetrics targets says which"
          runbook: docs/reference/alerts.md#raftmetricsscrapesfail
