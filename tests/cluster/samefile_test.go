package cluster

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
	"github.com/raftmetrics/raftmetrics/tests/support/node/nodetest"
)

// sameFile is the configuration of both systems. Names in braces are addresses. No two jobs scrape the same URL; see
// stills.
const sameFile = `
global: {scrape_native_histograms: true, scrape_interval: 1s, external_labels: {region: here}}
scrape_configs:
  - job_name: prometheus
    proxy_url: http://{proxy}
    static_configs: [{targets: ['{prometheus}']}]
  - job_name: program
    proxy_url: http://{proxy}
    sample_limit: 1000
    static_configs: [{targets: ['{program}'], labels: {team: a}}]
  - job_name: honest
    params: {of: [honest]}
    proxy_url: http://{proxy}
    honor_labels: true
    static_configs: [{targets: ['{program}'], labels: {team: a, owner: b}}]
  - job_name: limited
    params: {of: [limited]}
    proxy_url: http://{proxy}
    sample_limit: 5
    static_configs: [{targets: ['{program}']}]
  - job_name: relabeled
    params: {of: [relabeled]}
    proxy_url: http://{proxy}
    static_configs: [{targets: ['{program}', 'dropped:1'], labels: {__meta_zone: north-1}}]
    relabel_configs:
      - {source_labels: [__address__], regex: 'dropped:.*', action: drop}
      - {source_labels: [__meta_zone], regex: '(.*)-\d', target_label: zone}
      - {source_labels: [__address__], target_label: instance, replacement: 'program'}
      - {source_labels: [__address__], modulus: 7, target_label: part, action: hashmod}
    metric_relabel_configs:
      - {source_labels: [__name__], regex: 'go_(gc|memstats)_.*', action: drop}
      - {source_labels: [code], regex: '(.)..', target_label: class, replacement: '${1}xx'}
      - {regex: team, action: labeldrop}
      - {source_labels: [__name__], regex: 'go_(.*)', target_label: __name__, replacement: 'runtime_$1'}
  - job_name: node
    proxy_url: http://{proxy}
    static_configs: [{targets: ['{node}']}]
  - job_name: postgres
    proxy_url: http://{proxy}
    static_configs: [{targets: ['{postgres}']}]
  - job_name: blackbox
    proxy_url: http://{proxy}
    metrics_path: /probe
    params: {module: [http_2xx]}
    static_configs: [{targets: ['http://{program}/metrics', 'http://{program}/missing']}]
    relabel_configs:
      - {source_labels: [__address__], target_label: __param_target}
      - {source_labels: [__param_target], target_label: instance}
      - {target_label: __address__, replacement: '{blackbox}'}
`

// program returns the address of an exporter with all metric types. Its values change with each scrape.
func program(t *testing.T) string {
	t.Helper()
	registry := prometheus.NewRegistry()
	requests := prometheus.NewCounterVec(prometheus.CounterOpts{Name: "requests_total", Help: "Requests."},
		[]string{"code", "job", "team"})
	native := prometheus.NewHistogram(prometheus.HistogramOpts{
		Name: "latency_seconds", Help: "Native.", Buckets: []float64{0.1, 1, 10}, NativeHistogramBucketFactor: 1.1,
	})
	classic := prometheus.NewHistogram(prometheus.HistogramOpts{
		Name: "size_bytes", Help: "Classic.", Buckets: []float64{1, 2.5, 1e6},
	})
	summary := prometheus.NewSummary(prometheus.SummaryOpts{
		Name: "wait_seconds", Help: "Summary.", Objectives: map[float64]float64{0.5: 0.05, 1: 0},
	})
	registry.MustRegister(requests, native, classic, summary, collectors.NewGoCollector())
	response := promhttp.HandlerFor(registry, promhttp.HandlerOpts{EnableOpenMetrics: true})
	var scrapeCount atomic.Int64
	mux := http.NewServeMux()
	mux.HandleFunc("/metrics", func(w http.ResponseWriter, r *http.Request) {
		n := float64(scrapeCount.Add(1))
		requests.WithLabelValues([]string{"200", "404", "500"}[int(n)%3], "own", "").Add(n)
		native.Observe(n)
		classic.Observe(n)
		summary.Observe(n)
		response.ServeHTTP(w, r)
	})
	server := httptest.NewServer(mux)
	t.Cleanup(server.Close)
	return strings.TrimPrefix(server.URL, "http://")
}

