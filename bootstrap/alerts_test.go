package bootstrap

import (
	"fmt"
	"maps"
	"math"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/rs/zerolog"

	"github.com/raftmetrics/raftmetrics/bootstrap/config"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/tests/support/certs"
	"github.com/raftmetrics/raftmetrics/tests/support/tier"
	"github.com/raftmetrics/raftmetrics/tests/support/tool"
)

const alertsFile = "../deploy/alerts.yml"

// otherTarget is a target that is no node.
const otherTarget = `up{job="web",instance="b"}`

// causes make the condition of each alert true. They name series that a real node exposes, and the value that each
// reaches within an hour.
var causes = map[string]map[string]float64{
	"RaftMetricsDown":               {`up{`: 0},
	"RaftMetricsShardWithoutLeader": {`raftmetrics_shard_serving{shard="meta"}`: 0},
	"RaftMetricsDiskFull":           {`raftmetrics_disk_free_bytes`: 1 << 20},
	"RaftMetricsDiskFailed":         {`raftmetrics_disk_failed{node="node-1"}`: 1},
	"RaftMetricsStepOverdue":        {`raftmetrics_step_overdue_seconds{node="another",step="apply"}`: 25},
	"RaftMetricsServerErrors": {
		`raftmetrics_http_requests_total{code="disk_full",method="POST",route="/metrics",status="507"}`: 1e6,
	},
	"RaftMetricsWritesRejected": {
		`raftmetrics_http_requests_total{code="unauthenticated",method="POST",route="/metrics",status="401"}`: 60,
	},
	"RaftMetricsDiskFilling":       {`raftmetrics_disk_free_bytes`: 900 << 30},
	"RaftMetricsOverRetentionSize": {`raftmetrics_retention_size_used_ratio`: 10},
	"RaftMetricsSeriesLimit":       {`raftmetrics_shard_series{shard="0"}`: 900_000},
	"RaftMetricsMetricSeriesLimit": {`raftmetrics_shard_largest_metric_series{shard="0"}`: 900_000},
	"RaftMetricsIdempotencyKeys":   {`raftmetrics_shard_idempotency_keys_used_ratio{shard="0"}`: 0.9},
	"RaftMetricsSeriesRefused": {
		`raftmetrics_http_requests_total{code="series_limit",method="POST",route="/metrics",status="422"}`: 60,
	},
	"RaftMetricsMemtableFull":       {`raftmetrics_storage_memtable_bytes`: 1 << 40},
	"RaftMetricsMemoryShort":        {`raftmetrics_memory_needed_bytes`: 1 << 50},
	"RaftMetricsUnderReplicated":    {`raftmetrics_under_replicated_shards`: 1},
	"RaftMetricsNodeSilent":         {`raftmetrics_nodes{state="silent"}`: 1},
	"RaftMetricsReplicaBehind":      {`raftmetrics_shard_committed_index{shard="0"}`: 1e6},
	"RaftMetricsFlushFailed":        {`raftmetrics_storage_flushes_total{result="failed"}`: 60},
	"RaftMetricsMergeFailed":        {`raftmetrics_storage_merges_total{result="failed"}`: 60},
	"RaftMetricsClockOffset":        {`raftmetrics_clock_offset_seconds{node="node-1"}`: -5},
	"RaftMetricsSamplesAhead":       {`raftmetrics_metrics_ahead`: 5},
	"RaftMetricsClockJumped":        {`raftmetrics_retention_behind_seconds`: 86400},
	"RaftMetricsArchiveFailing":     {`raftmetrics_archive_failing`: 1},
	"RaftMetricsArchivePinsOwed":    {`raftmetrics_archive_owed_pins`: 1},
	"RaftMetricsArchiveScrub":       {`raftmetrics_archive_scrub_failing`: 1},
	"RaftMetricsArchiveBehind":      {`raftmetrics_archive_backlog`: 3},
	"RaftMetricsArchiveDamaged":     {`raftmetrics_archive_damaged`: 1},
	"RaftMetricsArchiveReadOnly":    {`raftmetrics_archive_read_only`: 1},
	"RaftMetricsCertificateExpires": {`raftmetrics_tls_certificate_expiry_timestamp_seconds`: 86400},
	"RaftMetricsFileProblem":        {`raftmetrics_option_file_problems{problem="refused"}`: 1},
	"RaftMetricsBackupsStopped":     {`raftmetrics_backup_last_success_timestamp_seconds`: math.NaN()},
	"RaftMetricsBackupOld":          {`raftmetrics_backup_last_success_timestamp_seconds`: -1e6},
	"RaftMetricsRulesBehind":        {`raftmetrics_rules_missing_evaluations`: 10},
	"RaftMetricsRulesStalled":       {`raftmetrics_rules_stalled_groups`: 1},
	"RaftMetricsRemoteWriteBehind":  {`raftmetrics_remote_write_lag_seconds{destination="a"}`: 600},
	"RaftMetricsRemoteWriteLost":    {`raftmetrics_remote_write_recent_loss{destination="a"}`: 1},
	"RaftMetricsMatchersOutdated":   {`raftmetrics_rules_outdated_matchers`: 1},
	"RaftMetricsRulesFail":          {`raftmetrics_rules_failures_total`: 60},
	"RaftMetricsTargetsDown":        {otherTarget: 0},
	"RaftMetricsScrapesFail":        {`raftmetrics_targets{health="down"}`: 3},
	"RaftMetricsLoopbackTargets":    {`raftmetrics_loopback_targets`: 1},
	"RaftMetricsMixedVersions":      {`raftmetrics_build_info{version="another"}`: 1},
	"RaftMetricsSlowDisk": {
		`raftmetrics_replication_log_sync_seconds_bucket{le="5"}`:    1e6,
		`raftmetrics_replication_log_sync_seconds_bucket{le="+Inf"}`: 1e6,
	},
	"RaftMetricsHostsOutsideCluster":  {`raftmetrics_hosts_outside_cluster`: 2},
	"RaftMetricsLinkDown":             {`raftmetrics_links_down`: 2},
	"RaftMetricsMonitoringDiffers":    {`raftmetrics_monitoring_config_differs`: 1},
	"RaftMetricsMonitoringUnassigned": {`raftmetrics_monitoring_unassigned_tasks`: 5},
	"RaftMetricsRestarts":             {`process_start_time_seconds`: 4e9},
	"RaftMetricsElections":            {`raftmetrics_shard_term{shard="0"}`: 1e6},

	"RaftMetricsPrometheusConfigFails": {`raftmetrics_prometheus_config_failures{part="job"}`: 1},
	"RaftMetricsWebhookBacklog":        {`raftmetrics_webhook_backlog_age_seconds`: 3600},
	"RaftMetricsNotificationsDropped":  {`raftmetrics_webhook_notifications_total{outcome="expired"}`: 60},
	"RaftMetricsScrapedSamplesDropped": {`raftmetrics_scrape_samples_dropped_total`: 60},
	"RaftMetricsReceiverFails": {
		`alertmanager_notifications_failed_total{integration="webhook",reason="authError"}`: 60,
	},
}

