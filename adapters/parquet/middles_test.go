package parquet

import (
	"context"
	"fmt"
	"math"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/domain/rangefunc"
)

// chained computes a query of one part and step from the middles of its range.
func (f *fixture) chained(ctx context.Context, q rangefunc.Query) rangefunc.Table {
	middles := must(q.MiddlesIn(q.Samples().Selectors()[0].Range.Interval()))
	chain := rangefunc.NewChain(q)
	must(0, chain.Append(must(f.ArchivePushdown(ctx, f.view, middles))[0]))
	return must(chain.Table(ctx.Err))
}

func (w *world) compareMiddles(t *testing.T) {
	t.Helper()
	part := rangefunc.Part{
		Metric: w.metric(), Matchers: w.matchers(), Aggregation: rangefunc.Max, Without: true, First: w.time() / 1000,
		Function: pick(w, rangefunc.CountOverTime, rangefunc.MinOverTime, rangefunc.MaxOverTime, rangefunc.AvgOverTime,
			rangefunc.SumOverTime, rangefunc.LastOverTime, rangefunc.Increase),
		Range: pick(w, 7*time.Hour, 2*day, worldDays*day),
	}
	q := must(rangefunc.NewQuery(0, 1, part))
	want := must(w.shards.Pushdown(t.Context(), worldShards, q))[0]
	values := map[string]float64{}
	for _, g := range want.Groups {
		values[fmt.Sprint(g.Tags)] = g.Extremes[0]
	}
	for range 3 { // The third request is served from memory.
		got := w.chained(t.Context(), q)
		if got.Rejected != want.Rejected || len(got.Groups) != len(want.Groups) {
			t.Fatalf("%+v\ngot  %+v\nwant %+v", part, got, want)
		}
		for _, g := range got.Groups {
			a, b := g.Extremes[0], values[fmt.Sprint(g.Tags)]
			if math.Abs(a-b) > 1e-12*math.Abs(b) || math.Signbit(a) != math.Signbit(b) {
				t.Fatalf("%+v of %v is %v, want %v", part, g.Tags, a, b)
			}
		}
	}
}

// ofFirstDays returns a function of m over the three days from someDay on.
func ofFirstDays(f rangefunc.Function) rangefunc.Query {
	return must(rangefunc.NewQuery(0, 1, rangefunc.Part{
		Metric: named("m"), Function: f, Aggregation: rangefunc.Max, Range: 3 * day,
		First: (someDay + 3).Start().UnixMilli() - 1,
	}))
}

func TestMiddlesOfWholeDaysNeedNoSamples(t *testing.T) {
	t.Parallel()
	f := newFixture(t, Options{})
	for d := range archive.Day(3) {
		f.write(t, someDay+d, sourceOf(regular("m", someDay+d, 48<<d)))
	}
	expect := func(function rangefunc.Function, want float64, files int) {
		t.Helper()
		for run := range 3 {
			table := f.chained(t.Context(), ofFirstDays(function))
			got, read := table.Groups[0].Extremes[0], f.store.reads("samples-")
			isKept := run == 2 || (run == 1 && function == rangefunc.Resets)
			if got != want || read > files || (table.SamplesRead == 0) != isKept {
				t.Errorf("function %d, run %d: %v from %d samples, after %d files; want %v after %d",
					function, run, got, table.SamplesRead, read, want, files)
			}
		}
	}
	f.restart()
	before := f.store.reads("samples-")
	const count, sum = 48 + 96 + 192, 47*24 + 95*48 + 191*96
	expect(rangefunc.CountOverTime, count, before)
	expect(rangefunc.SumOverTime, sum, before)
	expect(rangefunc.AvgOverTime, float64(sum)/count, before)
	expect(rangefunc.MaxOverTime, 191, before)

	last := spanOf(someDay + 2)
	f.view.Hidden.Tombstones = []archive.Tombstone{{Metric: named("m"), Range: between(last.To-hourMicros+1, last.To)}}
	expect(rangefunc.CountOverTime, count-8, before+1)
	expect(rangefunc.MaxOverTime, 183, before+1)
	expect(rangefunc.Resets, 2, before+3)
}

func TestMiddlesKeepTheEarlierZero(t *testing.T) {
	t.Parallel()
	negative := math.Copysign(0, -1)
	for _, zeros := range [][]float64{{0, negative}, {negative, 0}} {
		f := newFixture(t, Options{})
		f.write(t, someDay, sourceOf(rawdata.Series{
			Series:  must(metric.ParseSeriesKey("m")),
			Columns: []rawdata.Column{rawdata.NewRegularColumn(int64(someDay.Start()), hourMicros, zeros)},
		}))
		for _, function := range []rangefunc.Function{rangefunc.MinOverTime, rangefunc.MaxOverTime} {
			got := f.chained(t.Context(), ofFirstDays(function)).Groups[0].Extremes[0]
			if math.Signbit(got) != math.Signbit(zeros[0]) {
				t.Errorf("function %d of %v is %v, want the first", function, zeros, got)
			}
		}
	}
}
