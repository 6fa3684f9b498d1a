// Package collector runs deploy/otel-collector.yml in real OpenTelemetry Collectors.
package collector

import (
	"context"
	"flag"
	"fmt"
	"io"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"go.opentelemetry.io/otel/exporters/otlp/otlpmetric/otlpmetrichttp"
	"go.opentelemetry.io/otel/sdk/metric"
	"go.opentelemetry.io/otel/sdk/metric/metricdata"
	"go.opentelemetry.io/otel/sdk/resource"

	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
	"github.com/raftmetrics/raftmetrics/tests/support/node/nodetest"
)

const patience = 2 * time.Minute

var collectorFlag = flag.String("collector", "", "the program built from ./otelcol")

func TestMain(m *testing.M) {
	flag.Parse()
	if *collectorFlag == "" {
		fmt.Println("SKIPPED: needs -collector: .ci/long integrations runs it")
		return
	}
	os.Exit(nodetest.Run(m))
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func awaitLog(t *testing.T, p *node.Process, text string) {
	t.Helper()
	must(t, fleet.Await(t.Context(), patience, func(context.Context) error {
		if !strings.Contains(p.Log(), text) {
			return fmt.Errorf("the log lacks %q:\n%s", text, p.Log())
		}
		return nil
	}))
}

func startNode(t *testing.T, folder string, environment ...string) *node.Process {
	t.Helper()
	p, err := node.Start(t.Context(), nodetest.Binary(), folder, environment...)
	must(t, err)
	t.Cleanup(p.Kill)
	return p
}

type collector struct {
	*node.Process
	address string
}

// spawnCollector changes only the two addresses of the shipped file, and what edits has as pairs of old and new text.
func spawnCollector(t *testing.T, to *node.Process, environment string, edits ...string) collector {
	t.Helper()
	shipped, err := os.ReadFile("../../deploy/otel-collector.yml")
	must(t, err)
	address, err := fleet.FreeAddress(t.Context(), fleet.Loopback)
	must(t, err)
	edits = append(edits, "localhost:4318", address, "http://localhost:8080", to.URL)
	text := strings.NewReplacer(edits...).Replace(string(shipped))
	file := filepath.Join(t.TempDir(), "otel-collector.yml")
	must(t, os.WriteFile(file, []byte(text), 0o600))
	p, err := node.Spawn(t.Context(), *collectorFlag, []string{environment}, "--config", file)
	must(t, err)
	t.Cleanup(p.Kill)
	return collector{p, address}
}

// startProgram starts an SDK with this environment. Each call of the result counts orders, and exports them.
func (c collector) startProgram(t *testing.T, service, attributes, temporality string) func(orders int64) {
	t.Helper()
	awaitLog(t, c.Process, "Everything is ready")
	t.Setenv("OTEL_EXPORTER_OTLP_METRICS_ENDPOINT", "http://"+c.address+"/v1/metrics")
	t.Setenv("OTEL_SERVICE_NAME", service)
	t.Setenv("OTEL_RESOURCE_ATTRIBUTES", attributes)
	t.Setenv("OTEL_EXPORTER_OTLP_METRICS_TEMPORALITY_PREFERENCE", temporality)
	exporter, err := otlpmetrichttp.New(t.Context())
	must(t, err)
	described, err := resource.New(t.Context(), resource.WithFromEnv(), resource.WithTelemetrySDK())
	must(t, err)
	reader := metric.NewManualReader(metric.WithTemporalitySelector(exporter.Temporality))
	provider := metric.NewMeterProvider(metric.WithReader(reader), metric.WithResource(described))
	counter, err := provider.Meter("test").Int64Counter("orders")
	must(t, err)
	return func(orders int64) {
		counter.Add(t.Context(), orders)
		time.Sleep(2 * time.Millisecond) // A series has one value in each millisecond.
		var data metricdata.ResourceMetrics
		must(t, reader.Collect(t.Context(), &data))
		must(t, exporter.Export(t.Context(), &data))
	}
}

func awaitValue(t *testing.T, c *node.Client, query, want string) {
	t.Helper()
	must(t, fleet.Await(t.Context(), patience, func(ctx context.Context) error {
		found, err := c.PromQL(ctx, query, time.Now())
		if err == nil && (len(found) != 1 || found[0].Value[1] != want) {
			err = fmt.Errorf("%s is %v, want %s", query, found, want)
		}
		return err
	}))
}

func TestTwoHostsThroughARestart(t *testing.T) {
	folder := t.TempDir()
	p := startNode(t, folder)
	c := p.NewClient(1)
	defer c.Close()
	a := spawnCollector(t, p, "HOSTNAME=a")
	b := spawnCollector(t, p, "HOSTNAME=b")
	onA := a.startProgram(t, "shop", "", "cumulative")
	onB := b.startProgram(t, "shop", "", "cumulative")
	secondOnB := b.startProgram(t, "shop", "service.instance.id=b-2", "cumulative")
	work := func() {
		for range 5 {
			onA(10)
			onB(30)
			secondOnB(60)
			a.startProgram(t, "cron", "", "delta")(100)
		}
	}
	work()
	awaitValue(t, c, `sum(orders_total{job="shop"})`, "500")
	awaitValue(t, c, `count(count by (instance) (system_cpu_time_seconds_total{instance=~"a|b"}))`, "2")

	p.Kill()
	work()
	awaitLog(t, a.Process, "Will retry")
	awaitLog(t, b.Process, "Will retry")
	address, err := url.Parse(p.URL)
	must(t, err)
	p = startNode(t, folder, "PORT="+address.Port())
	onA = a.startProgram(t, "shop", "", "cumulative") // The program restarts, too.
	work()
	awaitValue(t, c, `sum(count_over_time(orders_total{job="shop"}[1h]))`, "45")
	awaitValue(t, c, `sum(orders_total{job="shop"})`, "1400")
	awaitValue(t, c, `sum(increase(orders_total{job="cron"}[1h]))`, "1500")
	if log := p.Log() + a.Log() + b.Log(); strings.Contains(log, "senders share") ||
		strings.Contains(log, "deprecated") {
		t.Errorf("the logs have a warning:\n%s", log)
	}
}

func TestProcessesOfOneHostAreSeparated(t *testing.T) {
	p := startNode(t, t.TempDir())
	c := p.NewClient(1)
	defer c.Close()
	a := spawnCollector(t, p, "HOSTNAME=a")
	first := a.startProgram(t, "shop", "", "cumulative")
	second := a.startProgram(t, "shop", "", "cumulative")
	const separated = `orders_total{job="shop",instance="a",otel_start!=""}`
	orders := 0
	must(t, fleet.Await(t.Context(), patience, func(ctx context.Context) error { // until they are five seconds old
		first(10)
		second(30)
		orders += 40
		found, err := c.PromQL(ctx, separated, time.Now())
		if err == nil && len(found) != 2 {
			err = fmt.Errorf("the series are %v, want two", found)
		}
		return err
	}))
	awaitValue(t, c, "sum("+separated+")", strconv.Itoa(orders))
	awaitValue(t, c, `count(count by (instance) (system_cpu_time_seconds_total{instance="a",otel_start=""}))`, "1")
	awaitLog(t, p, `job \"shop\" of instance \"a\", whose samples from`)
}

// TestStatsD adds the manual's receiver to the shipped file, also without its option.
func TestStatsD(t *testing.T) {
	page, err := os.ReadFile("../../docs/api/senders.md")
	must(t, err)
	receiver := regexp.MustCompile("(?s)  statsd:\n[^`]*").FindString(string(page))
	for name, edit := range map[string]string{"as documented": "ignore_host: true", "with defaults": "#"} {
		t.Run(name, func(t *testing.T) {
			p := startNode(t, t.TempDir())
			c := p.NewClient(1)
			defer c.Close()
			address, err := fleet.FreeAddress(t.Context(), fleet.Loopback)
			must(t, err)
			text := strings.NewReplacer("localhost:8125", address, "ignore_host: true", edit).Replace(receiver)
			a := spawnCollector(t, p, "HOSTNAME=a", "[otlp, ", "[statsd, otlp, ",
				"receivers:\n", "receivers:\n"+text+"    aggregation_interval: 2s\n")
			awaitLog(t, a.Process, "Everything is ready")
			for range 8 {
				worker, err := (&net.Dialer{}).DialContext(t.Context(), "udp", address)
				must(t, err)
				t.Cleanup(func() { must(t, worker.Close()) })
				_, err = io.WriteString(worker, strings.Repeat("signups:1|c\n", 5)+strings.Repeat("query:10|ms\n", 20))
				must(t, err)
			}
			for name, want := range map[string]float64{"signups": 40, "query": 1600} {
				must(t, fleet.Await(t.Context(), patience, func(ctx context.Context) error {
					var got node.Aggregate
					err := c.Get(ctx, "/aggregate", &got, "metric", name, "agg", "sum")
					if err == nil && *got.Aggregations["sum"] != want {
						err = fmt.Errorf("the sum of %s is %v, want %v", name, *got.Aggregations["sum"], want)
					}
					return err
				}))
			}
		})
	}
}

func TestCollectorDoesNotStartWithoutAHostName(t *testing.T) {
	a := spawnCollector(t, startNode(t, t.TempDir()), "LANG=C")
	awaitLog(t, a.Process, "Error:")
	if code, _ := a.Wait(); code != 1 || !strings.Contains(a.Log(), "HOSTNAME") {
		t.Errorf("exit code %d, want 1 and the name of the variable:\n%s", code, a.Log())
	}
}
