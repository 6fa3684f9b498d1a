package aggregate_test

import (
	"fmt"

	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/tests/support/aggregatetest"
)

// Compute reads one table in each round. Here the table is built from the samples of one series.
func ExampleCompute() {
	name, _ := metric.New("cpu_usage")
	series, _ := metric.NewSeries(name, metric.Tags{})
	query, err := aggregate.NewQuery(aggregate.QuerySpec{Metric: name})
	if err != nil {
		fmt.Println(err)
		return
	}
	request := aggregate.Request{
		Query: query, Aggregations: []aggregate.Aggregation{aggregate.Avg, aggregate.Max, aggregate.Count},
	}
	result, err := aggregatetest.Compute(request, func(q aggregate.Query) (aggregate.Table, error) {
		return tableOfSeries(q, series, []int64{1, 2, 3}, []float64{10, 20, 60})
	})
	if err != nil {
		fmt.Println(err)
		return
	}
	for r := result.Read(); r.NextGroup(); {
		for r.NextWindow() {
			for _, v := range r.Values {
				fmt.Println(v.Aggregation, v.Number)
			}
		}
	}
	// Output:
	// avg 30
	// max 60
	// count 3
}

// tableOfSeries does what storage does: it folds the samples of each series that q selects.
func tableOfSeries(q aggregate.Query, series metric.Series, times []int64, values []float64) (aggregate.Table, error) {
	b := aggregate.NewBuilder(q)
	b.MarkKnown()
	fold, err := b.Fold(series)
	if err != nil {
		return aggregate.Table{}, err
	}
	err = fold.AddAll(times, values)
	return b.Table(), err
}
