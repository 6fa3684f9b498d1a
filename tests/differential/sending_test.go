package differential

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
	"github.com/raftmetrics/raftmetrics/tests/support/node/nodetest"
	"github.com/raftmetrics/raftmetrics/tests/support/writesink"
)

const sendingSettings = `  send_exemplars: true
  send_native_histograms: true
  queue_config: {batch_send_deadline: 500ms}
  metadata_config: {send_interval: 1s}
  write_relabel_configs:
  - {source_labels: [__name__], regex: 'scrape_.*|up|private|ALERTS_FOR_STATE', action: drop}
  - {source_labels: [site], target_label: copy}
`

// startRichExporter serves constant metrics of each kind, with a new exemplar in each scrape, and a series that comes
// and goes. It returns a configuration that scrapes it, up to the entries of remote_write.
func startRichExporter(t *testing.T) string {
	t.Helper()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		counter := prometheus.NewCounter(prometheus.CounterOpts{
			Name:        "orders_total",
			Help:        "Orders.",
			ConstLabels: prometheus.Labels{"site": `a "b" \ {ü}`, "Zone": "x,y=z"},
		})
		if adder, ok := counter.(prometheus.ExemplarAdder); ok {
			adder.AddWithExemplar(3, prometheus.Labels{"trace": "abc"})
		}
		histogram := prometheus.NewHistogram(prometheus.HistogramOpts{
			Name: "latency", Help: "Latency.", NativeHistogramBucketFactor: 1.1,
		})
		histogram.Observe(2)
		summary := prometheus.NewSummary(prometheus.SummaryOpts{Name: "size", Help: "Size."})
		registry := prometheus.NewRegistry()
		private := prometheus.NewGauge(prometheus.GaugeOpts{Name: "private", Help: "Private."})
		registry.MustRegister(counter, histogram, summary, private)
		if time.Now().Unix()%4 < 2 {
			registry.MustRegister(prometheus.NewGauge(prometheus.GaugeOpts{Name: "flapping", Help: "Flaps."}))
		}
		promhttp.HandlerFor(registry, promhttp.HandlerOpts{}).ServeHTTP(w, r)
	}))
	t.Cleanup(server.Close)
	rules := writeFile(t, t.TempDir(), "rules.yml", `groups:
- {name: g, rules: [{record: "latency:sum", expr: sum(latency)}, {alert: Always, expr: vector(1)}]}`)
	return fmt.Sprintf(`global:
  {scrape_interval: 1s, evaluation_interval: 1s, scrape_native_histograms: true, external_labels: {site: north}}
rule_files: [%q]
scrape_configs: [{job_name: shop, static_configs: [{targets: [%q]}]}]
remote_write:
`, rules, server.Listener.Addr())
}

func startSender(t *testing.T, config string, environment ...string) *node.Client {
	t.Helper()
	environment = append(environment, "PROMETHEUS_CONFIG="+config, "SHARDS=3", "AUTH_TOKEN="+node.Token)
	p, err := node.Start(t.Context(), nodetest.Binary(), t.TempDir(), environment...)
	must(t, err)
	t.Cleanup(p.Kill)
	c := p.NewClient(1)
	t.Cleanup(c.Close)
	return c
}

func awaitText(t *testing.T, c *node.Client, path, text string) {
	t.Helper()
	must(t, fleet.Await(t.Context(), *patienceFlag, func(ctx context.Context) error {
		response, err := c.Do(ctx, http.MethodGet, path, "")
		if err == nil && !strings.Contains(response.Body, text) {
			err = fmt.Errorf("%s lacks %q: %.2000s", path, text, response.Body)
		}
		return err
	}))
}

// TestSendsWhatPrometheusSends gives both the same file, and compares their requests without the timestamps. A second
// Prometheus must accept those of the node.
func TestSendsWhatPrometheusSends(t *testing.T) {
	t.Parallel()
	needReference(t)
	for _, name := range []string{"prometheus1", "prometheus2"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			judge := newReceiver(t, name)
			scraping := startRichExporter(t)
			configFor := func(s *writesink.Sink) string {
				return fmt.Sprintf(
					"%s- url: %s\n  protobuf_message: %s\n%s",
					scraping,
					s.URL,
					judge.protocol,
					sendingSettings,
				)
			}
			ours, theirs := writesink.Start(t), writesink.Start(t)
			p, err := node.StartPrometheus(t.Context(), *referenceFlag, t.TempDir(), configFor(theirs),
				"--storage.tsdb.path="+t.TempDir(), "--enable-feature=exemplar-storage,metadata-wal-records",
				"--scrape.discovery-reload-interval=500ms")
			must(t, err)
			t.Cleanup(p.Kill)
			config := writeFile(t, t.TempDir(), mainFile, configFor(ours)+judge.entry()+sendingSettings)
			c := startSender(t, config, sendingFeature)
			awaitText(t, judge.Client, "/api/v1/query?query=histogram_count(latency:sum)", `"1"`)
			awaitStatus(t, c, http.MethodPost, "/write", "pushed value=1", http.StatusNoContent)
			awaitText(t, judge.Client, "/api/v1/query_exemplars?query=orders_total", `"trace":"abc"`)
			must(t, fleet.Await(t.Context(), *patienceFlag, func(context.Context) error {
				return compareSent(ours.Facts(), theirs.Facts())
			}))
		})
	}
}

