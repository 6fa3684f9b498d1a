package rangefunc_test

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/domain/rangefunc"
	"github.com/raftmetrics/raftmetrics/tests/support/property"
)

func newQuery(tb rapid.TB, step int64, steps int, parts ...rangefunc.Part) rangefunc.Query {
	tb.Helper()
	name, err := metric.New("m")
	if err != nil {
		tb.Fatal(err)
	}
	for i := range parts {
		parts[i].Metric = name
	}
	q, err := rangefunc.NewQuery(step, steps, parts...)
	if err != nil {
		tb.Fatal(err)
	}
	return q
}

// seriesOf returns a series with a sample each second from 1 s on.
func seriesOf(tb rapid.TB, key string, values ...float64) rawdata.Series {
	tb.Helper()
	series, err := metric.ParseSeriesKey(key)
	if err != nil {
		tb.Fatal(err)
	}
	return rawdata.Series{Series: series, Columns: []rawdata.Column{rawdata.NewRegularColumn(1e6, 1e6, values)}}
}

func never() error { return nil }

// valuesOf returns the results of a part by the tags of their groups.
func valuesOf(tb rapid.TB, q rangefunc.Query, result rangefunc.Result, part int) map[string][]float64 {
	tb.Helper()
	all := map[string][]float64{}
	for _, g := range result[part].Groups {
		values, ok := g.Values(q.Parts()[part].Aggregation)
		if !ok {
			tb.Fatalf("group %v has results that are not finite", g.Tags)
		}
		row := slices.Repeat([]float64{metric.StaleMarker}, q.Steps())
		copy(row[g.First:], values)
		if metric.IsStale(values[0]) || metric.IsStale(values[len(values)-1]) {
			tb.Fatalf("group %v covers steps outside its lifetime: %v", g.Tags, values)
		}
		all[fmt.Sprint(g.Tags)] = row
	}
	return all
}

// naive computes a function of all samples in a range, one after the other.
func naive(f rangefunc.Function, values []float64) float64 {
	switch f {
	case rangefunc.MinOverTime:
		return slices.Min(values)
	case rangefunc.MaxOverTime:
		return slices.Max(values)
	case rangefunc.Increase: // between whole seconds, without extrapolation
		sum := 0.0
		for i := 1; i < len(values); i++ {
			sum += values[i] - values[i-1]
			if values[i] < values[i-1] {
				sum += values[i-1]
			}
		}
		return sum
	default:
		sum := 0.0
		for _, v := range values {
			sum += v
		}
		return sum
	}
}

// TestLongRanges compares ranges of many samples, whose results slide, with those of every sample in them.
func TestLongRanges(t *testing.T) {
	property.Check(t, func(t *rapid.T) {
		whole := rapid.SliceOfN(rapid.IntRange(0, 100), 100, 600).Draw(t, "values")
		values := make([]float64, len(whole))
		for i, v := range whole {
			values[i] = float64(v) // sums are exact
		}
		width, step := rapid.IntRange(2, len(whole)).Draw(t, "range"), rapid.IntRange(1, 200).Draw(t, "step")
		functions := []rangefunc.Function{
			rangefunc.SumOverTime, rangefunc.MinOverTime, rangefunc.MaxOverTime, rangefunc.Increase,
		}
		parts := make([]rangefunc.Part, len(functions))
		for i, f := range functions {
			parts[i] = rangefunc.Part{
				Function: f, Range: time.Duration(width) * time.Second, First: int64(width) * 1000,
				Aggregation: rangefunc.Max,
			}
		}
		steps := 1 + max(0, len(values)-width)/step
		q := newQuery(t, int64(step)*1000, steps, parts...)
		one := []rawdata.Series{seriesOf(t, "m", values...)}
		result, err := rangefunc.Compute(q, rawdata.Result{one, one, one, one}, never)
		if err != nil {
			t.Fatal(err)
		}
		for i, f := range functions {
			got := valuesOf(t, q, result, i)["[]"]
			for k, v := range got {
				in := values[k*step : k*step+width]
				want := naive(f, in)
				if f == rangefunc.Increase { // the range begins a second before its first sample
					lead := 1.0
					if want > 0 {
						lead = min(lead, float64(width-1)*in[0]/want)
					}
					want *= (float64(width-1) + lead) / float64(width-1)
				}
				if math.Abs(v-want) > 1e-9*max(1, math.Abs(want)) {
					t.Fatalf("function %d at step %d is %v, want %v", f, k, v, want)
				}
			}
		}
	})
}