// TestEachAlertFires evaluates the alerts on the metrics of a real node: none fires on a healthy node, and each fires
// when its series change. So no alert names a metric or a label that does not exist.
func TestEachAlertFires(t *testing.T) {
	if testing.Short() {
		t.Skip("promtool takes long: .ci/run units runs it")
	}
	promtool := tool.Find(t, "promtool", "prometheus")
	rules, err := os.ReadFile(alertsFile)
	if err != nil {
		t.Fatal(err)
	}
	var alerts []string
	for _, found := range regexp.MustCompile(`- alert: (\w+)`).FindAllSubmatch(rules, -1) {
		alerts = append(alerts, string(found[1]))
	}
	if known := slices.Sorted(maps.Keys(causes)); !slices.Equal(known, slices.Sorted(slices.Values(alerts))) {
		t.Fatalf("alerts %v, causes of %v", alerts, known)
	}
	text := scrapeMetrics(t)
	run(t, text, promtool, "check", "metrics")
	run(t, "", promtool, "check", "rules", alertsFile)
	run(t, "", promtool, "test", "rules", writeAlertTests(t, seriesOf(text, string(rules)), alerts))
}

// TestOnlyLastingRejectionsFire gives RaftMetricsWritesRejected the count of one kind of response in each minute.
func TestOnlyLastingRejectionsFire(t *testing.T) {
	tier.Slow(t)
	rules, err := filepath.Abs(alertsFile)
	if err != nil {
		t.Fatal(err)
	}
	tests := fmt.Sprintf("rule_files: [%q]\ntests:\n", rules)
	f := func(route string, status int, code, counts string, wantAlerts int) {
		tests += fmt.Sprintf(`
- name: %s %d %s %s
  interval: 1m
  input_series:
  - series: raftmetrics_http_requests_total{method="POST",route="%[1]s",status="%[2]d",code="%[3]s"}
    values: %[4]s
  promql_expr_test:
  - eval_time: 25m
    expr: count(max_over_time(ALERTS{alertname="RaftMetricsWritesRejected",alertstate="firing"}[1h])) or vector(0)
    exp_samples: [{labels: "{}", value: %[5]d}]`, route, status, code, counts, wantAlerts)
	}
	const steady = "1+6x25"
	f("/write", 401, "unauthenticated", steady, 1)
	f("/api/v1/write", 400, "timestamp_expired", "1x4 2x4 3x4 4x4 5x4 6x4", 1)
	f("/v1/metrics", 200, "series_not_allowed", steady, 1)
	f("none", 404, "route_not_found", steady, 1)
	f("none", 405, "method_not_allowed", steady, 1)
	f("/", 405, "method_not_allowed", steady, 0)
	f("/api/v2/query", 400, "unsupported_statement", steady, 0)
	f("none", 401, "unauthenticated", steady, 0)
	f("/metrics", 400, "invalid_json", "1+100x5 501x20", 0)
	f("/metrics", 201, "", steady, 0)
	f("/metrics", 429, "token_samples", steady, 0)
	f("/api/v1/write", 503, "token_samples", steady, 0)
	f("/api/v1/query", 401, "unauthenticated", steady, 0)
	run(t, "", tool.Find(t, "promtool", "prometheus"), "test", "rules", write(t, tests))
}

