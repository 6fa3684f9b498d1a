package otlp_test

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/prometheus/prometheus/config"

	"github.com/raftmetrics/raftmetrics/adapters/format/otlp"
)

// ofHost returns a resource with one metric.
func ofHost(host, data string) string {
	return `{"resource":{"attributes":[{"key":"host.name","value":{"stringValue":"` + host + `"}}]},` +
		`"scopeMetrics":[{"metrics":[{"name":"m",` + data + `}]}]}`
}

func requestOf(resources ...string) []byte {
	return []byte(`{"resourceMetrics":[` + strings.Join(resources, ",") + `]}`)
}

func TestCollisionsAreReported(t *testing.T) {
	t.Parallel()
	gauge := func(host string, second, value int) string {
		return ofHost(host,
			fmt.Sprintf(`"gauge":{"dataPoints":[{"asInt":%d,"timeUnixNano":"%d000000000"}]}`, value, second))
	}
	fx := newFixture(t)
	f := func(name string, collided, rejected int, resources ...string) {
		t.Helper()
		err := fx.decode(requestOf(resources...), true)
		count, message := fx.decoder.Collision().Points, fx.decoder.Collision().Metric
		if err != nil || count != collided || fx.batch.RejectedUnits() != rejected ||
			strings.HasPrefix(message, "m") != (collided > 0) {
			t.Errorf("%s: %d collided and %d rejected (%q, %v), want %d and %d",
				name, count, fx.batch.RejectedUnits(), message, err, collided, rejected)
		}
	}
	f("at the same time", 2, 2, gauge("a", 1, 1), gauge("b", 1, 1), gauge("c", 1, 3))
	f("a restart with other attributes", 0, 0, gauge("a", 1, 1), gauge("b", 2, 2))
	f("consecutive exports", 0, 0, gauge("a", 1, 1), gauge("a", 2, 2))
	f("a retry", 0, 0, gauge("a", 1, 1), gauge("a", 1, 1))
	f("indistinguishable senders", 1, 1, gauge("a", 1, 1), gauge("a", 1, 2))
	const buckets = `"histogram":{"aggregationTemporality":2,"dataPoints":[{"count":1,"sum":1,"bucketCounts":[1]}]}`
	f("a point of several samples", 1, 1, ofHost("a", buckets), ofHost("b", buckets))
	promoting := config.DefaultOTLPConfig
	promoting.PromoteResourceAttributes = []string{"host.name"}
	fx.decoder.Configure(otlp.Options{Translation: promoting})
	f("promoted", 0, 0, gauge("a", 1, 1), gauge("b", 1, 2))
}

func TestGaugesOfOneMillisecondAreAllKept(t *testing.T) {
	t.Parallel()
	fx := newFixture(t)
	points := func(nanosAndValues ...int) string {
		var all []string
		for pair := range slices.Chunk(nanosAndValues, 2) {
			all = append(all, fmt.Sprintf(`{"timeUnixNano":"%d","asInt":%d}`, 1_000_000+pair[0], pair[1]))
		}
		return ofHost("a", `"gauge":{"dataPoints":[`+strings.Join(all, ",")+`]}`)
	}
	f := func(name, want string, resources ...string) {
		t.Helper()
		err := fx.decode(requestOf(resources...), true)
		if got := strings.Join(fx.samples, ", "); err != nil || got != want || fx.batch.RejectedUnits() != 0 {
			t.Errorf("%s: %s, %d rejected, %v; want %s", name, got, fx.batch.RejectedUnits(), err, want)
		}
	}
	f("one resource", "m 1000 5, m 1001 5, m 1002 7, m 2000 8", points(1, 5, 2, 5, 900_000, 7, 1_000_001, 8))
	f("several sockets", "m 1000 5, m 1001 6", points(10, 5), points(20, 6))
	f("with a retry", "m 1000 5, m 1001 6, m 1000 5, m 1001 6", points(10, 5, 20, 6), points(10, 5, 20, 6))

	var crowd []int
	for i := range 1003 {
		crowd = append(crowd, i, 1)
	}
	if err := fx.decode(requestOf(points(crowd...)), true); err != nil || fx.batch.RejectedUnits() != 3 {
		t.Errorf("%d of 1,003 points in a millisecond are rejected (%v), want 3", fx.batch.RejectedUnits(), err)
	}
}

func TestEqualDeltasOfStatsDAreDistinct(t *testing.T) {
	t.Parallel()
	fx := newFixture(t)
	fx.decoder.Configure(otlp.Options{Translation: config.DefaultOTLPConfig})
	f := func(scope string, want int) {
		t.Helper()
		socket := `{"scopeMetrics":[{"scope":{"name":"` + scope + `"},"metrics":[{"name":"m","sum":{` +
			`"aggregationTemporality":1,"dataPoints":[{"asInt":5,"timeUnixNano":"2000000000"}]}}]}]}`
		marks := map[uint64]bool{}
		for range 2 { // the second is a retry
			if err := fx.decode(requestOf(socket, socket, socket), true); err != nil {
				t.Fatal(err)
			}
			values := fx.others[`m{__temporality__="delta"}`]
			for ofPoint := range slices.Chunk(values, len(values)/3) {
				marks[math.Float64bits(ofPoint[len(ofPoint)-1])] = true // its ID
			}
		}
		if len(marks) != want {
			t.Errorf("%s: %d IDs, want %d", scope, len(marks), want)
		}
	}
	f("github.com/open-telemetry/opentelemetry-collector-contrib/receiver/statsdreceiver", 3)
	f("app", 1)
}

func TestDeltasAreStoredAsTheyCome(t *testing.T) {
	t.Parallel()
	fx := newFixture(t)
	fx.decoder.Configure(otlp.Options{Translation: config.DefaultOTLPConfig})
	const times = `"startTimeUnixNano":"1000000000","timeUnixNano":"2000000000"`
	err := fx.decode(requestOf(
		ofHost("a", `"sum":{"aggregationTemporality":1,"isMonotonic":true,"dataPoints":[`+
			`{"asInt":3,`+times+`},{"asInt":-1},{"asDouble":"NaN"}]}`),
		ofHost("a", `"sum":{"aggregationTemporality":1,"dataPoints":[{"asInt":-4,`+times+`}]}`),
		ofHost("a", `"histogram":{"aggregationTemporality":1,"dataPoints":[{"count":2,"bucketCounts":[2],`+times+`}]}`),
		ofHost("a", `"sum":{"dataPoints":[{"asInt":1}]}`),
	), true)
	want := map[string]float64{
		`m_total{__temporality__="delta"} 2`: 3, `m{__temporality__="delta"} 2`: -4,
		`m_count{__temporality__="delta"} 2`: 2, `m_bucket{__temporality__="delta",le="+Inf"} 2`: 2,
	}
	if err != nil || !maps.Equal(fx.numbers, want) || fx.batch.RejectedUnits() != 3 {
		t.Errorf("%v, %d rejected (%v), want %v and 3", fx.numbers, fx.batch.RejectedUnits(), err, want)
	}
	if len(fx.others[`m_total{__temporality__="delta"}`]) == 0 {
		t.Error("the interval of a delta is not stored")
	}
}
