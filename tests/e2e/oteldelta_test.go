package e2e

import (
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"
	"testing"
	"time"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/exporters/otlp/otlpmetric/otlpmetrichttp"
	"go.opentelemetry.io/otel/sdk/metric"
	"go.opentelemetry.io/otel/sdk/metric/metricdata"
	"go.opentelemetry.io/otel/sdk/resource"

	"github.com/raftmetrics/raftmetrics/tests/support/node"
)

// TestDeltasAgreeWithCumulative has OpenTelemetry's SDK send the same events with both temporalities, and prints the
// results side by side with -v.
func TestDeltasAgreeWithCumulative(t *testing.T) {
	t.Parallel()
	p := start(t, t.TempDir())
	c := connect(t, p)
	exporter, err := otlpmetrichttp.New(t.Context(), otlpmetrichttp.WithEndpointURL(p.URL+"/v1/metrics"),
		otlpmetrichttp.WithHeaders(map[string]string{"Authorization": "Bearer " + node.Token}))
	if err != nil {
		t.Fatal(err)
	}
	begin := time.Now().Truncate(time.Hour).Add(-2 * time.Hour)
	exportEvents(t, exporter, "delta", metric.DeltaTemporalitySelector, begin)
	exportEvents(t, exporter, "cumulative", metric.CumulativeTemporalitySelector, begin)
	if err := exporter.Shutdown(t.Context()); err != nil {
		t.Fatal(err)
	}
	t.Logf("%-66s %8s %8s %10s", "query", "events", "delta", "cumulative")
	f := func(query string, events, cumulative float64) {
		t.Helper()
		var got [2]float64
		for i, job := range []string{"delta", "cumulative"} {
			text := strings.ReplaceAll(query, "{}", fmt.Sprintf("{job=%q}", job))
			found, err := c.PromQL(t.Context(), text, begin.Add(time.Hour))
			if err != nil || len(found) != 1 {
				t.Fatalf("%s: %v, %v", text, found, err)
			}
			got[i], _ = strconv.ParseFloat(fmt.Sprint(found[0].Value[1]), 64)
		}
		t.Logf("%-66s %8.5g %8.5g %10.5g", query, events, got[0], got[1])
		if !(math.Abs(got[0]-events) < 1e-9 && math.Abs(got[1]-cumulative) < 1e-9) {
			t.Errorf("%s is %v, want %v and %v", query, got, events, cumulative)
		}
	}
	f("requests_total{}", 3600, 3600)
	f("rate(requests_total{}[150s])", 1, 1)
	f("increase(requests_total{}[30m])", 1800, 1800)
	f("errors_total{}", 6, 6)
	f("increase(errors_total{}[5m])", 1, 1.25) // Prometheus extrapolates a counter
	f("avg_over_time(increase(errors_total{}[20m])[20m:1m])", 2, 2)
	f("count_over_time((increase(errors_total{}[5m]) > 0)[1h:10m])", 6, 5) // and misses its first sample
	f("latency_count{}", 3600, 3600)
	f("histogram_count(size{})", 3600, 3600)
	f("histogram_sum(increase(size{}[30m]))", 3600, 3600)
}

// exportEvents exports an hour with a request a second and an error every ten minutes, once a minute. Every tenth
// minute has five exports within a millisecond, each of which is retried at the end.
func exportEvents(
	t *testing.T, exporter metric.Exporter, job string, selector metric.TemporalitySelector, begin time.Time,
) {
	t.Helper()
	ctx := t.Context()
	reader := metric.NewManualReader(metric.WithTemporalitySelector(selector))
	meter := metric.NewMeterProvider(metric.WithReader(reader),
		metric.WithResource(resource.NewSchemaless(attribute.String("service.name", job))),
		metric.WithView(metric.NewView(metric.Instrument{Name: "size"},
			metric.Stream{Aggregation: metric.AggregationBase2ExponentialHistogram{MaxSize: 160, MaxScale: 20}})),
	).Meter("test")
	requests, err1 := meter.Int64Counter("requests")
	failures, err2 := meter.Int64Counter("errors")
	latency, err3 := meter.Int64Histogram("latency")
	size, err4 := meter.Int64Histogram("size")
	err := errors.Join(err1, err2, err3, err4)
	var retries []*metricdata.ResourceMetrics
	from := begin
	for minute := 1; minute <= 60 && err == nil; minute++ {
		exports := 1
		if minute%10 == 8 {
			exports = 5
			failures.Add(ctx, 1)
		}
		for i := range exports {
			for range 60 / exports {
				requests.Add(ctx, 1)
				latency.Record(ctx, 7)
				size.Record(ctx, 2)
			}
			data := &metricdata.ResourceMetrics{}
			err = errors.Join(err, reader.Collect(ctx, data))
			to := begin.Add(time.Duration(minute)*time.Minute + time.Duration(i)*time.Microsecond)
			setInterval(data, from, to)
			if selector(metric.InstrumentKindCounter) == metricdata.DeltaTemporality {
				from = to
			}
			err = errors.Join(err, exporter.Export(ctx, data))
			if exports > 1 {
				retries = append(retries, data)
			}
		}
	}
	for _, data := range retries {
		err = errors.Join(err, exporter.Export(ctx, data))
	}
	if err != nil {
		t.Fatal(err)
	}
}

// setInterval overwrites the times of an export, since the SDK's clock cannot be set. Each metric has one data point.
func setInterval(data *metricdata.ResourceMetrics, from, to time.Time) {
	for _, m := range data.ScopeMetrics[0].Metrics {
		switch d := m.Data.(type) {
		case metricdata.Sum[int64]:
			d.DataPoints[0].StartTime = from
			d.DataPoints[0].Time = to
		case metricdata.Histogram[int64]:
			d.DataPoints[0].StartTime = from
			d.DataPoints[0].Time = to
		case metricdata.ExponentialHistogram[int64]:
			d.DataPoints[0].StartTime = from
			d.DataPoints[0].Time = to
		}
	}
}
