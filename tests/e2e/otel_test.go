package e2e

import (
	"testing"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/exporters/otlp/otlpmetric/otlpmetrichttp"
	otelmetric "go.opentelemetry.io/otel/metric"
	"go.opentelemetry.io/otel/sdk/metric"
	"go.opentelemetry.io/otel/sdk/resource"

	"github.com/raftmetrics/raftmetrics/tests/support/node"
)

// TestOpenTelemetryWrites has OpenTelemetry's own SDK write an instrument of each kind, which PromQL reads.
func TestOpenTelemetryWrites(t *testing.T) {
	ctx := t.Context()
	p := start(t, t.TempDir())
	exporter, err := otlpmetrichttp.New(ctx, otlpmetrichttp.WithEndpointURL(p.URL+"/v1/metrics"),
		otlpmetrichttp.WithHeaders(map[string]string{"Authorization": "Bearer " + node.Token}),
		otlpmetrichttp.WithCompression(otlpmetrichttp.GzipCompression))
	if err != nil {
		t.Fatal(err)
	}
	provider := metric.NewMeterProvider(metric.WithReader(metric.NewPeriodicReader(exporter)),
		metric.WithResource(resource.NewSchemaless(attribute.String("service.name", "shop"),
			attribute.String("service.instance.id", "i-1"), attribute.String("region", "eu"))),
		metric.WithView(metric.NewView(metric.Instrument{Name: "size"},
			metric.Stream{Aggregation: metric.AggregationBase2ExponentialHistogram{MaxSize: 160, MaxScale: 20}})))
	meter := provider.Meter("test")
	orders, err1 := meter.Int64Counter("orders", otelmetric.WithDescription("Orders in all."))
	queue, err2 := meter.Float64Gauge("queue.length")
	latency, err3 := meter.Float64Histogram("latency", otelmetric.WithUnit("ms"))
	size, err4 := meter.Float64Histogram("size", otelmetric.WithUnit("By"))
	for _, err := range []error{err1, err2, err3, err4} {
		if err != nil {
			t.Fatal(err)
		}
	}
	const count = 100
	for i := range count {
		orders.Add(ctx, 2, otelmetric.WithAttributes(attribute.String("http.method", "GET")))
		queue.Record(ctx, float64(i)/8)
		latency.Record(ctx, float64(i))
		size.Record(ctx, float64(i+1))
	}
	if err := provider.Shutdown(ctx); err != nil { // it exports, and reports what was rejected
		t.Fatal(err)
	}
	c := connect(t, p)
	for query, want := range map[string]string{
		`orders_total{job="shop",instance="i-1",http_method="GET"}`: "200",
		`queue_length`:                                                      "12.375",
		`latency_milliseconds_count`:                                        "100",
		`latency_milliseconds_bucket{le="50"}`:                              "51",
		`histogram_count(size_bytes)`:                                       "100",
		`histogram_sum(size_bytes)`:                                         "5050",
		`round(histogram_quantile(0.5, size_bytes), 10)`:                    "50",
		`queue_length * on (job, instance) group_left (region) target_info`: "12.375",
		`count(target_info{region="eu"})`:                                   "1",
	} {
		found := prom(t, c, query)
		if len(found) != 1 || found[0].Value[1] != want {
			t.Errorf("%s is %v, want %s", query, found, want)
		}
	}
}