// TestNodesShareAGroup computes groups on two nodes and on one.
func TestNodesShareAGroup(t *testing.T) {
	var parts []rangefunc.Part
	for a := rangefunc.Sum; a <= rangefunc.Count; a++ {
		for _, without := range []bool{false, true} {
			parts = append(parts, rangefunc.Part{
				Function: rangefunc.Newest, Range: time.Second, First: 1000, Aggregation: a, Tags: []string{"dc"},
				Without: without,
			})
		}
	}
	q := newQuery(t, 1000, 3, parts...)
	stale := metric.StaleMarker
	here := []rawdata.Series{
		seriesOf(t, `m{dc="a",host="1"}`, 0.1, 2, stale), seriesOf(t, `m{dc="b",host="1"}`, 7, stale, 5),
	}
	there := []rawdata.Series{
		seriesOf(t, `m{dc="a",host="2"}`, 0.2, -3, stale), seriesOf(t, `m{host="2"}`, 1e100, 4, 4),
	}
	compute := func(series []rawdata.Series) rangefunc.Result {
		samples := make(rawdata.Result, len(parts))
		for i := range samples {
			samples[i] = series
		}
		result, err := rangefunc.Compute(q, samples, never)
		if err != nil {
			t.Fatal(err)
		}
		return result
	}
	b := rangefunc.NewBuilder(q)
	b.Merge(compute(here))
	b.Merge(compute(there))
	merged, whole := b.Result(), compute(slices.Concat(here, there))
	want := map[int]string{ // by dc
		0: "map[[]:[1e+100 4 4] [{dc a}]:[0.30000000000000004 -1 NaN] [{dc b}]:[7 NaN 5]]",
		2: "map[[]:[1e+100 4 4] [{dc a}]:[0.15000000000000002 -0.5 NaN] [{dc b}]:[7 NaN 5]]",
		4: "map[[]:[1e+100 4 4] [{dc a}]:[0.1 -3 NaN] [{dc b}]:[7 NaN 5]]",
		6: "map[[]:[1e+100 4 4] [{dc a}]:[0.2 2 NaN] [{dc b}]:[7 NaN 5]]",
		8: "map[[]:[1 1 1] [{dc a}]:[2 2 NaN] [{dc b}]:[1 NaN 1]]",
		9: "map[[{host 1}]:[2 1 1] [{host 2}]:[2 2 1]]",
	}
	for i := range parts {
		if merged[i].SamplesRead != 12 || whole[i].SamplesRead != 12 {
			t.Errorf("part %d read %d samples on two nodes, %d on one, want 12",
				i, merged[i].SamplesRead, whole[i].SamplesRead)
		}
		got := fmt.Sprint(valuesOf(t, q, merged, i))
		if alone := fmt.Sprint(valuesOf(t, q, whole, i)); got != alone {
			t.Errorf("part %d is %s on two nodes, %s on one", i, got, alone)
		}
		if want[i] != "" && got != want[i] {
			t.Errorf("part %d is %s, want %s", i, got, want[i])
		}
	}
}

// TestSpecialValuesAreRejected has an infinity in one part only, and an overflowing sum in another.
func TestSpecialValuesAreRejected(t *testing.T) {
	part := rangefunc.Part{Function: rangefunc.SumOverTime, Range: time.Minute, First: 5000, Aggregation: rangefunc.Sum}
	q := newQuery(t, 0, 1, part, part, part)
	result, err := rangefunc.Compute(q, rawdata.Result{
		{seriesOf(t, "m", 1, 2), seriesOf(t, `m{a="b"}`, math.Inf(1))}, {seriesOf(t, "m", 1, 2)}, {
			seriesOf(t, "m", math.MaxFloat64, math.MaxFloat64),
		},
	}, never)
	if err != nil || !result[0].Rejected || result[1].Rejected || !result[2].Rejected || len(result[0].Groups) > 0 ||
		result[0].SamplesRead != 3 {
		t.Errorf("result=%+v, %v, want the first and the last part rejected", result, err)
	}
	b := rangefunc.NewBuilder(q)
	b.Merge(rangefunc.Result{{}, result[1], {}})
	b.Merge(rangefunc.Result{{}, {Rejected: true}, {}})
	if !b.IsRejected(1) {
		t.Error("a part that one of two nodes rejected is not rejected")
	}
}

