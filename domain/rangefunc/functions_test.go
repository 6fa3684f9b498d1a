package rangefunc_test

import (
	"errors"
	"math"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/domain/rangefunc"
	"github.com/raftmetrics/raftmetrics/tests/support/property"
)

// TestFunctions checks fixed expected results; tests/promql compares random ones with Prometheus.
func TestFunctions(t *testing.T) {
	f := func(function rangefunc.Function, parameter float64, values []float64, want float64) {
		t.Helper()
		q := newQuery(t, 0, 1, rangefunc.Part{
			Function: function, Parameter: parameter, Range: 4 * time.Second, First: 4000, Aggregation: rangefunc.Max,
		})
		result, err := rangefunc.Compute(q, rawdata.Result{{seriesOf(t, "m", values...)}}, never)
		if got := valuesOf(t, q, result, 0)["[]"]; err != nil || len(got) != 1 || math.Abs(got[0]-want) > 1e-12 {
			t.Errorf("function %d of %v: %v, %v, want %v", function, values, got, err, want)
		}
	}
	line, reset := []float64{2, 4, 6, 8}, []float64{5, 5, 9, 1}
	f(rangefunc.IRate, 0, line, 2)
	f(rangefunc.IRate, 0, reset, 1)
	f(rangefunc.IRate, 0, []float64{1, 3, metric.StaleMarker, 9}, 3)
	f(rangefunc.IDelta, 0, reset, -8)
	f(rangefunc.Changes, 0, reset, 2)
	f(rangefunc.Resets, 0, reset, 1)
	f(rangefunc.PresentOverTime, 0, reset, 1)
	f(rangefunc.AvgOverTime, 0, reset, 5)
	f(rangefunc.QuantileOverTime, 0.75, reset, 6)
	f(rangefunc.QuantileOverTime, 1, reset, 9)
	f(rangefunc.StdvarOverTime, 0, reset, 8)
	f(rangefunc.StddevOverTime, 0, reset, math.Sqrt(8))
	f(rangefunc.Deriv, 0, line, 2)
	f(rangefunc.Deriv, 0, []float64{7, 7}, 0)
	f(rangefunc.PredictLinear, 10, line, 28)
	f(rangefunc.Rate, 0, line, 2)
}

func TestQuantileOfEqualValuesIsExact(t *testing.T) {
	for _, want := range []float64{math.SmallestNonzeroFloat64, 0.1, 92.1} {
		for _, quantile := range []float64{0.1, 0.5, 0.9, 0.99} {
			q := newQuery(t, 0, 1, rangefunc.Part{
				Function: rangefunc.QuantileOverTime, Parameter: quantile, Range: 4 * time.Second, First: 4000,
				Aggregation: rangefunc.Max,
			})
			result, err := rangefunc.Compute(q, rawdata.Result{{seriesOf(t, "m", want, want, want, want)}}, never)
			if got := valuesOf(t, q, result, 0)["[]"]; err != nil || len(got) != 1 || got[0] != want {
				t.Errorf("quantile %v: %v, %v, want %v", quantile, got, err, want)
			}
		}
	}
}

// TestRollupsEqualTheirSamples replaces random hours by rollups, wherever SplitsHour allows it.
func TestRollupsEqualTheirSamples(t *testing.T) {
	const hour, perHour, hours = 3600_000_000, 4, 60
	property.Check(t, func(t *rapid.T) {
		values := rapid.SliceOfN(rapid.Float64Range(1, 100), perHour*hours, perHour*hours).Draw(t, "values")
		quarters := func(name string, least, most int64) int64 {
			return rapid.Int64Range(least, most).Draw(t, name) * 900_000
		}
		q := newQuery(t, quarters("step", 24, 60), rapid.IntRange(1, 5).Draw(t, "steps"), rangefunc.Part{
			Function: rapid.SampledFrom([]rangefunc.Function{
				rangefunc.CountOverTime, rangefunc.MinOverTime, rangefunc.MaxOverTime,
			}).Draw(t, "f"),
			Range: time.Duration(quarters("range", 24, 100)) * time.Millisecond, Aggregation: rangefunc.Max,
			First: quarters("first", 0, 100) - rapid.Int64Range(0, 1).Draw(t, "early"),
		})
		samples := rangefunc.Series{Columns: []rawdata.Column{rawdata.NewRegularColumn(0, hour/perHour, values)}}
		mixed := samples
		for h := range int64(hours) {
			if in := values[h*perHour : (h+1)*perHour]; !q.SplitsHour(0, h*hour) && rapid.Bool().Draw(t, "rolled up") {
				rollup := rangefunc.Rollup{Start: h * hour, Count: perHour, Min: slices.Min(in), Max: slices.Max(in)}
				mixed.Rollups = append(mixed.Rollups, rollup)
			}
		}
		compute := func(s rangefunc.Series) []uint64 {
			b := rangefunc.NewBuilder(q)
			if err := b.Add(0, s, new(rangefunc.Scratch), never); err != nil || !q.UsesRollups(0) {
				t.Fatalf("Add: %v; uses rollups: %v", err, q.UsesRollups(0))
			}
			var bits []uint64
			for _, v := range valuesOf(t, q, b.Result(), 0)["[]"] {
				bits = append(bits, math.Float64bits(v))
			}
			return bits
		}
		if got, want := compute(mixed), compute(samples); !slices.Equal(got, want) {
			t.Fatalf("with rollups %x, want %x", got, want)
		}
	})
}

// TestSeriesOfDifferentUnitsAreRejected has series that rate makes equal, on one node and on two.
func TestSeriesOfDifferentUnitsAreRejected(t *testing.T) {
	q := newQuery(t, 0, 1,
		rangefunc.Part{Function: rangefunc.Rate, Range: time.Minute, First: 5000, Aggregation: rangefunc.Sum})
	compute := func(keys ...string) rangefunc.Result {
		samples := rawdata.Result{nil}
		for _, key := range keys {
			samples[0] = append(samples[0], seriesOf(t, key, 1, 2))
		}
		result, err := rangefunc.Compute(q, samples, never)
		if err != nil {
			t.Fatal(err)
		}
		return result
	}
	b := rangefunc.NewBuilder(q)
	b.Merge(compute(`m{__unit__="s"}`, `m{__unit__="s",a="1"}`))
	b.Merge(compute())
	if b.IsRejected(0) {
		t.Error("series of one unit are rejected")
	}
	b.Merge(compute("m"))
	if !b.IsRejected(0) || !compute(`m{__unit__="s"}`, "m")[0].Rejected {
		t.Error("series of different units are not rejected")
	}
}

// TestLongEvaluationIsCanceled has one series whose windows overlap so much that it alone takes long.
func TestLongEvaluationIsCanceled(t *testing.T) {
	q := newQuery(t, 1000, 10_000,
		rangefunc.Part{Function: rangefunc.StddevOverTime, Range: time.Hour, Aggregation: rangefunc.Sum})
	ended := errors.New("ended")
	series := rangefunc.Series{Columns: seriesOf(t, "m", make([]float64, 10_000)...).Columns}
	if err := rangefunc.NewBuilder(q).Add(0, series, new(rangefunc.Scratch), func() error {
		return ended
	}); !errors.Is(err, ended) {
		t.Errorf("error %v, want that of the caller", err)
	}
}
