package httpapi

import (
	"context"
	"net/http"
	"strconv"
	"testing"

	"github.com/klauspost/compress/snappy"
	"github.com/prometheus/prometheus/prompb"
	common "go.opentelemetry.io/proto/otlp/common/v1"
	metrics "go.opentelemetry.io/proto/otlp/metrics/v1"
	resource "go.opentelemetry.io/proto/otlp/resource/v1"
	"go.uber.org/mock/gomock"
	"google.golang.org/protobuf/proto"

	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/tests/support/tier"
)

func attribute(key, value string) *common.KeyValue {
	return &common.KeyValue{Key: key, Value: &common.AnyValue{Value: &common.AnyValue_StringValue{StringValue: value}}}
}

// longOTLP returns a body of more than 20 MB and its number of data points.
func longOTLP(t *testing.T) (body string, points int) {
	t.Helper()
	request := &metrics.MetricsData{}
	for host := range 40 {
		gauge := &metrics.Gauge{}
		for i := range 7000 {
			gauge.DataPoints = append(gauge.DataPoints, &metrics.NumberDataPoint{
				TimeUnixNano: uint64(1_700_000_000_000_000_000 + i),
				Value:        &metrics.NumberDataPoint_AsInt{AsInt: int64(i)},
				Attributes: []*common.KeyValue{attribute("queue",
					"orders of the shop"), attribute("number", strconv.Itoa(i)), attribute("zone", "eu-central-1")},
			})
		}
		points += len(gauge.GetDataPoints())
		request.ResourceMetrics = append(request.ResourceMetrics, &metrics.ResourceMetrics{
			Resource: &resource.Resource{
				Attributes: []*common.KeyValue{attribute("service.instance.id", strconv.Itoa(host))},
			},
			ScopeMetrics: []*metrics.ScopeMetrics{
				{Metrics: []*metrics.Metric{{Name: "size", Data: &metrics.Metric_Gauge{Gauge: gauge}}}},
			},
		})
	}
	text, err := proto.Marshal(request)
	if err != nil {
		t.Fatal(err)
	}
	return string(text), points
}

// longWrite returns a remote write request of more than 20 MB before compression, and its number of samples.
func longWrite(t *testing.T) (body string, samples int) {
	t.Helper()
	series := prompb.TimeSeries{Labels: []prompb.Label{{Name: "__name__", Value: "up"}}}
	for i := range 1_300_000 {
		series.Samples = append(series.Samples, prompb.Sample{Value: 1, Timestamp: int64(1_700_000_000_000 + i)})
	}
	text, err := (&prompb.WriteRequest{Timeseries: []prompb.TimeSeries{series}}).Marshal()
	if err != nil || len(text) < 20_000_000 {
		t.Fatalf("%d bytes, %v", len(text), err)
	}
	return string(snappy.Encode(nil, text)), len(series.Samples)
}

// TestAgentsMaySendLargeBodies matters because agents drop a request that gets 413. If the memory budget is exhausted
// they get 503 and retry.
func TestAgentsMaySendLargeBodies(t *testing.T) {
	tier.Slow(t)
	rg := newRig(t, nil)
	stored := 0
	rg.recorder.EXPECT().Record(gomock.Any(), gomock.Any()).AnyTimes().DoAndReturn(
		func(ctx context.Context, req inbound.RecordRequest) (inbound.RecordReply, error) {
			stored += len(req.Observations)
			return reply(ctx, req)
		})
	points, pointCount := longOTLP(t)
	samples, sampleCount := longWrite(t)
	if len(points) < 20_000_000 {
		t.Fatalf("a body of %d bytes is not long", len(points))
	}
	for _, c := range []struct {
		path, body string
		count      int
		status     int
	}{
		{"/v1/metrics", points, pointCount, http.StatusOK},
		{"/api/v1/write", samples, sampleCount, http.StatusNoContent},
	} {
		stored = 0
		send := func() int {
			return rg.do(request("POST", c.path, c.body, "Content-Type", "application/x-protobuf")).Code
		}
		if status := send(); status != c.status || stored < c.count {
			t.Errorf("%s: %d, %d samples are stored, want %d and %d", c.path, status, stored, c.status, c.count)
		}
		release := rg.exhaustBodyBudget(t, c.path)
		if status := send(); status != http.StatusServiceUnavailable {
			t.Errorf("%s over the budget: %d, want 503", c.path, status)
		}
		release()
	}
}
