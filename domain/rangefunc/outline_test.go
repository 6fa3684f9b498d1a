package rangefunc_test

import (
	"math"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/domain/rangefunc"
	"github.com/raftmetrics/raftmetrics/tests/support/property"
)

func TestOutlineHasEndsAndResets(t *testing.T) {
	f := func(values []float64, want ...float64) {
		t.Helper()
		var b rangefunc.Outliner
		for i, v := range values {
			b.Add([]int64{int64(i) * 1e6}, []float64{v})
		}
		got, ok := b.Outline()
		if ok != (want != nil) || (ok && (!got.IsValid() || !slices.Equal(got.Values, want))) {
			t.Errorf("%v: got %v, %v, want %v", values, got, ok, want)
		}
	}
	f([]float64{1, 2, 3, 4, 5, 6, 7, 8}, 1, 2, 7, 8)
	f([]float64{1, 2, 3, 4, 9, 0, 1, 2, 3, 4}, 1, 2, 9, 0, 3, 4)
	f([]float64{1, 2, 3, 9, 4, 0, 1, 2, 3, 0}, 1, 2, 9, 4, 0, 3, 0)
	f([]float64{metric.StaleMarker, 1, 2, 3, 4, 5, 6, 7, metric.StaleMarker, 8}, 1, 2, 7, 8)
	f([]float64{1, 2, 3, 4, 5, 6, 7})
	f([]float64{1, 2, 3, 4, 5, 4, 7, 8})
	f([]float64{1, 0, 1, 0, 1, 0, 1, 0, 1, 0})
	f([]float64{1, 2, 3, 4, 5, 6, 7, 8, math.Inf(1)})
}

// TestOutlinesEqualSamples passes each day of a counter as an outline, if the stream takes it.
func TestOutlinesEqualSamples(t *testing.T) {
	const day, days, perDay = 24 * time.Hour, 6, 12
	taken := 0
	property.Check(t, func(r *rapid.T) {
		functions := []rangefunc.Function{rangefunc.Rate, rangefunc.Increase, rangefunc.Delta, rangefunc.Resets}
		hours := func(name string, from ...int) time.Duration {
			return time.Duration(rapid.SampledFrom(from).Draw(r, name)) * time.Hour
		}
		q := newQuery(r, hours("step", 24, 48).Milliseconds(), rapid.IntRange(1, days).Draw(r, "steps"), rangefunc.Part{
			Function: rapid.SampledFrom(functions).Draw(r, "function"), Aggregation: rangefunc.Sum,
			Range: hours("range", 24, 25, 27, 30, 72), First: hours("first", 0, 24, 72, 73, 80).Milliseconds(),
		})
		needed := q.Samples().Selectors()[0].Range.Interval()
		series := orPanic(metric.ParseSeriesKey("m"))
		stream := rangefunc.NewStream(q, never)
		defer stream.Close()
		var columns []rawdata.Column
		var v float64
		for start := int64(0); start < days*day.Microseconds(); start += day.Microseconds() {
			times, values := make([]int64, perDay), make([]float64, perDay)
			for i, rise := range rapid.SliceOfN(rapid.IntRange(0, 15), perDay, perDay).Draw(r, "rises") {
				v += float64(rise)
				if rise == 7 {
					v = 1
				}
				times[i], values[i] = start+int64(i)*day.Microseconds()/perDay, v
			}
			var b rangefunc.Outliner
			b.Add(times, values)
			c := rawdata.NewColumn(times, values)
			columns = append(columns, c)
			orPanic(0, stream.Advance(0, metric.Timestamp(start)))
			if o, ok := b.Outline(); ok && stream.TakesOutline(0, &o) {
				taken++
				orPanic(0, stream.AppendOutline(0, series, &o))
			} else if from, to := c.From(0, needed.From), c.From(0, needed.To+1); from < to {
				orPanic(0, stream.Append(0, series, times[from:to], values[from:to]))
			}
		}
		want := orPanic(rangefunc.Compute(q, rawdata.Result{{{Series: series, Columns: columns}}}, never))
		if diff := cmp.Diff(want[0].Groups, orPanic(stream.Result())[0].Groups); diff != "" {
			r.Fatal(diff)
		}
	})
	if taken == 0 {
		t.Error("no outline was taken")
	}
}
