package rangefunc_test

import (
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/domain/rangefunc"
)

// BenchmarkDay computes functions over a day of a series with a sample each 10 s.
func BenchmarkDay(b *testing.B) {
	const samples = 8640
	values := make([]float64, samples)
	for i := range values {
		values[i] = float64(i*7919%10_007) / 100
	}
	name, err := metric.New("busy")
	if err != nil {
		b.Fatal(err)
	}
	of, err := metric.NewSeries(name, metric.Tags{})
	if err != nil {
		b.Fatal(err)
	}
	series := rawdata.Series{Series: of, Columns: []rawdata.Column{rawdata.NewRegularColumn(0, 10_000_000, values)}}
	for _, c := range []struct {
		name      string
		function  rangefunc.Function
		over, per time.Duration
	}{
		{"avg apart", rangefunc.AvgOverTime, time.Hour, time.Hour},
		{"avg sliding", rangefunc.AvgOverTime, time.Hour, time.Minute},
		{"max", rangefunc.MaxOverTime, 5 * time.Minute, time.Minute},
		{"rate", rangefunc.Rate, 5 * time.Minute, time.Minute},
		{"newest", rangefunc.Newest, 5 * time.Minute, time.Minute},
	} {
		b.Run(c.name, func(b *testing.B) {
			steps := int(24 * time.Hour / c.per)
			q, err := rangefunc.NewQuery(c.per.Milliseconds(), steps, rangefunc.Part{
				Metric: name, Function: c.function, Range: c.over, First: c.per.Milliseconds(),
				Aggregation: rangefunc.Sum,
			})
			if err != nil {
				b.Fatal(err)
			}
			builder, scratch := rangefunc.NewBuilder(q), new(rangefunc.Scratch)
			for b.Loop() {
				if err := builder.Add(0, rangefunc.Series{Tags: series.Series.Tags(), Columns: series.Columns}, scratch,
					never); err != nil {
					b.Fatal(err)
				}
			}
			b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N)/samples, "ns/sample")
		})
	}
}