// run runs a command with input and fails the test when it fails.
func run(t *testing.T, input, command string, args ...string) {
	t.Helper()
	c := exec.CommandContext(t.Context(), command, args...)
	c.Stdin = strings.NewReader(input)
	if out, err := c.CombinedOutput(); err != nil {
		t.Errorf("%s %s: %v\n%s", command, strings.Join(args, " "), err, out)
	}
}

// scrapeMetrics returns the metrics of a node that has responded with 201, 401, 422 and 507.
func scrapeMetrics(t *testing.T) string {
	t.Helper()
	environment := certified(t, certs.New(t, "localhost", time.Now().Add(365*24*time.Hour), nil))
	environment["STORAGE"], environment["DATA_DIR"], environment["SHARDS"] = config.StorageDuckDB, t.TempDir(), "1"
	environment["BACKUP_DIR"], environment["SERIES_PER_METRIC_MAX"] = t.TempDir(), "1"
	routes := filepath.Join(t.TempDir(), "alertmanager.yml")
	if err := os.WriteFile(routes, []byte("{route: {receiver: a}, receivers: [{name: a}]}"), 0o600); err != nil {
		t.Fatal(err)
	}
	environment["ALERTMANAGER_CONFIG"] = routes
	environment["ENABLE_FEATURE"], environment["PROMETHEUS_CONFIG"] = "remote-write-sender", remoteWriteConfig(t)
	c, err := load(environment, map[string]string{"PORT": "0"})
	if err != nil {
		t.Fatal(err)
	}
	d := &disk{}
	d.free.Store(1 << 40)
	c.Disk = d
	book := newTestLog()
	n, err := NewNode(t.Context(), c, zerolog.New(book))
	if err != nil {
		t.Fatal(err)
	}
	var text string
	err = during(t, n, func() {
		book.await(t, "member of the cluster")
		n.server.ServeHTTP(httptest.NewRecorder(), httptest.NewRequest(http.MethodPost, "/metrics", http.NoBody))
		for i, status := range []int{
			http.StatusCreated, http.StatusUnprocessableEntity, http.StatusInsufficientStorage,
		} {
			if status == http.StatusInsufficientStorage {
				d.free.Store(0)
			}
			for deadline := time.Now().Add(30 * time.Second); ; {
				r := httptest.NewRequest(http.MethodPost, "/metrics",
					strings.NewReader(fmt.Sprintf(`{"metric_name":"m","value":1,"tags":{"series":"%d"}}`, i)))
				r.Host = "localhost"
				r.Header.Set("Authorization", "Bearer "+string(c.AuthToken))
				w := httptest.NewRecorder()
				n.server.ServeHTTP(w, r)
				if w.Code == status {
					break
				}
				if time.Now().After(deadline) {
					t.Fatalf("POST: %d %s, want %d", w.Code, w.Body, status)
				}
			}
		}
		d.free.Store(1 << 40)
		for deadline := time.Now().Add(30 * time.Second); ; { // until the meta group has a leader, too
			w := httptest.NewRecorder()
			n.metrics.Handler().ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/metrics", http.NoBody))
			text = w.Body.String()
			hasLeader := strings.Contains(text, `raftmetrics_shard_serving{shard="meta"} 1`)
			sends := strings.Contains(text, "remote_write_lag_seconds{") && strings.Contains(text, "recent_loss{")
			if (hasLeader && sends) || time.Now().After(deadline) {
				break
			}
		}
	})
	if err != nil {
		t.Fatal(err)
	}
	return text
}

