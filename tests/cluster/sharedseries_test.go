package cluster

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/exporters/otlp/otlpmetric/otlpmetrichttp"
	otelmetric "go.opentelemetry.io/otel/metric"
	"go.opentelemetry.io/otel/sdk/metric"
	"go.opentelemetry.io/otel/sdk/metric/metricdata"
	"go.opentelemetry.io/otel/sdk/resource"

	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
	"github.com/raftmetrics/raftmetrics/tests/support/testseed"
)

// The services of TestSendersAgreeWithTheirLedger run for the last four minutes, in which a histogram is young.
const (
	serviceSpan  = 4 * time.Minute
	exportEvery  = 15 * time.Second
	requestsMost = 60 // of a process between two exports
)

// sdkProcess is a process with OpenTelemetry's SDK. Only its clock is simulated.
type sdkProcess struct {
	start, end time.Time
	gateway    int // or -1 for any
	reader     *metric.ManualReader
	requests   otelmetric.Int64Counter
	latency    otelmetric.Float64Histogram
}

type programExport struct {
	*sdkProcess
	at       time.Time
	requests int // since its last export
}

// service is the programs of a job, and the ledger of their requests.
type service struct {
	job               string
	hasIDs, overlaps  bool
	programs          int
	exports           []programExport
	served, inFirst   float64 // all requests, and those of them that the first export of a program has
	before            map[*sdkProcess]int64
	hosts, hasGateway bool
}

func (s *service) kind() string {
	switch {
	case s.hasIDs:
		return "with IDs"
	case s.overlaps:
		return "overlapping"
	}
	return "one at a time"
}

func newService(t *testing.T, r *rand.Rand, job string, begin time.Time) *service {
	t.Helper()
	replicas := []int{1, 1, 2, 3, 4, 5}[r.IntN(6)]
	rolls := r.IntN(2) == 0
	s := &service{
		job: job, hasIDs: r.IntN(4) == 0, overlaps: replicas > 1 || rolls, hosts: r.IntN(2) == 0,
		hasGateway: r.IntN(2) == 0, before: map[*sdkProcess]int64{},
	}
	upTo := func(most time.Duration) time.Duration { return time.Duration(r.Int64N(int64(most))) }
	isOld := r.IntN(2) == 0
	for replica := range replicas {
		first := s.add(t, r, replica)
		first.start, first.end = begin.Add(upTo(exportEvery)), begin.Add(serviceSpan)
		from := first.start
		if isOld {
			first.start = first.start.Add(-time.Hour - upTo(24*time.Hour))
			s.before[first] = r.Int64N(100_000)
		}
		if r.IntN(2) == 0 || replicas == 1 {
			next := s.add(t, r, replica)
			next.start, next.end = begin.Add(time.Minute+upTo(time.Minute)), first.end
			first.end = next.start.Add(-time.Second)
			if rolls {
				first.end = next.start.Add(upTo(3 * exportEvery))
			}
			s.schedule(r, next, next.start)
		}
		s.schedule(r, first, from)
	}
	slices.SortStableFunc(s.exports, func(a, b programExport) int { return a.at.Compare(b.at) })
	return s
}

func (s *service) add(t *testing.T, r *rand.Rand, replica int) *sdkProcess {
	t.Helper()
	s.programs++
	attributes := []attribute.KeyValue{attribute.String("service.name", s.job)}
	if s.hasIDs {
		attributes = append(attributes, attribute.String("service.instance.id", strconv.Itoa(s.programs)))
	}
	if s.hosts {
		attributes = append(attributes, attribute.String("host.name", strconv.Itoa(replica)))
	}
	described, errResource := resource.New(
		t.Context(),
		resource.WithTelemetrySDK(),
		resource.WithAttributes(attributes...),
	)
	p := &sdkProcess{reader: metric.NewManualReader(), gateway: -1}
	if s.hasGateway {
		p.gateway = r.IntN(3)
	}
	meter := metric.NewMeterProvider(metric.WithReader(p.reader), metric.WithResource(described)).Meter("test")
	var errRequests, errLatency error
	p.requests, errRequests = meter.Int64Counter("requests")
	p.latency, errLatency = meter.Float64Histogram("latency", otelmetric.WithExplicitBucketBoundaries(1))
	if err := errors.Join(errResource, errRequests, errLatency); err != nil {
		t.Fatal(err)
	}
	return p
}

// schedule draws the exports of a program from a time on, of which the last is at its end.
func (s *service) schedule(r *rand.Rand, p *sdkProcess, from time.Time) {
	for at := from; at.Before(p.end); {
		isFirst := at.Equal(from)
		if at = at.Add(exportEvery); at.After(p.end) {
			at = p.end
		}
		e := programExport{sdkProcess: p, at: at, requests: 1 + r.IntN(requestsMost)}
		s.exports = append(s.exports, e)
		s.served += float64(e.requests)
		if isFirst {
			s.inFirst += float64(e.requests)
		}
	}
}

