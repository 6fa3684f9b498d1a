package e2e

import (
	"context"
	"fmt"
	"math"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
	"github.com/raftmetrics/raftmetrics/tests/support/node/nodetest"
)

const (
	scrapesBeforeCrash = 10
	scrapesInAll       = 25
	// prometheusDurationMax bounds all that Prometheus does in the test.
	prometheusDurationMax = 3 * time.Minute
)

// scrapeConfig has Prometheus scrape an exporter.
const scrapeConfig = `
global: {scrape_interval: 250ms, scrape_timeout: 250ms}
scrape_configs:
  - job_name: exporter
    static_configs: [{targets: ['%s']}]
`

// writeConfig has Prometheus write soon and in order.
const writeConfig = `
    metadata_config: {send_interval: 100ms}
    queue_config: {max_shards: 1, batch_send_deadline: 100ms}
`

// exporter serves metrics of every type, and eventually fails. The channel that scraped returns is closed after that
// many scrapes.
func exporter(t *testing.T) (address string, scraped func(times int64) <-chan struct{}) {
	t.Helper()
	registry := prometheus.NewRegistry()
	requests := prometheus.NewCounter(prometheus.CounterOpts{Name: "requests_total", Help: "Requests in all."})
	idle := prometheus.NewSummary(prometheus.SummaryOpts{
		Name: "idle_seconds", Help: "Has no values.", Objectives: map[float64]float64{0.5: 0.1},
	})
	latency := prometheus.NewHistogram(prometheus.HistogramOpts{
		Name: "latency_seconds", Help: "How long it took.", NativeHistogramBucketFactor: 1.1,
	})
	registry.MustRegister(requests, idle, latency)
	observer, ok := latency.(prometheus.ExemplarObserver)
	if !ok {
		t.Fatal("a histogram takes no exemplars")
	}
	var scrapes atomic.Int64
	half, all := make(chan struct{}), make(chan struct{})
	response := promhttp.HandlerFor(registry, promhttp.HandlerOpts{})
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		n := scrapes.Add(1)
		switch n {
		case scrapesBeforeCrash:
			close(half)
		case scrapesInAll:
			close(all)
		}
		if n >= scrapesInAll {
			w.WriteHeader(http.StatusServiceUnavailable)
			return
		}
		requests.Add(float64(n) / 8)
		observer.ObserveWithExemplar(float64(n)/10, prometheus.Labels{"trace_id": strconv.FormatInt(n, 10)})
		response.ServeHTTP(w, r)
	}))
	t.Cleanup(server.Close)
	return strings.TrimPrefix(server.URL, "http://"), func(times int64) <-chan struct{} {
		if times == scrapesInAll {
			return all
		}
		return half
	}
}

// prom runs a PromQL query on a node.
func prom(t *testing.T, c *node.Client, query string) []node.PromSeries {
	t.Helper()
	found, err := c.PromQL(t.Context(), query, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	return found
}

// TestPrometheusWrites has a real Prometheus write to a node that crashes in between. Then the node has what Prometheus
// has.
func TestPrometheusWrites(t *testing.T) {
	t.Parallel()
	nodetest.NeedPrometheus(t)
	ctx, cancel := context.WithTimeout(t.Context(), prometheusDurationMax)
	defer cancel()
	await := func(what string, happened <-chan struct{}) {
		t.Helper()
		select {
		case <-happened:
		case <-ctx.Done():
			t.Fatalf("waiting for %s: %v", what, ctx.Err())
		}
	}

	data := t.TempDir()
	p := start(t, data)
	target, scraped := exporter(t)
	address, err := fleet.FreeAddress(ctx, fleet.Loopback)
	if err != nil {
		t.Fatal(err)
	}
	writer := nodetest.StartPrometheus(ctx, t, t.TempDir(), address, fmt.Sprintf(scrapeConfig, target), p.URL,
		writeConfig)
	await("scrapes", scraped(scrapesBeforeCrash))
	p.Kill()
	p = start(t, data, "PORT="+p.URL[strings.LastIndexByte(p.URL, ':')+1:])
	await("the last scrape", scraped(scrapesInAll))
	c := connect(t, p)
	since, until := float64(time.Now().UnixMilli())/1000, 0.0
	for until < since {
		if gone := prom(t, c, goneQuery); len(gone) == 1 {
			if until, err = gone[0].Number(); err != nil {
				t.Fatal(err)
			}
		}
		select {
		case <-time.After(100 * time.Millisecond):
		case <-ctx.Done():
			t.Fatalf("Prometheus never wrote that its target is gone; its log:\n%s", writer.Log())
		}
	}
	itself := node.NewClient("http://"+address, 1)
	defer itself.Close()
	copied, err := node.AwaitCopy(ctx, itself, c, "{job='exporter'}[1h]", time.UnixMilli(int64(math.Round(until*1000))))
	if err != nil || copied.Samples < scrapesInAll || copied.Histograms == 0 {
		t.Errorf("the node has %+v of Prometheus: %v", copied, err)
	}
	if left := prom(t, c, "requests_total"); len(left) != 0 {
		t.Errorf("a series whose target is gone is still there: %v", left)
	}
	checkExtras(t, c)
}

// goneQuery returns when Prometheus last found its target gone, as far as it has written that. It writes in order, so
// what came before is written, too.
const goneQuery = "timestamp(up) and up == 0"

// checkExtras checks what is no sample: exemplars and metadata.
func checkExtras(t *testing.T, c *node.Client) {
	t.Helper()
	var metadata struct {
		Data map[string][]struct{ Type, Help string }
	}
	if err := c.Get(t.Context(), "/api/v1/metadata", &metadata); err != nil {
		t.Fatal(err)
	}
	if about := metadata.Data["requests_total"]; len(about) != 1 || about[0].Type != "counter" ||
		about[0].Help != "Requests in all." {
		t.Errorf("metadata: %v", metadata)
	}
	var exemplars struct {
		Data []struct {
			Exemplars []struct{ Labels map[string]string }
		}
	}
	if err := c.Get(t.Context(), "/api/v1/query_exemplars", &exemplars, "query", "latency_seconds"); err != nil {
		t.Fatal(err)
	}
	if len(exemplars.Data) != 1 || len(exemplars.Data[0].Exemplars) == 0 ||
		exemplars.Data[0].Exemplars[0].Labels["trace_id"] == "" {
		t.Errorf("exemplars: %v", exemplars)
	}
}
