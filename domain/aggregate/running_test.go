package aggregate_test

import (
	"errors"
	"slices"
	"testing"

	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/tests/support/aggregatetest"
)

func TestRunningValues(t *testing.T) {
	running := func(fn aggregate.Aggregation, values ...float64) (got []float64, _ error) {
		t.Helper()
		req := requestByMicrosecond(t, fn)
		req.Aggregations = fn.RunningInputs()
		all := []trace{{series: seriesOf(t, "a", 0), times: []int64{0, 1, 1, 2, 3}, values: values}}
		result, err := aggregatetest.Compute(req,
			func(q aggregate.Query) (aggregate.Table, error) { return tableOfTraces(q, all) })
		sofar := aggregate.NewRunning(fn)
		if v, _ := sofar.Value(); err != nil || !v.Null {
			t.Fatalf("%v begins with %v, %v; want null", fn, v, err)
		}
		for r := result.Read(); r.NextGroup(); {
			for err == nil && r.NextWindow() {
				sofar.Add(r)
				var v aggregate.Value
				v, err = sofar.Value()
				got = append(got, v.Number)
			}
		}
		return got, err
	}
	f := func(fn aggregate.Aggregation, want ...float64) {
		t.Helper()
		got, err := running(fn, 4, 2, 9, -1, 5) // -1 fails the condition
		if err != nil || !slices.Equal(got, want) {
			t.Errorf("%v is %v, %v; want %v", fn, got, err, want)
		}
	}
	f(aggregate.Sum, 4, 15, 20)
	f(aggregate.Count, 1, 3, 4)
	f(aggregate.Avg, 4, 5, 5)
	f(aggregate.Min, 4, 2, 2)
	f(aggregate.Max, 4, 9, 9)
	f(aggregate.First, 4, 4, 4)
	f(aggregate.Last, 4, 9, 5)
	f(aggregate.Share, 1, 1, 0.75, 0.8)
	if _, err := running(aggregate.Sum, 1e308, 1, 1, 1e308, 1); !errors.Is(err, aggregate.ErrOverflow) {
		t.Errorf("a sum of twice 1e308: %v, want ErrOverflow", err)
	}
}
