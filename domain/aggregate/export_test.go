package aggregate

import "github.com/raftmetrics/raftmetrics/domain/metric"

// SetSamplesLeft lets folds of b read n more samples.
func SetSamplesLeft(b *Builder, n int64) { b.samplesLeft = n }

// SetHeldLeft lets the details of b hold n more numbers.
func SetHeldLeft(b *Builder, n int) { b.heldLeft = n }

// Finish completes a one-round search. Exact quantiles, which need more rounds, return ErrNoDetail here.
func Finish(q Query, t Table, aggregations []Aggregation, fill Fill) (Result, error) {
	f := newFinisher(Request{Query: q, Aggregations: aggregations, Fill: fill})
	all := extent{windows: metric.NoTime, holds: metric.NoTime}
	all.addWindows(t)
	return f.finish(t.Groups, all)
}