func compareSent(got, want []string) error {
	for _, kind := range []string{" stale", " histogram", " exemplar", "metadata ", "ALERTS", "latency:sum"} {
		if !slices.ContainsFunc(want, func(fact string) bool { return strings.Contains(fact, kind) }) {
			return fmt.Errorf("the reference has sent no %q: %q", kind, want)
		}
	}
	// In 2.0 Prometheus omits this, for a series of the protobuf format with a label that sorts before __name__.
	want = append(want, `metadata orders_total counter "Orders." ""`)
	slices.Sort(want)
	want = slices.Compact(want)
	isIntended := func(fact string) bool {
		// A scrape that times out on a busy machine ends all series. And Prometheus does not relabel metadata in 1.0.
		return (strings.HasSuffix(fact, " stale") && !strings.Contains(fact, "flapping")) ||
			strings.HasPrefix(fact, "metadata private")
	}
	if diff := cmp.Diff(slices.DeleteFunc(want, isIntended), slices.DeleteFunc(got, isIntended)); diff != "" {
		return fmt.Errorf("-Prometheus +RaftMetrics:\n%s", diff)
	}
	return nil
}

func TestSendingNeedsItsFeatureAndNoTrial(t *testing.T) {
	t.Parallel()
	needReference(t)
	sink := writesink.Start(t)
	config := writeFile(t, t.TempDir(), mainFile, startRichExporter(t)+"- url: "+sink.URL+"\n"+sendingSettings)
	for reason, c := range map[string]*node.Client{
		sendingFeature:               startSender(t, config),
		"gets nothing in trial mode": startSender(t, config, sendingFeature, "ALERT_TRIAL=true"),
	} {
		awaitText(t, c, "/health", reason)
		awaitText(t, c, "/api/v1/query?query=count_over_time(up[1h])>2", "shop")
		awaitText(t, c, "/metrics", "raftmetrics_remote_write_backlog_bytes 0")
	}
	if facts := sink.Facts(); len(facts) > 0 {
		t.Errorf("the nodes have sent %q", facts)
	}
}

// TestBadDestinationsAreNamed adds, by a reload, the node itself, a receiver that is down and one that rejects all.
func TestBadDestinationsAreNamed(t *testing.T) {
	t.Parallel()
	needReference(t)
	folder := t.TempDir()
	config := startRichExporter(t)
	c := startSender(t, writeFile(t, folder, mainFile, config), sendingFeature)
	own, err := url.Parse(c.URL())
	must(t, err)
	balancer := httptest.NewServer(&httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) { r.SetURL(own) }})
	t.Cleanup(balancer.Close)
	down, strict, working := writesink.Start(t), writesink.Start(t), writesink.Start(t)
	down.Status.Store(http.StatusServiceUnavailable)
	strict.Status.Store(http.StatusBadRequest)
	var entries strings.Builder
	for name, address := range map[string]string{
		"direct": c.URL(), "balanced": balancer.URL, "down": down.URL, "strict": strict.URL, "working": working.URL,
	} {
		r := receiver{Client: node.NewClient(address, 1), name: name, protocol: protocol1}
		entries.WriteString(r.entry() + sendingSettings)
	}
	config += entries.String()
	writeFile(t, folder, mainFile, config)
	awaitStatus(t, c, http.MethodPost, "/-/reload", "", http.StatusOK)
	awaitText(t, c, "/health", "remote_write_lost")
	awaitText(t, c, "/health", "gets nothing: it is this cluster")
	awaitText(t, c, "/metrics", `raftmetrics_remote_write_recent_loss{destination="strict"} 1`)
	must(t, fleet.Await(t.Context(), *patienceFlag, func(ctx context.Context) error {
		all, err := destinationsOf(ctx, c)
		if err == nil && (len(all) != 3 || !strings.Contains(all[0].LastError, "503") || len(working.Facts()) == 0) {
			err = fmt.Errorf("the destinations are %+v", all)
		}
		return err
	}))
	awaitText(t, c, "/api/v1/series?match[]="+url.QueryEscape(`{copy="north"}`), `"data":[]`)
	for _, path := range []string{"/health", "/metrics", "/api/v1/targets", "/api/v1/status/config"} {
		response, err := c.Do(t.Context(), http.MethodGet, path, "")
		if err != nil || strings.Contains(response.Body, node.Token) {
			t.Errorf("%s: %v, or it shows the token: %s", path, err, response.Body)
		}
	}
}

