package otlp_test

import (
	"fmt"
	"maps"
	"math/rand/v2"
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
	fx.decoder.Configure(otlp.Options{Translation: config.DefaultOTLPConfig, Senders: &otlp.Senders{}})
	f("turns within a request", 1, 0, gauge("a", 1, 1), gauge("b", 2, 2), gauge("a", 3, 1))
	promoting := config.DefaultOTLPConfig
	promoting.PromoteResourceAttributes = []string{"host.name"}
	fx.decoder.Configure(otlp.Options{Translation: promoting})
	f("promoted", 0, 0, gauge("a", 1, 1), gauge("b", 1, 2))
}

func TestCollisionsAcrossRequestsAreReported(t *testing.T) {
	t.Parallel()
	// A request is a letter for its caller, one for its host, and its minute.
	f := func(name, requests, want string) {
		t.Helper()
		fx, senders := newFixture(t), &otlp.Senders{}
		var reported []string
		for request := range strings.FieldsSeq(requests) {
			var caller, host rune
			var minute int
			if _, err := fmt.Sscanf(request, "%c%c%d", &caller, &host, &minute); err != nil {
				t.Fatal(err)
			}
			fx.decoder.Configure(otlp.Options{
				Translation: config.DefaultOTLPConfig, Senders: senders, Caller: string(caller),
			})
			gauge := fmt.Sprintf(`"gauge":{"dataPoints":[{"asInt":1,"timeUnixNano":"%d000000000"}]}`, 60*minute)
			if err := fx.decode(requestOf(ofHost(string(host), gauge)), true); err != nil {
				t.Fatal(err)
			}
			if fx.decoder.Collision().Points > 0 {
				reported = append(reported, request)
			}
		}
		if got := strings.Join(reported, " "); got != want {
			t.Errorf("%s: collisions in %q, want %q", name, got, want)
		}
	}
	f("at the same times", "Xa1 Xb1 Xa2 Xb2 Xa3 Xa4", "Xa2 Xb2 Xa3")
	f("two replace one", "Xa1 Xa2 Xb3 Xc3 Xb6 Xc6 Xb7", "Xb7")
	f("the second is behind", "Xa2 Xb1 Xa4 Xb3 Xa6 Xb5", "Xb3 Xa6 Xb5")
	f("the second is far ahead", "Xa1 Xb3 Xa2 Xb4 Xa3", "Xa3")
	f("three take turns", "Xa1 Xb2 Xc3 Xa4", "Xa4")
	f("a restart with late requests", "Xa1 Xb3 Xa1 Xa2 Xb4 Xb20 Xa2 Xb21", "")
	f("after the first has left", "Xa1 Xb20 Xc21 Xb22", "Xb22")
	f("another caller", "Xa1 Yb2 Xa3", "")
}

func TestStartTimesTellSendersApartInAnyOrder(t *testing.T) {
	t.Parallel()
	const counter = `"sum":{"aggregationTemporality":2,"isMonotonic":true,`
	random := rand.New(rand.NewPCG(1, 0))
	// An export is its start time and its timestamp.
	f := func(name, kind string, want bool, exports ...[2]int) {
		t.Helper()
		fx := newFixture(t)
		fx.decoder.Configure(
			otlp.Options{Translation: config.DefaultOTLPConfig, Senders: &otlp.Senders{}, Deltas: true},
		)
		got := false
		for _, e := range exports {
			var points []string
			for _, route := range random.Perm(50) {
				points = append(points, fmt.Sprintf(`{"asInt":1,"attributes":[{"key":"r","value":{"intValue":%d}}],`+
					`"startTimeUnixNano":"%d000000000","timeUnixNano":"%d000000000"}`, route, e[0], e[1]))
			}
			data := kind + `"dataPoints":[` + strings.Join(points, ",") + `]}`
			if err := fx.decode(requestOf(ofHost("a", data)), true); err != nil {
				t.Fatal(err)
			}
			got = got || fx.decoder.Collision().Points > 0
		}
		if got != want {
			t.Errorf("%s: collision=%v, want %v", name, got, want)
		}
	}
	turns := [][2]int{{1, 60}, {2, 70}, {1, 120}}
	f("two instances", counter, true, turns...)
	f("deltas", strings.Replace(counter, "2", "1", 1), false, turns...)
	f("gauges", `"gauge":{`, false, turns...)
	f("a restart with a late request", counter, false, [][2]int{{1, 60}, {130, 190}, {1, 120}, {130, 250}}...)
}

func TestDeltasAreStoredAsTheyCome(t *testing.T) {
	t.Parallel()
	fx := newFixture(t)
	fx.decoder.Configure(otlp.Options{Translation: config.DefaultOTLPConfig, Deltas: true})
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