func TestEverySampleOfAMillisecondCounts(t *testing.T) {
	s := seriesOf(t, "m")
	s.Columns = []rawdata.Column{
		rawdata.NewColumn([]int64{-2500, -1001, -1000, -1}, []float64{1, 2, 3, 4}),
		rawdata.NewColumn([]int64{-1, 999, 1000}, []float64{5, 6, 7}),
	}
	q := newQuery(t, 1, 4,
		rangefunc.Part{Function: rangefunc.SumOverTime, Range: time.Millisecond, First: -3, Aggregation: rangefunc.Sum})
	result, err := rangefunc.Compute(q, rawdata.Result{{s}}, never)
	if got := fmt.Sprint(valuesOf(t, q, result, 0)); err != nil || got != "map[[]:[1 2 12 6]]" {
		t.Errorf("%s, %v, want 1, 2, 12 and 6", got, err)
	}
}

type budget int64

func (b *budget) Take(bytes int64) error {
	*b -= budget(bytes)
	if *b < 0 {
		return fault.New(fault.Exhausted, "no_memory", "there is none")
	}
	return nil
}

func TestLimits(t *testing.T) {
	part := rangefunc.Part{
		Function: rangefunc.Newest, Range: time.Second, First: 1000, Aggregation: rangefunc.Sum, Without: true,
	}
	q := newQuery(t, 1000, 1000, part)
	few := budget(100_000)
	var series []rawdata.Series
	for i := range 10 {
		series = append(series, seriesOf(t, fmt.Sprintf(`m{a="%d"}`, i), 1))
	}
	if _, err := rangefunc.Compute(q.WithMemoryBudget(&few), rawdata.Result{series},
		never); fault.KindOf(err) != fault.Exhausted {
		t.Errorf("ten groups within the memory of four: %v", err)
	}
	ended := errors.New("ended")
	if _, err := rangefunc.Compute(q, rawdata.Result{series}, func() error { return ended }); !errors.Is(err, ended) {
		t.Errorf("error %v, want that of the caller", err)
	}
	name := q.Parts()[0].Metric
	for _, c := range []struct {
		step  int64
		steps int
		part  rangefunc.Part
		kind  fault.Kind
	}{
		{1, rangefunc.StepsMax + 1, part, fault.Invalid},
		{0, 2, part, fault.Invalid},
		{1, 0, part, fault.Invalid},
		{math.MaxInt64, 2, part, fault.Invalid},
		{1, 1, rangefunc.Part{Function: 99, Range: time.Second, Aggregation: rangefunc.Sum}, fault.Unsupported},
		{1, 1, rangefunc.Part{Function: rangefunc.Rate, Range: time.Second, Aggregation: 99}, fault.Unsupported},
		{1, 1, rangefunc.Part{Function: rangefunc.Rate, Range: 1, Aggregation: rangefunc.Sum}, fault.Invalid},
		{1, 1, rangefunc.Part{
			Function: rangefunc.Rate, Range: time.Second, Aggregation: rangefunc.Sum, First: math.MinInt64,
		}, fault.Invalid},
	} {
		c.part.Metric = name
		if _, err := rangefunc.NewQuery(c.step, c.steps, c.part); err == nil || fault.KindOf(err) != c.kind {
			t.Errorf("%d steps of %d ms, %+v: error %v, want %v", c.steps, c.step, c.part, err, c.kind)
		}
	}
	if _, err := rangefunc.NewQuery(1, 1,
		rangefunc.Part{Function: rangefunc.Rate, Range: time.Second, Aggregation: rangefunc.Sum}); err == nil {
		t.Error("a part without metric passed")
	}
}

var _ aggregate.MemoryBudget = (*budget)(nil)
