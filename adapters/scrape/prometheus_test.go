package scrape_test

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"math"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/discovery"
	"github.com/prometheus/prometheus/discovery/targetgroup"
	"github.com/prometheus/prometheus/model/histogram"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/model/value"
	promscrape "github.com/prometheus/prometheus/scrape"
	"github.com/prometheus/prometheus/storage"

	"github.com/raftmetrics/raftmetrics/adapters/promconfig"
	"github.com/raftmetrics/raftmetrics/adapters/scrape"
	"github.com/raftmetrics/raftmetrics/domain/target"
	"github.com/raftmetrics/raftmetrics/tests/support/states"
)

// recordingStorage is a storage.AppendableV2 that records the committed values by series, in order.
type recordingStorage struct {
	mu      sync.Mutex
	refs    map[string]storage.SeriesRef
	values  map[string][]string
	newest  map[string]int64 // appended, even if rolled back
	commits atomic.Int32
}

func newRecordingStorage() *recordingStorage {
	return &recordingStorage{
		refs: map[string]storage.SeriesRef{}, values: map[string][]string{}, newest: map[string]int64{},
	}
}

func (s *recordingStorage) AppenderV2(context.Context) storage.AppenderV2 {
	return &recordingAppender{to: s}
}

func (s *recordingStorage) inSlot(ctx context.Context, _ target.Slot) storage.AppenderV2 {
	return s.AppenderV2(ctx)
}

type recordingAppender struct {
	to    *recordingStorage
	lines [][2]string
}

func (a *recordingAppender) Append(
	_ storage.SeriesRef, ls labels.Labels, _, at int64, v float64, h *histogram.Histogram, fh *histogram.FloatHistogram,
	opts storage.AOptions,
) (storage.SeriesRef, error) {
	text := fmt.Sprint(v)
	switch {
	case value.IsStaleNaN(v):
		text = "ended"
	case h != nil:
		text = h.String()
	case fh != nil:
		text = fh.String()
	}
	if len(opts.Exemplars) > 0 {
		text += fmt.Sprint(" # ", opts.Exemplars[0].Labels, opts.Exemplars[0].Value)
	}
	a.to.mu.Lock()
	defer a.to.mu.Unlock()
	if opts.RejectOutOfOrder && at < a.to.newest[ls.String()] {
		return 0, storage.ErrOutOfOrderSample
	}
	a.to.newest[ls.String()] = max(a.to.newest[ls.String()], at)
	a.lines = append(a.lines, [2]string{ls.String(), text})
	if a.to.refs[ls.String()] == 0 {
		a.to.refs[ls.String()] = storage.SeriesRef(len(a.to.refs) + 1)
	}
	return a.to.refs[ls.String()], nil
}

func (a *recordingAppender) Commit() error {
	a.to.mu.Lock()
	defer a.to.mu.Unlock()
	for _, l := range a.lines {
		a.to.values[l[0]] = append(a.to.values[l[0]], l[1])
	}
	a.to.commits.Add(1)
	return nil
}

func (a *recordingAppender) Rollback() error { a.lines = nil; return nil }

// unlimitedMemory is a reservation for a body of any size.
type unlimitedMemory struct{}

func (unlimitedMemory) Reach(size int64) (int64, bool) { return size, true }
func (unlimitedMemory) End() bool                      { return true }
func (unlimitedMemory) Close()                         {}

// exporter serves the bodies in turn, and then repeats the last one.
func exporter(t *testing.T, contentType string, results ...string) http.Handler {
	t.Helper()
	var request atomic.Int32
	return http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		text := results[min(int(request.Add(1)), len(results))-1]
		if text == "broken" {
			w.WriteHeader(http.StatusInternalServerError)
			return
		}
		w.Header().Set("Content-Type", contentType)
		_, _ = w.Write([]byte(text))
	})
}

// native serves native histograms and exemplars.
func native() http.Handler {
	registry := prometheus.NewRegistry()
	h := prometheus.NewHistogram(prometheus.HistogramOpts{
		Name: "latency", Help: "How long.", Buckets: []float64{1, 2}, NativeHistogramBucketFactor: 1.01,
	})
	c := prometheus.NewCounter(prometheus.CounterOpts{Name: "asked_total", Help: "How often."})
	registry.MustRegister(h, c)
	for i := range 50 {
		h.Observe(math.Pow(1.1, float64(i)))
	}
	c.(prometheus.ExemplarAdder).AddWithExemplar(3, prometheus.Labels{"trace": "a"}) //nolint:errcheck // it is one
	return promhttp.HandlerFor(registry, promhttp.HandlerOpts{EnableOpenMetrics: true})
}

