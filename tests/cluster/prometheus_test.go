package cluster

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
	"github.com/raftmetrics/raftmetrics/tests/support/node/nodetest"
	"github.com/raftmetrics/raftmetrics/tests/support/tier"
)

// scrapes has Prometheus scrape itself, an exporter, and the nodes, whose series go stale and resume as they restart.
const scrapes = `
global: {scrape_interval: %s}
scrape_configs:
  - job_name: prometheus
    static_configs: [{targets: ['%s', '%s']}]
  - job_name: raftmetrics
    authorization: {credentials: '%s'}
    static_configs: [{targets: ['%s']}]
`

// exporter returns the address of one with a native histogram, which grows with each scrape.
func exporter(t *testing.T) string {
	t.Helper()
	registry := prometheus.NewRegistry()
	sizes := prometheus.NewHistogram(prometheus.HistogramOpts{
		Name: "size_bytes", Help: "Of what.", NativeHistogramBucketFactor: 1.1,
	})
	registry.MustRegister(sizes)
	response := promhttp.HandlerFor(registry, promhttp.HandlerOpts{})
	var scrapes atomic.Int64
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		sizes.Observe(float64(scrapes.Add(1) % 100))
		response.ServeHTTP(w, r)
	}))
	t.Cleanup(server.Close)
	return strings.TrimPrefix(server.URL, "http://")
}

// balance returns the URL of a round-robin load balancer without health checks.
func balance(t *testing.T, nodes []*fleet.Node) string {
	t.Helper()
	var turn atomic.Int64
	transport := &http.Transport{}
	balancer := httptest.NewServer(&httputil.ReverseProxy{
		Transport: transport,
		// a node is gone
		ErrorHandler: func(w http.ResponseWriter, _ *http.Request, _ error) { w.WriteHeader(http.StatusBadGateway) },
		Rewrite: func(r *httputil.ProxyRequest) {
			r.SetURL(&url.URL{Scheme: "http", Host: nodes[int(turn.Add(1))%len(nodes)].Address})
		},
	})
	t.Cleanup(func() {
		balancer.Close()
		transport.CloseIdleConnections()
	})
	return balancer.URL
}

// TestPrometheusWritesWhileNodesCrash has a real Prometheus write to all nodes while one of them is killed and started
// again. Then the cluster has the samples that Prometheus has. With LONG=1 all nodes are, again and again for ten
// minutes. -prometheus names another version of Prometheus.
func TestPrometheusWritesWhileNodesCrash(t *testing.T) {
	t.Parallel()
	nodetest.NeedPrometheus(t)
	interval, down, length, most := "500ms", time.Second, time.Duration(0), 4*time.Minute
	if tier.IsLong() {
		interval, down, length, most = "1s", 5*time.Second, 10*time.Minute, 20*time.Minute
	}
	ctx, cancel := context.WithTimeout(t.Context(), most)
	defer cancel()
	f := form(t, 2)
	address, err := fleet.FreeAddress(ctx, fleet.Loopback)
	must(t, err)
	var targets []string
	for _, n := range f.Nodes {
		targets = append(targets, n.Address)
	}
	began := time.Now()
	writer := nodetest.StartPrometheus(ctx, t, t.TempDir(), address,
		fmt.Sprintf(scrapes, interval, address, exporter(t), node.Token, strings.Join(targets, "','")),
		balance(t, f.Nodes), "")
	itself := node.NewClient("http://"+address, connectionsOfComparison)
	t.Cleanup(itself.Close)
	kills := 0
	for ; kills == 0 || time.Since(began) < length; kills++ {
		awaitWhole(t, f)
		awaitWritten(ctx, t, f.Nodes[0])
		n := f.Nodes[(kills+1)%len(f.Nodes)]
		n.Kill()
		must(t, fleet.Pause(ctx, down))
		must(t, n.Restart(ctx))
	}
	awaitWritten(ctx, t, f.Nodes[0])
	at := time.Now()
	ctx, cancel = context.WithTimeout(ctx, healMax)
	defer cancel()
	copied, err := node.AwaitCopy(ctx, itself, f.Nodes[1].Client,
		fmt.Sprintf("{job=~'.+'}[%ds]", int(at.Sub(began).Seconds())+1), at)
	if err != nil {
		t.Fatalf("%v\nthe log of Prometheus:\n%s", err, writer.Log())
	}
	t.Logf("equal after %v and %d kills: %+v", at.Sub(began).Round(time.Second), kills, copied)
	if copied.Samples < 1000 || copied.Histograms == 0 {
		t.Error("that is too little")
	}
}

const connectionsOfComparison = 4

// awaitWritten waits until a node has a sample that Prometheus has made since the call.
func awaitWritten(ctx context.Context, t *testing.T, n *fleet.Node) {
	t.Helper()
	since := float64(time.Now().UnixMilli()) / 1000
	must(t, fleet.Await(ctx, healMax, func(ctx context.Context) error {
		found, err := n.Client.PromQL(ctx, "max(timestamp(up))", time.Now())
		if err != nil || len(found) != 1 {
			return errors.Join(err, errors.New("Prometheus has written nothing"))
		}
		newest, err := found[0].Number()
		if err == nil && newest < since {
			err = errors.New("Prometheus has written nothing new")
		}
		return err
	}))
}
