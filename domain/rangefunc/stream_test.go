package rangefunc_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"pgregory.net/rapid"

	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/domain/rangefunc"
	"github.com/raftmetrics/raftmetrics/tests/support/property"
)

// boundedMemory is a memory budget.
type boundedMemory struct{ used, limit int64 }

func (m *boundedMemory) Take(bytes int64) error {
	if m.used+bytes > m.limit {
		return rawdata.ErrTooMany
	}
	m.used += bytes
	return nil
}

func orPanic[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// TestStreamEqualsCompute passes series in pieces of any length, also with ties across two pieces.
func TestStreamEqualsCompute(t *testing.T) {
	const timeMax = 200_000
	property.Check(t, func(r *rapid.T) {
		part := rangefunc.Part{
			Metric: orPanic(metric.New("m")), Aggregation: rangefunc.Sum, Parameter: 0.5,
			Function: rangefunc.Function(rapid.IntRange(1, int(rangefunc.PredictLinear)).Draw(r, "function")),
			Range:    time.Duration(rapid.IntRange(1, 90).Draw(r, "range")) * time.Millisecond,
			First:    rapid.Int64Range(-5, 100).Draw(r, "first"),
		}
		step := rapid.Int64Range(1, 30).Draw(r, "step")
		steps, samples := rapid.IntRange(1, 60).Draw(r, "steps"), 20
		if rapid.Bool().Draw(r, "one long range") {
			steps, samples = 1, 250
			part.Range += 120 * time.Millisecond
			part.First += 150
		}
		q := orPanic(rangefunc.NewQuery(step, steps, part))
		anyTime := rapid.Map(rapid.Int64Range(0, timeMax/1000-1), func(ms int64) int64 { return ms * 1000 })
		anyValue := rapid.SampledFrom([]float64{0, 1, 5, 17, -3, metric.StaleMarker})
		ties := rapid.Bool().Draw(r, "ties")
		var all []rawdata.Series
		for _, key := range []string{"m", `m{a="b"}`} {
			times := slices.Sorted(slices.Values(rapid.SliceOfN(anyTime, samples, 4*samples).Draw(r, "times")))
			if !ties {
				times = slices.Compact(times)
			}
			column := rawdata.NewColumn(times, rapid.SliceOfN(anyValue, len(times), len(times)).Draw(r, "values"))
			all = append(
				all,
				rawdata.Series{Series: orPanic(metric.ParseSeriesKey(key)), Columns: []rawdata.Column{column}},
			)
		}
		stream := rangefunc.NewStream(q, t.Context().Err)
		defer stream.Close()
		day := rapid.Int64Range(1000, timeMax).Draw(r, "day")
		length := rapid.IntRange(1, 20).Draw(r, "piece")
		for start := int64(0); start < timeMax; start += day {
			orPanic(0, stream.Advance(0, metric.Timestamp(start)))
			for _, s := range all {
				c := &s.Columns[0]
				end := c.From(0, start+day)
				for i := c.From(0, start); i < end; i += length {
					times := slices.Clone(c.Times(i, min(i+length, end), nil))
					values := slices.Clone(c.Values()[i : i+len(times)])
					orPanic(0, stream.Append(0, s.Series, times, values))
					clear(times)
					clear(values)
				}
			}
		}
		got := orPanic(stream.Result())[0]
		want := orPanic(rangefunc.Compute(q, rawdata.Result{all}, t.Context().Err))[0]
		if want.Rejected && !got.Rejected { // The tie may be in no range.
			return
		}
		if diff := cmp.Diff(want.Groups, got.Groups, cmpopts.EquateApprox(1e-12, 1e-9)); diff != "" {
			r.Fatal(diff)
		}
	})
}

// TestStreamCondensesOneLongRange has memory for a hundredth of a counter that counts from 1 to 10,000, ten times.
func TestStreamCondensesOneLongRange(t *testing.T) {
	const samples, period = 100_000, 10_000
	for f, want := range map[rangefunc.Function]float64{
		rangefunc.AvgOverTime: 5000.5, rangefunc.CountOverTime: samples, rangefunc.MaxOverTime: period,
		rangefunc.Resets: 9, rangefunc.Increase: samples,
	} {
		q := orPanic(rangefunc.NewQuery(0, 1, rangefunc.Part{
			Metric: orPanic(metric.New("m")), Function: f, Aggregation: rangefunc.Max,
			Range: samples * time.Second, First: (samples - 1) * 1000,
		}))
		stream := rangefunc.NewStream(q.WithMemoryBudget(&boundedMemory{limit: 16_000}), t.Context().Err)
		series := orPanic(metric.ParseSeriesKey("m"))
		for i := range int64(samples) {
			orPanic(0, stream.Append(0, series, []int64{i * 1e6}, []float64{float64(i%period + 1)}))
		}
		got := orPanic(stream.Result())[0]
		if got.Rejected || !cmp.Equal(got.Groups[0].Extremes[0], want, cmpopts.EquateApprox(1e-15, 0)) {
			t.Errorf("function %d: %+v, want %v", f, got, want)
		}
		stream.Close()
	}
}

// TestStreamHoldsOneRange has a new series every second.
func TestStreamHoldsOneRange(t *testing.T) {
	f := func(width time.Duration, wantRejected bool) {
		t.Helper()
		memory := &boundedMemory{limit: 10_000}
		q := orPanic(rangefunc.NewQuery(1000, 100, rangefunc.Part{
			Metric: orPanic(metric.New("m")), Function: rangefunc.Rate, Aggregation: rangefunc.Sum, Range: width,
		}))
		stream := rangefunc.NewStream(q.WithMemoryBudget(memory), t.Context().Err)
		for at := int64(0); at < 100e6; at += 1e6 {
			series := orPanic(metric.ParseSeriesKey(fmt.Sprintf(`m{at="%d"}`, at)))
			orPanic(0, stream.Advance(0, metric.Timestamp(at)))
			orPanic(0, stream.Append(0, series, []int64{at}, []float64{1}))
		}
		rejected := orPanic(stream.Result())[0].Rejected
		stream.Close()
		if rejected != wantRejected || memory.used != 0 {
			t.Errorf(
				"%v: rejected %v with %d bytes left, want %v with none",
				width,
				rejected,
				memory.used,
				wantRejected,
			)
		}
	}
	f(5*time.Second, false)
	f(time.Minute, true)
}