// collect serves the requests of an export, and returns its data at the simulated times.
func (s *service) collect(ctx context.Context, e programExport) (*metricdata.ResourceMetrics, error) {
	e.sdkProcess.requests.Add(ctx, s.before[e.sdkProcess]+int64(e.requests))
	for range s.before[e.sdkProcess] + int64(e.requests) {
		e.latency.Record(ctx, 0.5)
	}
	delete(s.before, e.sdkProcess)
	data := &metricdata.ResourceMetrics{}
	if err := e.reader.Collect(ctx, data); err != nil {
		return nil, err
	}
	for _, m := range data.ScopeMetrics[0].Metrics {
		switch values := m.Data.(type) {
		case metricdata.Sum[int64]:
			values.DataPoints[0].StartTime, values.DataPoints[0].Time = e.start, e.at
		case metricdata.Histogram[float64]:
			values.DataPoints[0].StartTime, values.DataPoints[0].Time = e.start.Add(time.Microsecond), e.at
		}
	}
	return data, nil
}

// send makes all exports. Some are sent twice, as after a lost response.
func (s *service) send(ctx context.Context, r *rand.Rand, gateways []metric.Exporter) error {
	for _, e := range s.exports {
		data, err := s.collect(ctx, e)
		if err != nil {
			return err
		}
		for range []int{1, 1, 1, 2}[r.IntN(4)] {
			gateway := e.gateway
			if gateway < 0 {
				gateway = r.IntN(3)
			}
			err := gateways[gateway%len(gateways)].Export(ctx, data)
			if err != nil && (!strings.Contains(err.Error(), "partial success") || s.kind() != "overlapping") {
				return fmt.Errorf("%s: %w", s.job, err)
			}
		}
	}
	return nil
}

// check compares the increase of a metric with the ledger, and returns its error.
func (s *service) check(t *testing.T, c *node.Client, name string) float64 {
	t.Helper()
	var got node.Aggregate
	if err := c.Get(t.Context(), "/aggregate", &got, "metric", name, "tag.job", s.job, "agg", "increase"); err != nil {
		t.Fatal(err)
	}
	lostMax := float64(2 * requestsMost * s.programs)
	if s.kind() != "overlapping" {
		lostMax = s.inFirst // no earlier sample has the beginning of that growth
	}
	increase := *got.Aggregations["increase"]
	if increase > s.served || increase < s.served-lostMax {
		t.Errorf("%s, %d programs %s: %s grew by %v, want %v or up to %v less",
			s.job, s.programs, s.kind(), name, increase, s.served, lostMax)
	}
	return increase - s.served
}

// TestSendersAgreeWithTheirLedger has services of one to five replicas restart, overlap and retry. No growth is
// invented. A program loses at most that of two exports, or only that of its first if it has an ID or runs alone.
func TestSendersAgreeWithTheirLedger(t *testing.T) {
	for _, workers := range []int{0, 2} {
		t.Run(fmt.Sprint("nodes=", workers+1), func(t *testing.T) {
			f := prepare(t, workers)
			if err := f.Start(t.Context()); err != nil {
				t.Fatal(err)
			}
			if workers > 0 {
				awaitWhole(t, f)
			}
			gateways := exportersOf(t, f)
			totals := map[string]*[3]float64{} // by kind: the requests, and the errors of both metrics
			for _, seed := range testseed.Range(t, 20) {
				r := rand.New(rand.NewPCG(seed, uint64(workers)))
				s := newService(t, r, fmt.Sprint("seed-", seed), time.Now().Add(-serviceSpan))
				if err := s.send(t.Context(), r, gateways); err != nil {
					t.Fatal(err)
				}
				if totals[s.kind()] == nil {
					totals[s.kind()] = &[3]float64{}
				}
				total := totals[s.kind()]
				total[0] += s.served
				total[1] += s.check(t, f.Nodes[0].Client, "requests_total")
				total[2] += s.check(t, f.Nodes[0].Client, "latency_count")
			}
			for kind, total := range totals {
				t.Logf("%s: %.0f requests; error of the counter %+.0f, of the histogram %+.0f",
					kind, total[0], total[1], total[2])
			}
		})
	}
}

func exportersOf(t *testing.T, f *fleet.Fleet) (exporters []metric.Exporter) {
	t.Helper()
	for _, n := range f.Nodes {
		exporter, err := otlpmetrichttp.New(t.Context(), otlpmetrichttp.WithEndpointURL(n.Client.URL()+"/v1/metrics"),
			otlpmetrichttp.WithHeaders(map[string]string{"Authorization": "Bearer " + node.Token}))
		if err != nil {
			t.Fatal(err)
		}
		exporters = append(exporters, exporter)
	}
	return exporters
}