// stills is a proxy that serves both systems the same responses until next is called.
type stills struct {
	mu        sync.Mutex
	responses map[string]*still
	targets   int // ever requested
}

type still struct {
	once      sync.Once
	requested map[string]bool // by user agents
	status    int
	header    http.Header
	body      []byte
}

// next switches to new responses once both systems have scraped the same ones. Otherwise one would have series that the
// other never saw.
func (s *stills) next() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.targets = max(s.targets, len(s.responses))
	for key, a := range s.responses {
		if len(a.requested) < 2 {
			return fmt.Errorf("only %v requested %s", slices.Collect(maps.Keys(a.requested)), key)
		}
	}
	if len(s.responses) < s.targets {
		return fmt.Errorf("%d of %d targets were scraped", len(s.responses), s.targets)
	}
	s.responses = map[string]*still{}
	return nil
}

func (s *stills) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	key := r.URL.String() + r.Header.Get("Accept-Encoding") // the first request chooses the format
	s.mu.Lock()
	a := s.responses[key]
	if a == nil {
		a = &still{requested: map[string]bool{}}
		s.responses[key] = a
	}
	a.requested[r.UserAgent()] = true
	s.mu.Unlock()
	a.once.Do(func() { //nolint:contextcheck // later requests get the same response
		a.status = http.StatusBadGateway
		r.RequestURI = ""
		response, err := (&http.Transport{DisableKeepAlives: true}).RoundTrip(
			r.Clone(context.WithoutCancel(r.Context())),
		)
		if err != nil {
			return
		}
		defer func() { _ = response.Body.Close() }()
		if a.body, err = io.ReadAll(response.Body); err == nil {
			a.status, a.header = response.StatusCode, response.Header
		}
	})
	maps.Copy(w.Header(), a.header)
	w.WriteHeader(a.status)
	_, _ = w.Write(a.body)
}

// startExporter starts one of Debian's exporters and returns its address, or "" where there is none.
func startExporter(ctx context.Context, t *testing.T, command string, environment []string, args ...string) string {
	t.Helper()
	path, err := exec.LookPath(command)
	if err != nil {
		t.Logf("SKIPPED: %s is not installed", command)
		return ""
	}
	address, err := fleet.FreeAddress(ctx, fleet.Loopback)
	must(t, err)
	p, err := node.Spawn(ctx, path, environment, append(args, "--web.listen-address="+address)...)
	must(t, err)
	t.Cleanup(p.Kill)
	return address
}

