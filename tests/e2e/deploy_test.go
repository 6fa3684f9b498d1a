package e2e

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"go.opentelemetry.io/otel/exporters/otlp/otlpmetric/otlpmetrichttp"
	"go.opentelemetry.io/otel/sdk/metric"
	"go.yaml.in/yaml/v3"

	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
	"github.com/raftmetrics/raftmetrics/tests/support/node/nodetest"
	"github.com/raftmetrics/raftmetrics/tests/support/tool"
)

// demoWritten counts the jobs whose targets are all up.
const demoWritten = "count(min by (job) (up) == 1)"

// TestDemoPrometheus has promtool check the configuration of `docker-compose --profile demo up`, and a real Prometheus
// use it. One node stands for the three of the containers.
func TestDemoPrometheus(t *testing.T) {
	nodetest.Long(t)
	t.Parallel()
	promtool := tool.Find(t, "promtool", "prometheus")
	nodetest.NeedPrometheus(t)
	ctx, cancel := context.WithTimeout(t.Context(), prometheusDurationMax)
	defer cancel()
	deployed, err := os.ReadFile("../../deploy/demo/prometheus.yml")
	if err != nil {
		t.Fatal(err)
	}
	folder := t.TempDir()
	token := filepath.Join(folder, "token")
	if err := os.WriteFile(token, []byte(node.Token), 0o600); err != nil {
		t.Fatal(err)
	}
	p := start(t, t.TempDir())
	serving := strings.TrimPrefix(p.URL, "http://")
	hosts, _ := exporter(t)
	config := strings.NewReplacer("/prometheus/token", token, "control:8080", serving, "worker-1:8081", serving,
		"worker-2:8082", serving,
		"node-exporter:9100", hosts, "scrape_interval: 15s", "scrape_interval: 1s").Replace(string(deployed))
	address, err := fleet.FreeAddress(ctx, fleet.Loopback)
	if err != nil {
		t.Fatal(err)
	}
	writer := nodetest.RunPrometheus(ctx, t, folder, address, config)
	if out, err := exec.CommandContext(ctx, promtool, "check", "config", filepath.Join(folder, "prometheus.yml")).
		CombinedOutput(); err != nil {
		t.Errorf("promtool check config: %v\n%s", err, out)
	}
	c := connect(t, p)
	for {
		if found := prom(t, c, demoWritten); len(found) == 1 && found[0].Value[1] == "2" {
			return
		}
		if err := fleet.Pause(ctx, 100*time.Millisecond); err != nil {
			t.Fatalf("the node has %v; the log of Prometheus:\n%s", prom(t, c, "up"), writer.Log())
		}
	}
}

// collector is the part of an OpenTelemetry Collector's configuration that deploy/otel-collector.yml has.
type collector struct {
	Receivers, Processors map[string]any
	Exporters             map[string]struct {
		Endpoint string            `yaml:"metrics_endpoint"`
		Headers  map[string]string `yaml:"headers"`
	}
	Service struct {
		Pipelines map[string]struct{ Receivers, Processors, Exporters []string }
	}
}

// TestCollectorSnippet sends metrics as an OpenTelemetry Collector does with deploy/otel-collector.yml: to its address,
// with its headers, and compressed.
func TestCollectorSnippet(t *testing.T) {
	t.Parallel()
	file, err := os.Open("../../deploy/otel-collector.yml")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = file.Close() }()
	var c collector
	decoder := yaml.NewDecoder(file)
	decoder.KnownFields(true)
	if err := decoder.Decode(&c); err != nil {
		t.Fatal(err)
	}
	pipeline := c.Service.Pipelines["metrics"]
	if len(pipeline.Receivers) != 1 || len(pipeline.Processors) != 1 || len(pipeline.Exporters) != 1 ||
		c.Receivers[pipeline.Receivers[0]] == nil || c.Processors[pipeline.Processors[0]] == nil {
		t.Fatalf("the pipeline of metrics is %+v, want one of each kind that the file has", pipeline)
	}
	to := c.Exporters[pipeline.Exporters[0]]
	p := start(t, t.TempDir())
	exporter, err := otlpmetrichttp.New(t.Context(),
		otlpmetrichttp.WithEndpointURL(strings.Replace(to.Endpoint, "http://localhost:8080", p.URL, 1)),
		otlpmetrichttp.WithHeaders(to.Headers), otlpmetrichttp.WithCompression(otlpmetrichttp.GzipCompression))
	if err != nil {
		t.Fatal(err)
	}
	provider := metric.NewMeterProvider(metric.WithReader(metric.NewPeriodicReader(exporter)))
	orders, err := provider.Meter("test").Int64Counter("orders")
	if err != nil {
		t.Fatal(err)
	}
	orders.Add(t.Context(), 3)
	if err := provider.Shutdown(t.Context()); err != nil {
		t.Fatal(err)
	}
	if found := prom(t, connect(t, p), "orders_total"); len(found) != 1 || found[0].Value[1] != "3" {
		t.Errorf("orders_total is %v, want 3", found)
	}
}
