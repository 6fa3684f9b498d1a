package e2e

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/exporters/otlp/otlpmetric/otlpmetricgrpc"
	"go.opentelemetry.io/otel/exporters/otlp/otlpmetric/otlpmetrichttp"
	otelmetric "go.opentelemetry.io/otel/metric"
	"go.opentelemetry.io/otel/sdk/metric"
	"go.opentelemetry.io/otel/sdk/metric/metricdata"
	"go.opentelemetry.io/otel/sdk/resource"

	"github.com/raftmetrics/raftmetrics/tests/support/node"
)

// TestOpenTelemetryWrites has OpenTelemetry's own SDK write an instrument of each kind, over both transports and with
// both temporalities. PromQL reads the same from all.
func TestOpenTelemetryWrites(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "prometheus.yml")
	if err := os.WriteFile(file, []byte("otlp: {promote_resource_attributes: [host.name]}"), 0o600); err != nil {
		t.Fatal(err)
	}
	p := start(t, t.TempDir(), "PROMETHEUS_CONFIG="+file)
	c := connect(t, p)
	headers := map[string]string{"Authorization": "Bearer " + node.Token}
	for temporality, selector := range map[string]metric.TemporalitySelector{
		"cumulative": metric.CumulativeTemporalitySelector, "delta": metric.DeltaTemporalitySelector,
	} {
		overHTTP, err1 := otlpmetrichttp.New(t.Context(), otlpmetrichttp.WithEndpointURL(p.URL+"/v1/metrics"),
			otlpmetrichttp.WithHeaders(headers), otlpmetrichttp.WithCompression(otlpmetrichttp.GzipCompression))
		overGRPC, err2 := otlpmetricgrpc.New(t.Context(), otlpmetricgrpc.WithEndpointURL(p.URL),
			otlpmetricgrpc.WithHeaders(headers), otlpmetricgrpc.WithCompressor("gzip"))
		if err := errors.Join(err1, err2); err != nil {
			t.Fatal(err)
		}
		for transport, exporter := range map[string]metric.Exporter{"http": overHTTP, "grpc": overGRPC} {
			instance := temporality + "-" + transport
			measure(t, exporter, selector, instance)
			for query, want := range map[string]string{
				`orders_total{OF,job="shop",host_name="h",http_method="GET"}`: "200",
				`queue_length{OF}`:                                                      "12.375",
				`latency_milliseconds_count{OF}`:                                        "100",
				`latency_milliseconds_bucket{OF,le="50"}`:                               "51",
				`histogram_count(size_bytes{OF})`:                                       "100",
				`histogram_sum(size_bytes{OF})`:                                         "5050",
				`round(histogram_quantile(0.5, size_bytes{OF}), 10)`:                    "50",
				`count(target_info{OF,region="eu"})`:                                    "1",
				`queue_length{OF} * on (job, instance) group_left (region) target_info`: "12.375",
			} {
				query = strings.ReplaceAll(query, "OF", fmt.Sprintf("instance=%q", instance))
				if found := prom(t, c, query); len(found) != 1 || found[0].Value[1] != want {
					t.Errorf("%s is %v, want %s", query, found, want)
				}
			}
		}
	}
	// The native API sees the two deltas of each transport, and each once.
	a := do(t, c, http.StatusOK, http.MethodGet,
		"/aggregate?metric=orders_total&tag.__temporality__=delta&agg=sum,count", "")
	if body := a.Body; !strings.Contains(body, `"sum":400`) || !strings.Contains(body, `"count":4`) {
		t.Errorf("the stored deltas: %s", body)
	}
}

// measure records a hundred measurements with each instrument, and exports them in two halves, each of them twice.
func measure(t *testing.T, exporter metric.Exporter, selector metric.TemporalitySelector, instance string) {
	t.Helper()
	ctx, reader := t.Context(), metric.NewManualReader(metric.WithTemporalitySelector(selector))
	meter := metric.NewMeterProvider(metric.WithReader(reader),
		metric.WithResource(resource.NewSchemaless(attribute.String("service.name", "shop"),
			attribute.String("service.instance.id", instance), attribute.String("region", "eu"),
			attribute.String("host.name", "h"))),
		metric.WithView(metric.NewView(metric.Instrument{Name: "size"},
			metric.Stream{Aggregation: metric.AggregationBase2ExponentialHistogram{MaxSize: 160, MaxScale: 20}})),
	).Meter("test")
	orders, err1 := meter.Int64Counter("orders", otelmetric.WithDescription("Orders in all."))
	queue, err2 := meter.Float64Gauge("queue.length")
	latency, err3 := meter.Float64Histogram("latency", otelmetric.WithUnit("ms"))
	size, err4 := meter.Float64Histogram("size", otelmetric.WithUnit("By"))
	if err := errors.Join(err1, err2, err3, err4); err != nil {
		t.Fatal(err)
	}
	const half = 50
	for i := range 2 * half {
		orders.Add(ctx, 2, otelmetric.WithAttributes(attribute.String("http.method", "GET")))
		queue.Record(ctx, float64(i)/8)
		latency.Record(ctx, float64(i))
		size.Record(ctx, float64(i+1))
		if i%half < half-1 {
			continue
		}
		var data metricdata.ResourceMetrics
		err := errors.Join(reader.Collect(ctx, &data), exporter.Export(ctx, &data), exporter.Export(ctx, &data))
		if err != nil { // including what was rejected
			t.Fatal(err)
		}
	}
	if err := exporter.Shutdown(ctx); err != nil {
		t.Fatal(err)
	}
}
