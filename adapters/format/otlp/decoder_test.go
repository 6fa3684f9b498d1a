package otlp_test

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/prometheus/prompb"
	common "go.opentelemetry.io/proto/otlp/common/v1"
	metrics "go.opentelemetry.io/proto/otlp/metrics/v1"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"

	"github.com/raftmetrics/raftmetrics/adapters/format/appender"
	"github.com/raftmetrics/raftmetrics/adapters/format/otlp"
	"github.com/raftmetrics/raftmetrics/adapters/format/payload"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// exported is a request as SDKs send it, with a metric of each type. It extends the example in the protocol's
// specification.
const exported = `{"resourceMetrics":[{
 "resource":{"attributes":[
  {"key":"service.name","value":{"stringValue":"shop"}},{"key":"service.namespace","value":{"stringValue":"eu"}},
  {"key":"service.instance.id","value":{"stringValue":"i-1"}},{"key":"host.cpus","value":{"intValue":"8"}}]},
 "scopeMetrics":[{"scope":{"name":"lib","version":"1"},"metrics":[
  {"name":"orders","unit":"1","description":"Orders in all.","unknown":1,"sum":{"aggregationTemporality":2,"isMonotonic":true,"dataPoints":[
   {"asDouble":5,"startTimeUnixNano":"1000000000","timeUnixNano":"2000000000","attributes":[
    {"key":"http.method","value":{"stringValue":"GET"}},{"key":"http_method","value":{"boolValue":true}}],
    "exemplars":[{"asInt":"3","timeUnixNano":"1500000000","traceId":"5b8efff798038103d269b633813fc60c","spanId":"eee19b7ec3c1b174",
     "filteredAttributes":[{"key":"user","value":{"stringValue":"x"}}]}]}]}},
  {"name":"queue.size","gauge":{"dataPoints":[{"asInt":"-7","timeUnixNano":"2000000000"},{"timeUnixNano":"3000000000","flags":1}]}},
  {"name":"latency","unit":"ms","histogram":{"aggregationTemporality":2,"dataPoints":[
   {"count":"6","sum":12.5,"bucketCounts":["1","2","3"],"explicitBounds":[0.5,10],"timeUnixNano":"2000000000"}]}},
  {"name":"size","unit":"By","exponentialHistogram":{"aggregationTemporality":2,"dataPoints":[
   {"count":"4","sum":9,"scale":1,"zeroCount":"1","positive":{"offset":2,"bucketCounts":["1","0","2"]},"timeUnixNano":"2000000000"}]}},
  {"name":"wait","summary":{"dataPoints":[{"count":"2","sum":3,"quantileValues":[{"quantile":0.5,"value":1}],"timeUnixNano":"2000000000"}]}},
  {"name":"changes","sum":{"aggregationTemporality":0,"isMonotonic":true,"dataPoints":[{"asInt":"1","timeUnixNano":"2000000000"}]}}
 ]}]}]}`

// fixture is a decoder whose float samples are captured.
type fixture struct {
	batch   *appender.Batch
	decoder *otlp.Decoder
	numbers map[string]float64 // by series and time in seconds
	others  map[string][]float64
	samples []string // the floats of the last request, as "key microsecond value"
}

func newFixture(t *testing.T) *fixture {
	t.Helper()
	known, err := appender.NewCache(nil)
	if err != nil {
		t.Fatal(err)
	}
	fx := &fixture{batch: appender.NewBatch(known)}
	fx.decoder = otlp.NewDecoder(fx.batch)
	return fx
}

func (fx *fixture) decode(body []byte, asJSON bool) error {
	fx.batch.Reset()
	fx.numbers, fx.others = map[string]float64{}, map[string][]float64{}
	fx.samples = nil
	fx.batch.Begin(time.Unix(7200, 0), metric.Part{}, func(req inbound.RecordRequest) (inbound.RecordReply, error) {
		for _, o := range req.Observations {
			s := o.At(0)
			if part, _ := metric.IsPayload(s.Value()); part {
				fx.others[s.Series().Key()] = append(fx.others[s.Series().Key()], s.Value())
				continue
			}
			fx.numbers[fmt.Sprintf("%s %d", s.Series().Key(), s.Timestamp()/1_000_000)] = s.Value()
			fx.samples = append(fx.samples, fmt.Sprintf("%s %d %v", s.Series().Key(), s.Timestamp(), s.Value()))
		}
		return inbound.RecordReply{}, nil
	})
	return fx.decoder.Decode(context.Background(), body, asJSON, time.Unix(7200, 0))
}