// TestRestoredNodeSendsFromItsStart restores a backup while the old node still runs, and starts the new one later.
func TestRestoredNodeSendsFromItsStart(t *testing.T) {
	t.Parallel()
	needReference(t)
	folder := t.TempDir()
	writeFile(t, folder, "rules.yml", "groups: [{name: g, interval: 1s, rules: [{record: one, expr: vector(1)}]}]")
	configFor := func(name string, to *writesink.Sink) string {
		return writeFile(t, folder, name, "rule_files: [rules.yml]\nremote_write:\n- url: "+to.URL+"\n"+sendingSettings)
	}
	awaitResult := func(at *writesink.Sink, after time.Time) (times []int64) {
		must(t, fleet.Await(t.Context(), *patienceFlag, func(context.Context) error {
			if times = at.Times(`{__name__="one"} 1`); len(times) == 0 || slices.Max(times) <= after.UnixMilli() {
				return fmt.Errorf("results at %v, want one after %v", times, after)
			}
			return nil
		}))
		return times
	}
	before, after := writesink.Start(t), writesink.Start(t)
	old := startSender(t, configFor("old.yml", before), sendingFeature)
	awaitResult(before, time.Now().Add(time.Second))
	data := filepath.Join(folder, "data")
	restoreCopy(t, old, data)
	awaitResult(before, time.Now().Add(3*time.Second))
	started := time.Now()
	startSender(t, configFor("new.yml", after), sendingFeature, "DATA_DIR="+data)
	if first := slices.Min(awaitResult(after, started)); first < started.UnixMilli() {
		t.Errorf("the first result is from %d ms before the start", started.UnixMilli()-first)
	}
}

// TestRestoredNodeQueuesNothingForTheFormerCluster gives the restored node no destination. Samples that it queued for
// the destination in its backup would later be reported as lost.
func TestRestoredNodeQueuesNothingForTheFormerCluster(t *testing.T) {
	t.Parallel()
	needReference(t)
	folder := t.TempDir()
	configFor := func(metric, sending string) string {
		rules := fmt.Sprintf("groups: [{name: %[1]s, interval: 1s, rules: [{record: %[1]s, expr: vector(1)}]}]", metric)
		writeFile(t, folder, metric+".rules", rules)
		return writeFile(t, folder, metric+".yml", "rule_files: ["+metric+".rules]\n"+sending)
	}
	sink := writesink.Start(t)
	old := startSender(t, configFor("before", "remote_write:\n- url: "+sink.URL+"\n"+sendingSettings), sendingFeature)
	must(t, fleet.Await(t.Context(), *patienceFlag, func(context.Context) error {
		if len(sink.Times(`{__name__="before"} 1`)) < 3 { // By then all shards have a cursor.
			return fmt.Errorf("the destination has %v, want three results", sink.Facts())
		}
		return nil
	}))
	data := filepath.Join(folder, "data")
	restoreCopy(t, old, data)
	restored := startSender(t, configFor("after", ""), sendingFeature, "DATA_DIR="+data)
	awaitText(t, restored, "/api/v1/query?query=count_over_time(after[1h])%3E3", `"value"`)
	response, err := restored.Do(t.Context(), http.MethodGet, "/metrics", "")
	must(t, err)
	got := regexp.MustCompile(`(?m)^raftmetrics_remote_write_backlog_bytes.*`).FindString(response.Body)
	if !strings.HasSuffix(got, " 0") {
		t.Errorf("/metrics has %q, want no backlog", got)
	}
}

// restoreCopy backs a node up, and restores the backup into a data directory.
func restoreCopy(t *testing.T, of *node.Client, data string) {
	t.Helper()
	backup := filepath.Join(t.TempDir(), "backup.tar")
	for _, args := range [][]string{
		{"backup", "create", backup, "--server", of.URL()}, {"backup", "restore", backup, "--data-dir", data},
	} {
		p, err := node.Spawn(t.Context(), nodetest.Binary(), []string{"AUTH_TOKEN=" + node.Token}, args...)
		must(t, err)
		if code, err := p.Wait(); code != 0 || err != nil {
			t.Fatalf("%v: exit code %d (%v)\n%s", args, code, err, p.Log())
		}
	}
}