const plain = "text/plain; version=0.0.4"

// TestScrapesMatchPrometheus scrapes the same exporter with Prometheus' scraper and with this one, at least three
// times, and compares everything that they store.
func TestScrapesMatchPrometheus(t *testing.T) {
	t.Parallel()
	const some = "# HELP a A.\n# TYPE a counter\na{instance=\"x\",exported_job=\"y\",job=\"z\"} 1\na{b=\"1\"} 2 \n" +
		"b{long=\"value\"} NaN\nc -Inf\n"
	for name, c := range map[string]struct {
		job     string
		handler func() http.Handler
	}{
		"plain":           {"", func() http.Handler { return exporter(t, plain, some) }},
		"honor_labels":    {"honor_labels: true", func() http.Handler { return exporter(t, plain, some) }},
		"series that end": {"", func() http.Handler { return exporter(t, plain, some, "a{b=\"1\"} 2\n", some) }},
		"failures":        {"", func() http.Handler { return exporter(t, plain, some, "broken", some) }},
		"nonsense":        {"", func() http.Handler { return exporter(t, plain, some, "a{ 1\n", some) }},
		"nothing":         {"", func() http.Handler { return exporter(t, plain, some, "", some) }},
		"twice the same":  {"", func() http.Handler { return exporter(t, plain, "a 1\na 2\n") }},
		"sample_limit":    {"sample_limit: 2", func() http.Handler { return exporter(t, plain, "a 1\n", some) }},
		"label_limit":     {"label_limit: 3", func() http.Handler { return exporter(t, plain, "a 1\n", some) }},
		"value lengths": {"label_value_length_limit: 16", func() http.Handler {
			return exporter(t, plain, "a 1\nb{c=\"12345678901234567\"} 1\n")
		}},
		"target_limit": {
			"target_limit: 1\n    static_configs: [{targets: [\"127.0.0.1:1\", \"127.0.0.1:2\"]}]",
			func() http.Handler { return exporter(t, plain, some) },
		},
		"body_size_limit": {"body_size_limit: 50B", func() http.Handler { return exporter(t, plain, "a 1\n", some) }},
		"no content type": {"fallback_scrape_protocol: PrometheusText0.0.4", func() http.Handler {
			return exporter(t, "", some)
		}},
		"unknown content": {"", func() http.Handler { return exporter(t, "text/html", some) }},
		"extra metrics":   {"extra_scrape_metrics: true", func() http.Handler { return exporter(t, plain, some) }},
		"own times":       {"", func() http.Handler { return exporter(t, plain, "a 1 1000\nb 1\n", "b 1\n") }},
		"times not wanted": {"honor_timestamps: false", func() http.Handler {
			return exporter(t, plain, "a 1 1000\nb 1\n", "b 1\n")
		}},
		"tracked times": {"track_timestamps_staleness: true", func() http.Handler {
			return exporter(t, plain, "a 1 1000\nb 1\n", "b 1\n")
		}},
		"relabeling": {
			"metric_relabel_configs: [{source_labels: [__name__], regex: a, action: drop}, " +
				"{source_labels: [long], target_label: short}, {regex: long, action: labeldrop}]",
			func() http.Handler { return exporter(t, plain, some) },
		},
		"classic histograms": {"", native},
		"native histograms":  {"scrape_native_histograms: true", native},
		"coarse histograms":  {"scrape_native_histograms: true\n    native_histogram_bucket_limit: 9", native},
		"factor":             {"scrape_native_histograms: true\n    native_histogram_min_bucket_factor: 2", native},
		"both kinds":         {"scrape_native_histograms: true\n    always_scrape_classic_histograms: true", native},
		"custom buckets":     {"convert_classic_histograms_to_nhcb: true", native},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var differ []string
			for range attempts {
				differ = differences(scrapeWith(t, c.job, c.handler(), runPrometheus),
					scrapeWith(t, c.job, c.handler(), runOurs))
				if len(differ) == 0 {
					return
				}
			}
			t.Error(strings.Join(differ, "\n"))
		})
	}
}