func TestMetricsAreTranslated(t *testing.T) {
	fx := newFixture(t)
	err := fx.decode([]byte(exported), true)
	rejected, reason := fx.batch.Rejected()
	if err != nil || fx.batch.RejectedUnits() != 1 || rejected != (appender.Counts{1}) ||
		!strings.Contains(fmt.Sprint(reason), "temporality") {
		t.Fatalf("%v; lost %d, rejected %v: %v", err, fx.batch.RejectedUnits(), rejected, reason)
	}
	const of = `instance="i-1",job="eu/shop"`
	want := map[string]float64{
		`orders_total{http_method="GET;true",` + of + `} 2`:   5,
		`queue_size{` + of + `} 2`:                            -7,
		`latency_milliseconds_sum{` + of + `} 2`:              12.5,
		`latency_milliseconds_count{` + of + `} 2`:            6,
		`latency_milliseconds_bucket{` + of + `,le="0.5"} 2`:  1,
		`latency_milliseconds_bucket{` + of + `,le="10"} 2`:   3,
		`latency_milliseconds_bucket{` + of + `,le="+Inf"} 2`: 6,
		`wait_sum{` + of + `} 2`:                              3,
		`wait_count{` + of + `} 2`:                            2,
		`wait{` + of + `,quantile="0.5"} 2`:                   1,
		`target_info{host_cpus="8",` + of + `} 2`:             1,
		`target_info{host_cpus="8",` + of + `} 3`:             1,
	}
	if stale := `queue_size{` + of + `} 3`; !metric.IsStale(fx.numbers[stale]) {
		t.Errorf("%s is %v, want a stale marker", stale, fx.numbers[stale])
	} else {
		delete(fx.numbers, stale)
	}
	if !maps.Equal(fx.numbers, want) {
		t.Errorf("got %v\nwant %v", fx.numbers, want)
	}
	orders, err := metric.ParseSeriesKey(`__exemplars__{__metric__="orders_total",http_method="GET;true",` + of + `}`)
	if err != nil {
		t.Fatal(err)
	}
	found := 0
	payload.EachExemplar(rawdata.Series{Columns: []rawdata.Column{
		rawdata.NewRegularColumn(0, 1, fx.others[orders.Key()]),
	}}, func(e *prompb.Exemplar) bool {
		found++
		want := []prompb.Label{{Name: "span_id", Value: "eee19b7ec3c1b174"}, {
			Name: "trace_id", Value: "5b8efff798038103d269b633813fc60c",
		}, {Name: "user", Value: "x"}}
		if e.Value != 3 || !slices.EqualFunc(e.Labels, want, func(a, b prompb.Label) bool {
			return a.Name == b.Name && a.Value == b.Value
		}) {
			t.Errorf("exemplar %v", e)
		}
		return true
	})
	if found != 1 || len(fx.others[`size_bytes{`+of+`}`]) == 0 ||
		len(fx.others[`__metadata__{__metric__="orders_total"}`]) == 0 {
		t.Errorf("%d exemplars; payloads of %v", found, slices.Sorted(maps.Keys(fx.others)))
	}
}

// TestEncodingsAreEquivalent sends the same request as Protocol Buffers.
func TestEncodingsAreEquivalent(t *testing.T) {
	fx := newFixture(t)
	if err := fx.decode([]byte(exported), true); err != nil {
		t.Fatal(err)
	}
	numbers := fx.numbers
	var data metrics.MetricsData
	if err := (protojson.UnmarshalOptions{DiscardUnknown: true}).Unmarshal([]byte(exported), &data); err != nil {
		t.Fatal(err)
	}
	body, err := proto.Marshal(&data)
	if err != nil {
		t.Fatal(err)
	}
	err = fx.decode(body, false)
	same := func(a, b float64) bool { return math.Float64bits(a) == math.Float64bits(b) }
	if err != nil || !maps.EqualFunc(fx.numbers, numbers, same) {
		t.Errorf("%v: %v, want %v", err, fx.numbers, numbers)
	}
}

