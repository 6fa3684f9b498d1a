package month

import (
	"math"
	"testing"
	"time"

	"github.com/klauspost/compress/snappy"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/prompb"
)

func TestSize(t *testing.T) {
	d := New(1, Span)
	cpu := d.matching([]*labels.Matcher{labels.MustNewMatcher(labels.MatchEqual, "__name__", "node_cpu_seconds_total")})
	if all, grouped := d.scrapes*len(d.series), d.scrapes*len(cpu); all < 300e6 || grouped < 150e6 {
		t.Errorf("%d samples, %d of them in the largest GROUP BY; want 300 and 150 million or more", all, grouped)
	}
}

// TestExpectedResultsAgreeWithWhatIsSent decodes the requests and compares their sums with the engine's.
func TestExpectedResultsAgreeWithWhatIsSent(t *testing.T) {
	d := New(7, 90*time.Minute)
	sent, load := Result{}, d.Load()
	for r := load.Next(); r.Samples > 0; r = load.Next() {
		plain, err := snappy.Decode(nil, []byte(r.Body))
		if err != nil {
			t.Fatal(err)
		}
		var request prompb.WriteRequest
		if err := request.Unmarshal(plain); err != nil {
			t.Fatal(err)
		}
		for _, s := range request.Timeseries {
			key := keyOf(labels.FromStrings("__name__", s.Labels[0].Value).String(), End.Unix())
			for _, sample := range s.Samples {
				if age := End.Sub(time.UnixMilli(sample.Timestamp)); age < 80*time.Minute {
					sent[key] += sample.Value
				}
			}
		}
	}
	for _, name := range []string{
		"up", "node_load1", "node_cpu_seconds_total", "http_request_duration_seconds_bucket",
	} {
		got, err := evaluate(t.Context(), d.source(), "sum(sum_over_time("+name+"[80m]))", End, End, 0)
		if err != nil {
			t.Fatal(err)
		}
		want := sent[keyOf(labels.FromStrings("__name__", name).String(), End.Unix())]
		if err := got.Compare(Result{keyOf("{}", End.Unix()): want}, Exact); err != nil || want == 0 {
			t.Errorf("%s, of which the requests have the sum %v: %v", name, want, err)
		}
	}
}

func TestCompare(t *testing.T) {
	want := Result{"a": 1, "b": 0, "c": math.NaN(), "d": 100}
	f := func(got Result, tolerance Tolerance, accepted bool) {
		t.Helper()
		if err := got.Compare(want, tolerance); (err == nil) != accepted {
			t.Errorf("%v within %v: %v, want accepted=%v", got, tolerance, err, accepted)
		}
	}
	f(Result{"a": 1 + 1e-12, "b": 0, "c": math.NaN(), "d": 100}, Exact, true)
	f(Result{"a": 1 + 1e-6, "b": 0, "c": math.NaN(), "d": 100}, Exact, false)
	f(Result{"a": math.NaN(), "b": 0, "c": math.NaN(), "d": 100}, Exact, false)
	f(Result{"a": 1, "c": math.NaN(), "d": 100}, Exact, false)
	f(Result{"a": 1, "b": 0, "c": math.NaN(), "d": 100, "e": 0}, Exact, false)
	f(Result{"a": 1.05, "c": math.NaN(), "d": 95}, Similar, true)
	f(Result{"a": 2, "c": math.NaN(), "d": 95}, Similar, false)
}
