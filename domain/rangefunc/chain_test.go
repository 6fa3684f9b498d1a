package rangefunc

import (
	"math"
	"slices"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
)

// chainOf returns a function of a series with a sample each second, from the middles of spans of four samples.
func chainOf(t *testing.T, f Function, values []float64) (_ Table, points int) {
	t.Helper()
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	const second = int64(time.Second / time.Microsecond)
	series, err := metric.ParseSeriesKey("m")
	check(err)
	q, err := NewQuery(0, 1, Part{
		Metric: series.Name(), Function: f, Aggregation: Max, Range: time.Duration(len(values)) * time.Second,
		First: int64(len(values))*1000 - 1,
	})
	check(err)
	chain, from := NewChain(q), int64(0)
	for some := range slices.Chunk(values, 4) {
		next := from + int64(len(some))*second
		middles, err := q.MiddlesIn(metric.Interval{From: from, To: next - 1})
		check(err)
		columns := []rawdata.Column{rawdata.NewRegularColumn(from, second, some)}
		result, err := Compute(middles, rawdata.Result{{{Series: series, Columns: columns}}}, t.Context().Err)
		check(err)
		check(chain.Append(result[0]))
		from = next
	}
	points = len(chain.series.tables[0].Groups[0].Middle.values)
	table, err := chain.Table(t.Context().Err)
	check(err)
	return table, points
}

func TestChainKeepsFewPoints(t *testing.T) {
	rising := make([]float64, 400)
	for i := range rising {
		rising[i] = float64(i % 200) // It is reset between two spans.
	}
	f := func(function Function, values []float64, want float64, pointsMax int) {
		t.Helper()
		table, points := chainOf(t, function, values)
		if got := table.Groups[0].Extremes[0]; got != want || points > pointsMax {
			t.Errorf("function %d: %v from %d points, want %v from at most %d", function, got, points, want, pointsMax)
		}
	}
	f(Resets, rising, 1, 4)
	f(CountOverTime, rising, 400, 1)
	f(AvgOverTime, rising, 99.5, 2)
	f(MaxOverTime, rising, 199, 1)
	f(Resets, slices.Repeat([]float64{1, 2, 3}, 100), 99, 300)
	f(SumOverTime, slices.Concat([]float64{1e100}, rising, []float64{-1e100}), 39_800, 2)
}

// TestOverflowInAMiddleIsRejected has enough samples beside the middle that they are added in lanes.
func TestOverflowInAMiddleIsRejected(t *testing.T) {
	name, _ := metric.New("m")
	q, err := NewQuery(0, 1, Part{Metric: name, Function: SumOverTime, Aggregation: Max, Range: time.Hour, First: 1e6})
	if err != nil {
		t.Fatal(err)
	}
	middle := &Middle{Span: metric.Interval{To: 9000}}
	huge := points{times: []int64{0, 1000}, values: []float64{math.MaxFloat64, math.MaxFloat64}}
	middle.fill(&huge, SumOverTime, false)
	ones := rawdata.NewRegularColumn(10_000, 1000, slices.Repeat([]float64{1}, 1000))
	b := NewBuilder(q)
	err = b.Add(0, Series{Columns: []rawdata.Column{ones}, Middle: middle}, &Scratch{}, t.Context().Err)
	if err != nil || !b.IsRejected(0) {
		t.Errorf("%+v, %v; want a rejection", b.Result()[0], err)
	}
}
