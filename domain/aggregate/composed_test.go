package aggregate_test

import (
	"errors"
	"slices"
	"testing"

	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/tests/support/aggregatetest"
)

// tests/cluster compares shares and distinct counts with a naive computation. These tests have what it cannot arrange.

// staircase returns n series, of which the i-th has the value 1 at each time from i to n-1.
func staircase(t *testing.T, n int) (all []trace) {
	t.Helper()
	for i := range n {
		one := trace{series: seriesOf(t, "a", i)}
		for at := i; at < n; at++ {
			one.times, one.values = append(one.times, int64(at)), append(one.values, 1)
		}
		all = append(all, one)
	}
	return all
}

func tableOfTraces(q aggregate.Query, all []trace) (aggregate.Table, error) {
	b := aggregate.NewBuilder(q.WithMemoryBudget(nil))
	for _, one := range all {
		if err := one.foldInto(b, addEach); err != nil {
			return aggregate.Table{}, err
		}
	}
	return b.Table(), nil
}

// requestByMicrosecond returns a request of the samples above 0, with a window for each time.
func requestByMicrosecond(t *testing.T, fn aggregate.Aggregation) aggregate.Request {
	t.Helper()
	name, errName := metric.New("cpu")
	window, errWindow := calendar.WindowOf(1)
	where, errWhere := aggregate.ParseWhere("value>0")
	q, err := aggregate.NewQuery(aggregate.QuerySpec{Metric: name, Window: window, Where: where})
	if err = errors.Join(err, errName, errWindow, errWhere); err != nil {
		t.Fatal(err)
	}
	return aggregate.Request{Query: q, Aggregations: []aggregate.Aggregation{fn}, Of: []string{"i"}}
}

func firstValues(result aggregate.Result) (values []float64) {
	for r := result.Read(); r.NextGroup(); {
		for r.NextWindow() {
			values = append(values, r.Values[0].Number)
		}
	}
	return values
}

func TestSamplesBetweenTheReadsOfAShareDoNotFail(t *testing.T) {
	var all []trace
	result, err := aggregatetest.Compute(requestByMicrosecond(t, aggregate.Share),
		func(q aggregate.Query) (aggregate.Table, error) {
			all = append(all, staircase(t, 3)...)
			return tableOfTraces(q, all)
		})
	if err != nil {
		t.Fatal(err)
	}
	if got, want := firstValues(result), []float64{1, 1, 1}; !slices.Equal(got, want) {
		t.Errorf("the shares are %v, want %v", got, want)
	}
}

func TestDistinctCountsNeedMemoryForOneWindow(t *testing.T) {
	compute := func(cellsMax int) (aggregate.Result, error) {
		return aggregatetest.Compute(requestByMicrosecond(t, aggregate.CountDistinct),
			func(q aggregate.Query) (aggregate.Table, error) {
				table, err := tableOfTraces(q, staircase(t, 7))
				cells := 0
				for _, g := range table.Groups {
					cells += len(g.Cells)
				}
				if len(q.GroupBy()) > 0 && cells > cellsMax {
					return aggregate.Table{}, aggregatetest.ErrTooLarge
				}
				return table, err
			})
	}
	result, err := compute(7)
	if err != nil {
		t.Fatal(err)
	}
	if got, want := firstValues(result), []float64{1, 2, 3, 4, 5, 6, 7}; !slices.Equal(got, want) {
		t.Errorf("the counts are %v, want %v", got, want)
	}
	if _, err := compute(6); err == nil {
		t.Error("a window that exceeds the memory has a result")
	}
}

func TestDistinctCountsReadTheSamplesOnce(t *testing.T) {
	req := requestByMicrosecond(t, aggregate.CountDistinct)
	req.Aggregations = append(req.Aggregations, aggregate.Sum, aggregate.Max)
	all := append(staircase(t, 3), trace{series: seriesOf(t, "b", 0), times: []int64{1, 5}, values: []float64{7, 4}})
	reads := 0
	result, err := aggregatetest.Compute(req, func(q aggregate.Query) (aggregate.Table, error) {
		reads++
		return tableOfTraces(q, all)
	})
	if err != nil {
		t.Fatal(err)
	}
	var got [][3]float64
	for r := result.Read(); r.NextGroup(); {
		for r.NextWindow() {
			got = append(got, [3]float64{r.Values[0].Number, r.Values[1].Number, r.Values[2].Number})
		}
	}
	if want := [][3]float64{{1, 1, 1}, {2, 9, 7}, {3, 3, 1}, {1, 4, 4}}; !slices.Equal(got, want) {
		t.Errorf("the distinct counts, sums and maxima are %v, want %v", got, want)
	}
	if reads != 1 {
		t.Errorf("%d reads, want 1", reads)
	}
}

type exhaustedBudget struct{}

func (exhaustedBudget) Take(int64) error { return aggregatetest.ErrTooLarge }

func TestComposedAggregationsAreCharged(t *testing.T) {
	all := staircase(t, 3)
	all[0].values[0] = 0
	for _, fn := range []aggregate.Aggregation{
		aggregate.Count, aggregate.Share, aggregate.ShareOfSum, aggregate.CountDistinct,
	} {
		req := requestByMicrosecond(t, fn)
		req.Query = req.Query.WithMemoryBudget(exhaustedBudget{})
		_, err := aggregatetest.Compute(req, func(q aggregate.Query) (aggregate.Table, error) {
			return tableOfTraces(q, all) // which charges nothing
		})
		if (err == nil) != (fn == aggregate.Count) {
			t.Errorf("%v without memory of its own: %v", fn, err)
		}
	}
}

func TestTotalWithinItsRoundingErrorHasNoShares(t *testing.T) {
	f := func(hasShares bool, amounts ...float64) {
		t.Helper()
		var all []trace
		for i, amount := range amounts {
			all = append(all, trace{series: seriesOf(t, "a", i), times: []int64{0}, values: []float64{amount}})
		}
		q, err := aggregate.NewQuery(aggregate.QuerySpec{Metric: all[0].series.Name(), GroupBy: []string{"i"}})
		if err != nil {
			t.Fatal(err)
		}
		result, err := aggregatetest.Compute(
			aggregate.Request{Query: q, Aggregations: []aggregate.Aggregation{aggregate.ShareOfSum}},
			func(q aggregate.Query) (aggregate.Table, error) { return tableOfTraces(q, all) })
		if err != nil || result.GroupCount != len(amounts) {
			t.Fatalf("%v has %d groups: %v", amounts, result.GroupCount, err)
		}
		for r := result.Read(); r.NextGroup() && r.NextWindow(); {
			if r.Values[0].Null == hasShares {
				t.Errorf("%v has the share %+v", amounts, r.Values[0])
			}
		}
	}
	f(false, 10.10, 20.20, -30.30)
	f(false, 0.1, 0.2, -0.3)
	f(false, append(slices.Repeat([]float64{-0.07}, 1000), 70)...)
	f(true, 1e9, -1e9, 0.01) // a cent is left
	f(true, 1e-300, 2e-300)
	f(true, 1e300, -1)
}