// remoteWriteConfig returns the path of a prometheus.yml whose destination "a" accepts everything.
func remoteWriteConfig(t *testing.T) string {
	t.Helper()
	receiver := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	t.Cleanup(receiver.Close)
	path := filepath.Join(t.TempDir(), "prometheus.yml")
	text := fmt.Appendf(nil, "remote_write: [{name: a, url: %q}]", receiver.URL)
	if err := os.WriteFile(path, text, 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// seriesOf reads from Prometheus text the series that the rules need, and adds what Prometheus itself knows of its
// target.
func seriesOf(text, rules string) map[string]float64 {
	series := map[string]float64{"up{}": 1, otherTarget: 1}
	for line := range strings.Lines(text) {
		if strings.Contains(line, "integration=") && !strings.Contains(line, `integration="webhook"`) {
			continue // hundreds of equal series would slow promtool down
		}
		at := strings.LastIndexByte(line, ' ')
		name, _, _ := strings.Cut(line[:max(at, 0)], "{")
		value, err := strconv.ParseFloat(strings.TrimSpace(line[at+1:]), 64)
		if err == nil && name != "" && strings.Contains(rules, name) {
			series[line[:at]] = value
		}
	}
	series["raftmetrics_metric_series_limit"] = metric.SeriesPerShardMax // the node had 1, to reject a series
	return series
}

// writeAlertTests writes tests of rules: first that nothing fires on the series as they are, then that each alert fires
// after its causes.
func writeAlertTests(t *testing.T, series map[string]float64, alerts []string) string {
	t.Helper()
	var b strings.Builder
	rules, err := filepath.Abs(alertsFile)
	if err != nil {
		t.Fatal(err)
	}
	fmt.Fprintf(&b, "rule_files: [%q]\nevaluation_interval: 5m\ntests:\n", rules)
	add := func(alert, expression, expected string, changes map[string]float64) {
		hours := 3
		if alert == "RaftMetricsMixedVersions" { // which waits for a day
			hours = 30
		}
		fmt.Fprintf(&b, "- name: %s\n  interval: 1m\n  input_series:\n", alert)
		for name, value := range series {
			until := value
			for changed, to := range changes {
				if strings.HasPrefix(name, changed) {
					until = to
				}
			}
			fmt.Fprintf(&b, "  - series: '%s'\n    values: '%s'\n", ofTarget(name), values(value, until, hours))
		}
		for changed, to := range changes {
			if strings.Contains(changed, "another") { // of a second node
				fmt.Fprintf(&b, "  - series: '%s'\n    values: '%s'\n", ofTarget(changed), values(to, to, hours))
			}
		}
		fmt.Fprintf(&b, "  promql_expr_test:\n  - eval_time: %dh\n    expr: '%s'\n    exp_samples: %s\n",
			hours, expression, expected)
	}
	add("all is well", `max_over_time(ALERTS[30h])`, "[]", nil)
	for _, alert := range alerts {
		for changed := range causes[alert] {
			if !strings.Contains(changed, "another") && !slices.ContainsFunc(slices.Collect(maps.Keys(series)),
				func(name string) bool { return strings.HasPrefix(name, changed) }) {
				t.Errorf("%s: the node shows no %s", alert, changed)
			}
		}
		add(alert, `count(count by (alertname) (max_over_time(ALERTS{alertname="`+alert+
			`",alertstate="firing"}[30h])))`, `[{labels: "{}", value: 1}]`, causes[alert])
	}
	path := filepath.Join(t.TempDir(), "alerts_test.yml")
	if err := os.WriteFile(path, []byte(b.String()), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// ofTarget adds the labels that Prometheus gives to what it scrapes.
func ofTarget(series string) string {
	if series == otherTarget {
		return series
	}
	name, labels, _ := strings.Cut(strings.TrimSuffix(series, "}"), "{")
	if labels != "" {
		labels = "," + labels
	}
	return name + `{job="raftmetrics",instance="a"` + labels + "}"
}

// values moves from one value to another within the first of some hours. With NaN, the series ends then.
func values(from, to float64, hours int) string {
	const steps = 60
	number := func(v float64) string { return strconv.FormatFloat(v, 'f', -1, 64) }
	if math.IsNaN(to) {
		return fmt.Sprintf("%sx%d stale", number(from), steps)
	}
	if from == to {
		return fmt.Sprintf("%sx%d", number(from), hours*steps)
	}
	var b strings.Builder
	for i := range steps {
		b.WriteString(number(from+(to-from)*float64(i)/steps) + " ")
	}
	return b.String() + fmt.Sprintf("%sx%d", number(to), (hours-1)*steps)
}