// attempts is how often the comparison is tried before a difference fails the test, since on a busy machine a scrape
// may time out.
const attempts = 4

func differences(theirs, ours map[string][]string) (differ []string) {
	for _, series := range slices.Sorted(maps.Keys(merge(theirs, ours))) {
		if strings.Contains(series, "scrape_duration_seconds") {
			continue
		}
		want, got := theirs[series], ours[series]
		count := min(len(want), len(got))
		if count == 0 || !slices.Equal(want[:count], got[:count]) {
			differ = append(differ, fmt.Sprintf("%s is %q, in Prometheus %q", series, got, want))
		}
	}
	return differ
}

func merge(a, b map[string][]string) map[string][]string {
	all := maps.Clone(a)
	maps.Copy(all, b)
	return all
}

// scrapeWith returns what some scrapes of an exporter store.
func scrapeWith(
	t *testing.T, job string, handler http.Handler,
	run func(context.Context, *testing.T, *promconfig.Source, *recordingStorage),
) map[string][]string {
	t.Helper()
	server := httptest.NewServer(handler)
	defer server.Close()
	if !strings.Contains(job, "static_configs") {
		job += fmt.Sprintf("\n    static_configs: [{targets: [%q], labels: {instance: here}}]", server.Listener.Addr())
	}
	text := "scrape_configs:\n  - job_name: test\n    scrape_interval: 200ms\n    " + job + "\n"
	source := promconfig.NewSource(filepath.Join(t.TempDir(), "prometheus.yml"), slog.New(slog.DiscardHandler))
	if err := source.Use([]byte(text), nil, nil); err != nil {
		t.Fatal(err)
	}
	if left := source.Current().Skipped; len(left) > 0 {
		t.Fatal(left)
	}
	to := newRecordingStorage()
	ctx, stop := context.WithCancel(t.Context())
	ended := make(chan struct{})
	go func() { defer close(ended); run(ctx, t, source, to) }()
	deadline := time.After(30 * time.Second)
	for enough := false; !enough; {
		to.mu.Lock()
		for series, values := range to.values {
			enough = enough || strings.Contains(series, `__name__="up"`) && len(values) >= 3
		}
		to.mu.Unlock()
		select {
		case <-deadline:
			t.Fatal("there are no scrapes")
		case <-time.After(10 * time.Millisecond):
		}
	}
	stop()
	<-ended
	to.mu.Lock()
	defer to.mu.Unlock()
	return to.values
}

func runPrometheus(ctx context.Context, t *testing.T, source *promconfig.Source, to *recordingStorage) {
	t.Helper()
	m, err := promscrape.NewManager(&promscrape.Options{DiscoveryReloadInterval: model.Duration(10 * time.Millisecond)},
		nil, nil, nil, to, prometheus.NewRegistry())
	if err != nil {
		t.Error(err)
		return
	}
	c := source.Current().Config
	if err := m.ApplyConfig(c); err != nil {
		t.Error(err)
	}
	targets := make(chan map[string][]*targetgroup.Group, 1)
	groups := []*targetgroup.Group{}
	for _, found := range c.ScrapeConfigs[0].ServiceDiscoveryConfigs {
		if static, ok := found.(discovery.StaticConfig); ok {
			groups = append(groups, static...)
		}
	}
	targets <- map[string][]*targetgroup.Group{"test": groups}
	go func() { <-ctx.Done(); m.Stop() }()
	_ = m.Run(targets)
}

func runOurs(ctx context.Context, t *testing.T, source *promconfig.Source, to *recordingStorage) {
	t.Helper()
	s := scrape.New(scrape.Config{
		Ownership: states.SoleOwner{}, Nodes: states.NoNodes{},
		Node: "one", Setup: source, Storage: appenders(to.inSlot), Logger: slog.New(slog.DiscardHandler),
		Clock: states.Clock{}, Cluster: testCluster{},
		History:     history{},
		ReserveBody: func(func()) (scrape.BodyReservation, bool) { return unlimitedMemory{}, true },
	})
	if err := s.Run(ctx); err != nil {
		t.Error(err)
	}
}