// TestPointsAreCounted sends data points that have no timestamp and become several samples, and a resource with a long
// attribute.
func TestPointsAreCounted(t *testing.T) {
	fx := newFixture(t)
	const point = `{"count":"6","sum":1,"bucketCounts":["1","5"],"explicitBounds":[1],"exemplars":[{"asInt":"1","spanId":"0000000000000000"}]%s}`
	body := `{"resourceMetrics":[{"resource":{"attributes":[{"key":"service.name","value":{"stringValue":"shop"}},
	 {"key":"process.command_line","value":{"stringValue":"java ` + strings.Repeat("é", 5000) + `"}}]},
	 "scopeMetrics":[{"metrics":[{"name":"latency","histogram":{"aggregationTemporality":2,"dataPoints":[` +
		fmt.Sprintf(point, "") + "," +
		fmt.Sprintf(point,
			`,"attributes":[{"key":"path","value":{"stringValue":"`+strings.Repeat("x", 200_000)+`"}}]`) +
		`]}}]}]}]}`
	if err := fx.decode([]byte(body), true); err != nil || fx.batch.RejectedUnits() != 1 {
		t.Errorf("%v: %d of 2 data points are lost, want 1", err, fx.batch.RejectedUnits())
	}
	if fx.numbers[`latency_count{job="shop"} 7200`] != 6 {
		t.Errorf("%v, want the count at the time of the request", fx.numbers)
	}
	about := slices.DeleteFunc(slices.Collect(maps.Keys(fx.numbers)), func(key string) bool {
		return !strings.HasPrefix(key, "target_info{")
	})
	if len(about) != 1 || !strings.Contains(about[0], `"java éé`) || !strings.Contains(about[0], `é…"`) {
		t.Errorf("%.100q, want the start of the long attribute", about)
	}
	exemplars := rawdata.Series{Columns: []rawdata.Column{
		rawdata.NewRegularColumn(0, 1, fx.others[`__exemplars__{__metric__="latency_bucket",job="shop",le="1"}`]),
	}}
	payload.EachExemplar(exemplars, func(e *prompb.Exemplar) bool {
		if len(e.Labels) != 0 {
			t.Errorf("an exemplar has the labels %v, want none", e.Labels)
		}
		return true
	})
}

func TestBadBodies(t *testing.T) {
	fx := newFixture(t)
	deep := &common.AnyValue{}
	for range 200 {
		deep = &common.AnyValue{
			Value: &common.AnyValue_ArrayValue{ArrayValue: &common.ArrayValue{Values: []*common.AnyValue{deep}}},
		}
	}
	nested, err := proto.Marshal(
		&metrics.MetricsData{ResourceMetrics: []*metrics.ResourceMetrics{{ScopeMetrics: []*metrics.ScopeMetrics{{
			Metrics: []*metrics.Metric{{Metadata: []*common.KeyValue{{Value: deep}}}},
		}}}}},
	)
	if err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct {
		body   string
		asJSON bool
		want   fault.Kind
	}{
		"text":          {"metrics", false, fault.Invalid},
		"other JSON":    {`{"resourceMetrics":7}`, true, fault.Invalid},
		"nested":        {string(nested), false, fault.Invalid},
		"many messages": {strings.Repeat("\n\x00", 1_000_001), false, fault.TooLarge},
		"many scopes": {
			`{"resourceMetrics":[{"scopeMetrics":[{}` + strings.Repeat(",{}", 1_000_000) + "]}]}", true, fault.TooLarge,
		},
		"many objects": {`{"resourceMetrics":[{}` + strings.Repeat(",{}", 1_000_000) + "]}", true, fault.TooLarge},
	} {
		if err := fx.decode([]byte(c.body), c.asJSON); fault.KindOf(err) != c.want || err == nil {
			t.Errorf("%s: %v", name, err)
		}
	}
	if err := fx.decode(nil, false); err != nil {
		t.Errorf("an empty request: %v, want no error", err)
	}
}

func TestResponse(t *testing.T) {
	var result struct {
		PartialSuccess struct{ RejectedDataPoints, ErrorMessage string }
	}
	if err := json.Unmarshal(otlp.Response(3, `a "b"`, true), &result); err != nil ||
		result.PartialSuccess.RejectedDataPoints != "3" || result.PartialSuccess.ErrorMessage != `a "b"` {
		t.Errorf("%v, %v", result, err)
	}
	if got := otlp.Response(3, "ab", false); string(got) != "\n\x06\x08\x03\x12\x02ab" {
		t.Errorf("%q", got)
	}
	if len(otlp.Response(0, "", false)) != 0 || string(otlp.Response(0, "", true)) != "{}" {
		t.Error("the response for a full success is not empty")
	}
}
