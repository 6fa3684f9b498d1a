package otlp_test

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/prometheus/prometheus/config"

	"github.com/raftmetrics/raftmetrics/adapters/format/appender"
	"github.com/raftmetrics/raftmetrics/adapters/format/otlp"
	"github.com/raftmetrics/raftmetrics/adapters/format/payload"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

const (
	deltaSeries = `m{__temporality__="delta"}`
	attributeA  = `{"key":"a","value":{"stringValue":""}}`
	attributeB  = `{"key":"b","value":{"stringValue":""}}`
	deltaTimes  = `"startTimeUnixNano":"1000000000","timeUnixNano":"2000000000"`
	oneDelta    = `"sum":{"aggregationTemporality":1,"dataPoints":[{"asInt":1,` + deltaTimes +
		`,"attributes":[` + attributeA + `,` + attributeB + `]}]}`
)

func TestDistinctDeltasHaveDistinctIDs(t *testing.T) {
	t.Parallel()
	fx := newFixture(t)
	fx.decoder.Configure(otlp.Options{Translation: config.DefaultOTLPConfig, Deltas: true})
	first := ofHost("h1", oneDelta)
	f := func(from, to string, want int) {
		t.Helper()
		second := strings.Replace(first, from, to, 1)
		clear(fx.others)
		err := fx.decode(requestOf(first, second, first, second), true)
		ids := map[metric.DeltaID]bool{}
		for _, value := range fx.others[deltaSeries] {
			if id, ok := metric.DeltaIDOf(value); ok {
				ids[id] = true
			}
		}
		if got := len(ids); err != nil || got != want || fx.batch.RejectedUnits() != 0 {
			t.Errorf("with %s: %v, %d rejected (%v), want %v", to, got, fx.batch.RejectedUnits(), err, want)
		}
	}
	f(attributeA+","+attributeB, attributeB+","+attributeA, 1)
	f("1000000000", "1000000001", 2)
	f("2000000000", "2000000001", 2)
	f(`"asInt":1`, `"asInt":2`, 2)
	f("h1", "h2", 2)
	f(`"key":"a"`, `"key":"c"`, 2)
	f(`"metrics"`, `"scope":{"name":"other"},"metrics"`, 2)
}

func TestDeltaHistogramsAddUp(t *testing.T) {
	t.Parallel()
	fx := newFixture(t)
	fx.decoder.Configure(otlp.Options{Translation: config.DefaultOTLPConfig, Deltas: true})
	var resources []string
	for scale := range 20 {
		resources = append(resources, ofHost("a", fmt.Sprintf(`"exponentialHistogram":{"aggregationTemporality":1,`+
			`"dataPoints":[{"count":1,"sum":1,"scale":%d,"positive":{"bucketCounts":[1]},%s}]}`, scale, deltaTimes)))
	}
	if err := fx.decode(requestOf(resources...), true); err != nil {
		t.Fatal(err)
	}
	var sum, one []float64
	for _, value := range fx.others[deltaSeries] {
		switch {
		case !metric.IsPendingDelta(value):
			one = append(one, value)
			continue
		case sum == nil:
			sum = one
		default:
			sum, _ = appender.AddDeltas(2000, sum, one)
		}
		one = nil
	}
	var data []byte
	for _, value := range sum[1:] {
		data = metric.AppendPayloadPart(data, value, metric.PayloadLen(sum[0]))
	}
	if h, _ := payload.DecodeHistogram(data); h.GetCountFloat() != 20 || h.Sum != 20 || h.StartTimestamp != 1000 {
		t.Errorf("%v, want 20 observations since 1000", h)
	}
	if _, ok := appender.AddDeltas(2000, sum, []float64{1}); ok {
		t.Error("a number was added to a histogram")
	}
}

func TestSumOfDeltasHasTheLongerInterval(t *testing.T) {
	t.Parallel()
	got, _ := appender.AddDeltas(2000, payload.AppendDelta(nil, 1, 0), payload.AppendDelta(nil, 2, 700))
	sameBits := func(a, b float64) bool { return math.Float64bits(a) == math.Float64bits(b) }
	if !slices.EqualFunc(got, payload.AppendDelta(nil, 3, 700), sameBits) {
		t.Errorf("%v, want 3 in 700 ms", got)
	}
}

// TestDeltaIDsAreStable pins the hash, by which later versions must recognize retries of stored deltas.
func TestDeltaIDsAreStable(t *testing.T) {
	t.Parallel()
	fx := newFixture(t)
	fx.decoder.Configure(otlp.Options{Translation: config.DefaultOTLPConfig, Deltas: true})
	if err := fx.decode(requestOf(ofHost("a", oneDelta)), true); err != nil {
		t.Fatal(err)
	}
	values := fx.others[deltaSeries]
	last := values[len(values)-1]
	const want = 0x31ee2ed12aa6
	if id, _ := metric.DeltaIDOf(last); id != want || !metric.IsPendingDelta(last) {
		t.Errorf("ID %#x, want %#x and pending", id, want)
	}
}

func TestDeltasThatDifferInInvalidTextAreNoRetries(t *testing.T) {
	t.Parallel()
	f := func(want int, requests ...[]string) {
		t.Helper()
		fx := newFixture(t)
		fx.decoder.Configure(otlp.Options{Translation: config.DefaultOTLPConfig, Deltas: true})
		ids := map[metric.DeltaID]bool{}
		for _, resources := range slices.Repeat(requests, 2) {
			if err := fx.decode(requestOf(resources...), true); err != nil {
				t.Fatal(err)
			}
			for _, values := range fx.others {
				for _, value := range values {
					if id, ok := metric.DeltaIDOf(value); ok {
						ids[id] = true
					}
				}
			}
		}
		if len(ids) != want {
			t.Errorf("%q: %d deltas, want %d", requests, len(ids), want)
		}
	}
	inPoint := func(text string) string { return ofHost("h", strings.Replace(oneDelta, `""`, `"`+text+`"`, 1)) }
	inResource := func(text string) string { return strings.Replace(ofHost("HOST", oneDelta), "HOST", text, 1) }
	for _, with := range []func(string) string{inPoint, inResource} {
		f(2, []string{with("M\xfcller"), with("M\xf6ller")})
		f(2, []string{with("M\xfcller")}, []string{with("M\xf6ller")})
		f(2, []string{with(`\ud83d`)}, []string{with(`\ud83e`)})
		f(2, []string{with("M\xfcller"), with("valid")}, []string{with("valid")})
	}
}
