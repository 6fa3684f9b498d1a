package metric_test

import (
	"fmt"

	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// A series is a metric name with a set of tags, identified by its canonical key.
func ExampleNewSeries() {
	name, err := metric.New("cpu_usage")
	if err != nil {
		fmt.Println(err)
		return
	}
	tags, err := metric.NewTags([]metric.Tag{{Key: "region", Value: "eu"}, {Key: "host", Value: "web-1"}})
	if err != nil {
		fmt.Println(err)
		return
	}
	series, err := metric.NewSeries(name, tags)
	if err != nil {
		fmt.Println(err)
		return
	}
	sample, err := metric.NewSample(series, metric.Timestamp(1_700_000_000_000_000), 75.5)
	if err != nil {
		fmt.Println(err)
		return
	}
	fmt.Println(sample.Series().Key())
	fmt.Println(sample.Timestamp(), sample.Value())
	// Output:
	// cpu_usage{host="web-1",region="eu"}
	// 2023-11-14T22:13:20Z 75.5
}
