package otlp_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/prometheus/prometheus/config"

	"github.com/raftmetrics/raftmetrics/adapters/format/otlp"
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
	fx.decoder.Configure(otlp.Options{Translation: config.DefaultOTLPConfig})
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

// TestDeltaIDsAreStable pins the hash, by which later versions must recognize retries of stored deltas.
func TestDeltaIDsAreStable(t *testing.T) {
	t.Parallel()
	fx := newFixture(t)
	fx.decoder.Configure(otlp.Options{Translation: config.DefaultOTLPConfig})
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
		fx.decoder.Configure(otlp.Options{Translation: config.DefaultOTLPConfig})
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