// TestSameFileAsPrometheus gives a node and a Prometheus the same file and the same exporters. Then both have the same
// series with the same labels and values. -prometheus names another version of Prometheus.
func TestSameFileAsPrometheus(t *testing.T) {
	t.Parallel()
	nodetest.NeedPrometheus(t)
	ctx, cancel := context.WithTimeout(t.Context(), healMax)
	defer cancel()
	folder := t.TempDir()
	modules := filepath.Join(folder, "blackbox.yml")
	must(t, os.WriteFile(modules,
		[]byte("modules: {http_2xx: {prober: http, timeout: 5s, http: {preferred_ip_protocol: ip4}}}\n"), 0o600))
	shown := &stills{responses: map[string]*still{}}
	proxy := httptest.NewServer(shown)
	defer proxy.Close()
	address, err := fleet.FreeAddress(ctx, fleet.Loopback)
	must(t, err)
	text := sameFile
	for name, at := range map[string]string{
		"proxy": proxy.Listener.Addr().String(), "prometheus": address, "program": program(t),
		"node":     startExporter(ctx, t, "prometheus-node-exporter", nil),
		"blackbox": startExporter(ctx, t, "prometheus-blackbox-exporter", nil, "--config.file="+modules),
		// where no database is
		"postgres": startExporter(ctx, t, "prometheus-postgres-exporter",
			[]string{"DATA_SOURCE_NAME=postgresql:///postgres?host=" + folder}),
	} {
		if at == "" {
			at = address
		}
		text = strings.ReplaceAll(text, "{"+name+"}", at)
	}
	const native = "scrape_native_histograms: true, "
	path := filepath.Join(folder, "same.yml")
	must(t, os.WriteFile(path, []byte(text), 0o600))
	began := time.Now()
	nodetest.RunPrometheus(ctx, t, folder, address, strings.Replace(text, native, nodetest.HistogramSetting(t), 1))
	server, err := node.Start(ctx, nodetest.Binary(), filepath.Join(folder, "node"), "BIND_ADDR="+fleet.Loopback,
		"STORAGE="+*storageFlag, "PROMETHEUS_CONFIG="+path)
	must(t, err)
	defer server.Kill()
	theirs, ours := node.NewClient("http://"+address, 1), server.NewClient(1)
	defer theirs.Close()
	defer ours.Close()
	for range 3 {
		series := 0
		must(t, fleet.Await(ctx, time.Minute, func(ctx context.Context) (err error) {
			if series, err = sameResponses(ctx, theirs, ours); err != nil {
				return err
			}
			return shown.next()
		}))
		t.Logf("%d equal series", series)
	}
	must(t, fleet.Await(ctx, time.Minute, func(ctx context.Context) error {
		want, err := seriesSince(ctx, theirs, began)
		if err != nil {
			return err
		}
		got, err := seriesSince(ctx, ours, began)
		if err != nil || slices.Equal(got, want) {
			return err
		}
		differ := slices.DeleteFunc(slices.Concat(got, want), func(s string) bool {
			return slices.Contains(got, s) && slices.Contains(want, s)
		})
		return fmt.Errorf("/api/v1/series has %d, and %d in Prometheus:\n%s",
			len(got), len(want), strings.Join(differ[:min(len(differ), 40)], "\n"))
	}))
}

// seriesSince returns the labels of all series, sorted.
func seriesSince(ctx context.Context, c *node.Client, from time.Time) (all []string, err error) {
	var response struct{ Data []map[string]string }
	err = c.Get(ctx, "/api/v1/series", &response, "match[]", `{__name__!=""}`, "start", from.Format(time.RFC3339),
		"end", time.Now().Format(time.RFC3339))
	for _, labels := range response.Data {
		name, _ := json.Marshal(labels)
		all = append(all, string(name))
	}
	slices.Sort(all)
	return all, err
}

// sameResponses compares what both have of all series, and returns how many there are.
func sameResponses(ctx context.Context, theirs, ours *node.Client) (int, error) {
	now := time.Now()
	var have [2]map[string]string
	for i, c := range []*node.Client{theirs, ours} {
		found, err := c.PromQL(ctx, `{__name__=~".+", __name__!="scrape_duration_seconds"}`, now)
		if err != nil {
			return 0, err
		}
		have[i] = map[string]string{}
		for _, s := range found {
			name, _ := json.Marshal(s.Metric)
			have[i][string(name)] = fmt.Sprint(s.Value[1], s.Histogram[1])
		}
	}
	var differ []string
	all := maps.Clone(have[0])
	maps.Copy(all, have[1])
	for _, name := range slices.Sorted(maps.Keys(all)) {
		if have[0][name] != have[1][name] {
			differ = append(differ, fmt.Sprintf("%s is %q, in Prometheus %q", name, have[1][name], have[0][name]))
		}
	}
	if len(differ) > 0 || len(all) == 0 {
		return 0, fmt.Errorf("%d of %d series differ:\n%s", len(differ), len(all),
			strings.Join(differ[:min(len(differ), 40)], "\n"))
	}
	return len(all), nil
}
