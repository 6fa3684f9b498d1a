package httpapi

import (
	"context"
	"math"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/prometheus/model/histogram"
	"github.com/prometheus/prometheus/prompb"
	writev2 "github.com/prometheus/prometheus/prompb/io/prometheus/write/v2"
	"go.uber.org/mock/gomock"

	"github.com/raftmetrics/raftmetrics/adapters/format/payload"
	"github.com/raftmetrics/raftmetrics/adapters/promql"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

const (
	second = 1_000_000
	stored = 1_700_000_000 * second // when the first sample of the tests was recorded
)

// storedSeries returns a series with a value every 10 s.
func storedSeries(t *testing.T, key string, values ...float64) rawdata.Series {
	t.Helper()
	series, err := metric.ParseSeriesKey(key)
	if err != nil {
		t.Fatal(err)
	}
	return rawdata.Series{
		Series: series, Columns: []rawdata.Column{rawdata.NewRegularColumn(stored, 10*second, values)},
	}
}

// storedHistogram returns a series with one native histogram.
func storedHistogram(t *testing.T, key string) rawdata.Series {
	t.Helper()
	message := writev2.FromIntHistogram(0, 0, &histogram.Histogram{
		Schema: 0, Count: 3, Sum: 4.5, ZeroThreshold: 0.001, PositiveSpans: []histogram.Span{{Offset: 0, Length: 2}},
		PositiveBuckets: []int64{1, 1},
	})
	values, err := payload.AppendHistogram(nil, &message)
	if err != nil {
		t.Fatal(err)
	}
	s := storedSeries(t, key)
	s.Columns[0] = rawdata.NewRegularColumn(stored, 1, values)
	return s
}

// storable returns the values of a payload that can be stored.
func storable(values []float64, err error) []float64 {
	if err != nil {
		panic(err)
	}
	return values
}

// annotated returns a series with payloads.
func annotated(t *testing.T, key string, values []float64) rawdata.Series {
	t.Helper()
	s := storedSeries(t, key)
	s.Columns[0] = rawdata.NewRegularColumn(stored, 1, values)
	return s
}

func TestGoldenPrometheus(t *testing.T) {
	rg := newRig(t, nil)
	all := []rawdata.Series{
		storedSeries(t, `cpu{host="a"}`, 1, 2.5, 4),
		storedSeries(t, `cpu{host="b"}`, 10, math.Inf(1), metric.StaleMarker),
		storedSeries(t, `requests`, 100, 160, 20), storedHistogram(t, `latency`),
	}
	var failure error
	rg.queries.EXPECT().Samples(gomock.Any(), gomock.Any()).AnyTimes().DoAndReturn(
		func(_ context.Context, req inbound.SamplesRequest) (rawdata.Result, func(), error) {
			response := make(rawdata.Result, len(req.Query.Selectors()))
			for i, selector := range req.Query.Selectors() {
				for _, s := range all {
					if s.Series.Name() == selector.Metric && selector.Matchers.Match(s.Series.Tags()) {
						response[i] = append(response[i], s)
					}
				}
			}
			return response, func() {}, failure
		})
	rg.queries.EXPECT().ListSeries(gomock.Any(), gomock.Any()).AnyTimes().DoAndReturn(
		func(_ context.Context, req inbound.ListRequest) (inbound.Listed, error) {
			switch req.Listing.Kind() { //nolint:exhaustive // the others list labels
			case metric.ListMetrics:
				return inbound.Listed{Items: []string{"cpu", "latency", "requests"}}, failure
			case metric.ListSeries:
				return inbound.Listed{Items: []string{`cpu{host="a"}`, `cpu{host="b"}`}}, failure
			case metric.ListTagValues:
				return inbound.Listed{Items: []string{"a " + req.Listing.Key()}}, failure
			}
			return inbound.Listed{Items: []string{"host"}}, failure
		})
	var tr transcript
	get := func(target string) {
		r := request("GET", target, "")
		tr.add(r, "", rg.do(r))
	}
	post := func(target, form string) {
		r := request("POST", target, form, "Content-Type", "application/x-www-form-urlencoded")
		tr.add(r, form, rg.do(r))
	}
	const at = "&time=1700000020"
	post("/api/v1/query", "query=1%2B1&time=4")
	get("/api/v1/query?query=cpu" + at)
	get("/api/v1/query?query=cpu&time=2023-11-14T22:13:30Z&limit=1")
	get(`/api/v1/query?query=sum(cpu{host!~"b"})%20by%20(host)` + at)
	get("/api/v1/query?query=requests[30s]" + at)
	get("/api/v1/query?query=latency&time=1700000000&level=none")
	get(`/api/v1/query?query=%22text%22&time=1.5`)
	post("/api/v1/query_range", "query=increase(requests[20s])&start=1700000010&end=1700000020.5&step=5")
	get(`/api/v1/query_range?query={__name__=~"c.*"}&start=1700000000&end=1700000020&step=10s`)
	get("/api/v1/query?query=cpu%20and" + at)
	get("/api/v1/query?query=cpu&time=noon")
	get("/api/v1/query_range?query=cpu&start=1700000000&end=1700000020")
	get("/api/v1/query_range?query=cpu&start=1700000000&end=1600000020&step=1")
	get("/api/v1/query_range?query=cpu&start=1&end=1700000020&step=1")
	get("/api/v1/query_range?query=vector(1)&start=-0.002&end=0&step=0.001&timeout=10&lookback_delta=0")
	get("/api/v1/labels?limit=0")
	post("/api/v1/labels", "match[]=cpu&limit=200000")
	get("/api/v1/label/%68ost/values")
	get("/api/v1/label/__name__/values")
	get("/api/v1/label/host/values?start=1&end=2&match[]=cpu")
	get("/api/v1/series?match[]=cpu")
	get("/api/v1/series")
	get("/api/v1/series?match[]=")
	get("/api/v1/series?match[]=cpu&start=noon")
	all = append(all,
		annotated(t, `__metadata__{__metric__="cpu"}`, storable(payload.AppendMetadata(nil,
			prompb.MetricMetadata{Type: prompb.MetricMetadata_GAUGE, Help: "How busy.", Unit: "ratio"}))),
		annotated(t, `__metadata__{__metric__="requests"}`,
			storable(payload.AppendMetadata(nil, prompb.MetricMetadata{Type: prompb.MetricMetadata_COUNTER}))),
		annotated(t, `__exemplars__{__metric__="cpu",host="a"}`, slices.Concat(
			storable(payload.AppendExemplar(nil, prompb.Exemplar{
				Value: 2.5, Labels: []prompb.Label{{Name: "trace_id", Value: "abc"}, {Name: "span_id", Value: "1"}},
			})),
			storable(payload.AppendExemplar(nil, prompb.Exemplar{Value: math.Inf(1)})))))
	get("/api/v1/metadata")
	get("/api/v1/metadata?limit=-1")
	get("/api/v1/metadata?limit=1")
	get("/api/v1/metadata?metric=requests")
	get("/api/v1/query_exemplars?query=sum(cpu)%20by%20(host)%20/%20requests&start=1700000000&end=1700000060")
	post("/api/v1/query_exemplars", "query=1")
	get("/api/v1/query_exemplars?query=cpu&end=later")
	get("/api/v1/format_query?query=sum(cpu)by(host)")
	get("/api/v1/analyze_query?query=rate(cpu[5m])==0")
	get("/api/v1/analyze_query?query=rate(cpu)")
	failure = fault.New(fault.Exhausted, "question_memory", "no memory")
	get("/api/v1/query?query=cpu" + at)
	failure = fault.New(fault.Unavailable, "no_replica", "no replica of shards [0]")
	get("/api/v1/labels")
	golden(t, "prometheus.txt", tr.String())
}

// TestPrometheusListsFromStart checks that storage is told to omit series that ended 5 minutes before start, and that
// metrics which a matcher names are omitted if they have no series.
func TestPrometheusListsFromStart(t *testing.T) {
	rg := newRig(t, nil)
	var requested []metric.Listing
	rg.queries.EXPECT().ListSeries(gomock.Any(), gomock.Any()).AnyTimes().DoAndReturn(
		func(_ context.Context, req inbound.ListRequest) (inbound.Listed, error) {
			requested = append(requested, req.Listing)
			return inbound.Listed{}, nil
		})
	for _, target := range []string{
		"series?match[]=cpu", "labels?match[]={host=%22a%22}", "label/host/values?match[]=cpu",
		"label/__name__/values?match[]=cpu",
	} {
		for start, want := range map[string]metric.Timestamp{
			"": 0, "&start=1700000000.5&end=1700000001": 1_699_999_700_500_000,
		} {
			requested = nil
			w := rg.do(request("GET", "/api/v1/"+target+start, ""))
			if w.Code != http.StatusOK || !strings.Contains(w.Body.String(), `"data":[]`) || len(requested) == 0 {
				t.Fatalf("%s%s: %d %s after %d listings", target, start, w.Code, w.Body, len(requested))
			}
			for _, l := range requested {
				if l.Since() != want {
					t.Errorf("%s%s requests series since %d, want %d", target, start, l.Since(), want)
				}
			}
		}
	}
}

// TestPrometheusCountsSamples covers queries that the engine evaluates and queries that are partly pushed down.
func TestPrometheusCountsSamples(t *testing.T) {
	rg := newRig(t, nil)
	rg.queries.EXPECT().Samples(gomock.Any(), gomock.Any()).AnyTimes().DoAndReturn(
		func(_ context.Context, req inbound.SamplesRequest) (rawdata.Result, func(), error) {
			response := make(rawdata.Result, len(req.Query.Selectors()))
			for i := range response {
				response[i] = []rawdata.Series{
					storedSeries(t, `cpu{host="a"}`, 1, 2, 3), storedSeries(t, `cpu{host="b"}`, 4),
				}
			}
			return response, func() {}, nil
		})
	for i, c := range []struct {
		target string
		want   int64
	}{
		{"query?query=cpu*2", 4},
		{"query?query=cpu%2Bcpu", 8},
		{"query?query=sum(cpu)", 4 + rejectedRead},
		{"query_exemplars?query=cpu", 4},
	} {
		if w := rg.do(request("GET", "/api/v1/"+c.target+"&time=1700000020", "")); w.Code != http.StatusOK {
			t.Fatalf("%s: %d %s", c.target, w.Code, w.Body)
		}
		if got := rg.running.done[i].SamplesRead; got != c.want {
			t.Errorf("%s read %d samples, want %d", c.target, got, c.want)
		}
	}
	if _, got, err := promql.New(rg.queries, promql.Options{}).
		Vector(t.Context(), "cpu*2", time.Unix(1_700_000_020, 0)); got != 4 || err != nil {
		t.Errorf("a rule read %d samples, want 4 (%v)", got, err)
	}
}

// TestPrometheusBuildInfo checks that no features are listed, or Grafana would mistake the node for Mimir.
func TestPrometheusBuildInfo(t *testing.T) {
	w := newRig(t, nil).do(request("GET", "/api/v1/status/buildinfo", ""))
	if w.Code != http.StatusOK || !strings.Contains(w.Body.String(), `"version":"3.`) ||
		strings.Contains(w.Body.String(), "features") {
		t.Errorf("%d %s", w.Code, w.Body)
	}
}
