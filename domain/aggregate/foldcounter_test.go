package aggregate_test

import (
	"testing"

	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// TestCounterSummaries has a counter that grows from 10 to 30, is reset, grows to 8, and is reset to 2 between two
// summaries. It then grows to 9.
func TestCounterSummaries(t *testing.T) {
	series, err := metric.ParseSeriesKey("m")
	if err != nil {
		t.Fatal(err)
	}
	q, err := aggregate.NewQuery(
		aggregate.QuerySpec{Metric: series.Name(), Detail: aggregate.DetailSteps | aggregate.DetailEnds})
	if err != nil {
		t.Fatal(err)
	}
	b := aggregate.NewBuilder(q)
	fold, err := b.Fold(series)
	if err != nil {
		t.Fatal(err)
	}
	first := aggregate.CounterSummary{First: 1, Last: 7, Values: []float64{10, 30, 1, 8}}
	first.Total.AddAll([]float64{10, 15, 20, 30, 1, 4, 8})
	second := aggregate.CounterSummary{First: 8, Last: 10, Values: []float64{2, 9}}
	second.Total.AddAll([]float64{2, 3, 9})
	for _, summary := range []aggregate.CounterSummary{first, second} {
		if err := fold.AddCounter(summary); err != nil {
			t.Fatal(err)
		}
	}
	p := b.Table().Groups[0].Cells[0].Partial
	steps, ends := p.Details().Steps, p.Details().Ends
	if p.Count() != 10 || p.Max() != 30 || steps.Increase.High != 37 || steps.Delta.High != -1 {
		t.Errorf("count=%d, max=%v, steps=%+v, want 10, 30, an increase of 37 and a delta of -1",
			p.Count(), p.Max(), steps)
	}
	if ends.First.At != 1 || ends.First.Value != 10 || ends.Last.At != 10 || ends.Last.Value != 9 {
		t.Errorf("ends=%+v, want 10 at 1 and 9 at 10", ends)
	}
}

func TestWhichQueriesTakeCounters(t *testing.T) {
	f := func(names string, where aggregate.Where, takes, needsExactTimes bool) {
		t.Helper()
		name, errName := metric.New("m")
		requested, errNames := aggregate.ParseAggregations(names)
		q, err := aggregate.NewQuery(
			aggregate.QuerySpec{Metric: name, Where: where, Detail: aggregate.DetailOf(requested)})
		if errName != nil || errNames != nil || err != nil {
			t.Fatal(errName, errNames, err)
		}
		if q.TakesCounters() != takes || q.NeedsExactTimes() != needsExactTimes {
			t.Errorf("%s: takes counters: %t, needs exact times: %t, want %t and %t",
				names, q.TakesCounters(), q.NeedsExactTimes(), takes, needsExactTimes)
		}
	}
	positive, err := aggregate.NewWhere(aggregate.Greater, 0)
	if err != nil {
		t.Fatal(err)
	}
	f("increase,delta,count,max", aggregate.Where{}, true, false)
	f("increase,last", aggregate.Where{}, true, true)
	f("rate", aggregate.Where{}, true, true)
	f("increase", positive, false, false)
	f("increase,stddev", aggregate.Where{}, false, false)
	f("sum", aggregate.Where{}, false, false)
}
