package duckdb_test

import (
	"context"
	"fmt"
	"testing"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb"
	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/reads"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/tests/support/aggregatetest"
	"github.com/raftmetrics/raftmetrics/tests/support/cputime"
)

// request is a query of the benchmark, as storage gets it.
type request struct {
	name     string
	runQuery func(b *testing.B, s *duckdb.Store) (samples uint64)
}

func benchShardIDs() (all []shard.ID) {
	for id := range shard.ID(benchShards) {
		all = append(all, id)
	}
	return all
}

// partials queries a table and returns it with its number of samples.
func partials(b *testing.B, s *duckdb.Store, spec aggregate.QuerySpec) (aggregate.Table, uint64) {
	b.Helper()
	q, err := aggregate.NewQuery(spec)
	if err != nil {
		b.Fatal(err)
	}
	table, err := s.Partials(context.Background(), benchShardIDs(), q)
	if err != nil {
		b.Fatal(err)
	}
	var count uint64
	for _, g := range table.Groups {
		for _, c := range g.Cells {
			count += c.Partial.Count()
		}
	}
	return table, count
}

func benchName(b *testing.B, n int) metric.Metric {
	b.Helper()
	name, err := metric.New(fmt.Sprintf("cpu%d", n))
	if err != nil {
		b.Fatal(err)
	}
	return name
}

func benchMatchers(b *testing.B, hosts ...int) metric.Matchers {
	b.Helper()
	var values []string
	for _, h := range hosts {
		values = append(values, fmt.Sprintf("host_%d", h))
	}
	m, err := metric.NewSelection([]metric.Matcher{{Key: "host", Op: metric.MatchAnyOf, Values: values}})
	if err != nil {
		b.Fatal(err)
	}
	return m
}

func benchWindow(b *testing.B, text string) calendar.Window {
	b.Helper()
	w, err := calendar.ParseWindow(text)
	if err != nil {
		b.Fatal(err)
	}
	return w
}

// queries are Q1 to Q8. n selects the metric or host of a query that has one.
func queries(b *testing.B) []request {
	b.Helper()
	one := benchMatchers(b, 42)
	few := benchMatchers(b, 1, 12, 23, 34, 45, 56, 67, 78)
	hour := benchWindow(b, "1h")
	minute := benchWindow(b, "1m")
	plain := func(spec aggregate.QuerySpec) func(*testing.B, *duckdb.Store) uint64 {
		return func(b *testing.B, s *duckdb.Store) uint64 {
			b.Helper()
			_, count := partials(b, s, spec)
			return count
		}
	}
	from, to := metric.Timestamp(12*3600_000_000), metric.Timestamp(13*3600_000_000-1)
	during, err := calendar.NewTimeRange(&from, &to)
	if err != nil {
		b.Fatal(err)
	}
	over, err := aggregate.NewWhere(aggregate.Greater, 90)
	if err != nil {
		b.Fatal(err)
	}
	return []request{
		{"Q1 latest of one series", func(b *testing.B, s *duckdb.Store) uint64 {
			b.Helper()
			newest := reads.Latest{Metric: benchName(b, 3), Matchers: one}
			if _, ok, err := s.Latest(context.Background(), benchShardIDs(), newest); err != nil || !ok {
				b.Fatal(ok, err)
			}
			return 1
		}},
		{"Q2 one series over everything", plain(aggregate.QuerySpec{Metric: benchName(b, 3), Matchers: one})},
		{"Q3 one metric by 1h", plain(aggregate.QuerySpec{Metric: benchName(b, 3), Window: hour})},
		{"Q4 one metric by host and 1h", plain(aggregate.QuerySpec{
			Metric: benchName(b, 3), Window: hour, GroupBy: []string{"host"},
		})},
		{"Q5 5 metrics, 8 hosts by 1m in 1h", func(b *testing.B, s *duckdb.Store) (samples uint64) {
			b.Helper()
			for m := range 5 {
				_, count := partials(b, s,
					aggregate.QuerySpec{Metric: benchName(b, m), Matchers: few, Window: minute, Range: during})
				samples += count
			}
			return samples
		}},
		{"Q6 by host", plain(aggregate.QuerySpec{Metric: benchName(b, 3), GroupBy: []string{"host"}})},
		{"Q7 exact p95 and p99", queryQuantiles},
		{"Q8 over 90", plain(aggregate.QuerySpec{Metric: benchName(b, 3), Where: over})},
	}
}

// queryQuantiles runs all rounds of a query for exact quantiles.
func queryQuantiles(b *testing.B, s *duckdb.Store) (rounds uint64) {
	b.Helper()
	q, err := aggregate.NewQuery(aggregate.QuerySpec{Metric: benchName(b, 3)})
	if err != nil {
		b.Fatal(err)
	}
	functions, err := aggregate.ParseAggregations("p95,p99")
	if err != nil {
		b.Fatal(err)
	}
	request := aggregate.Request{Query: q, Aggregations: functions}
	if _, err := aggregatetest.Compute(request, func(q aggregate.Query) (aggregate.Table, error) {
		rounds++
		return s.Partials(context.Background(), benchShardIDs(), q)
	}); err != nil {
		b.Fatal(err)
	}
	return rounds
}

// BenchmarkQueries runs the queries on 10 million flushed samples: from the cache, without a cache, and for the first
// time.
func BenchmarkQueries(b *testing.B) {
	n := newNode(b, duckdb.Options{})
	store, err := duckdb.New(n.options)
	if err != nil {
		b.Fatal(err)
	}
	load(b, store)
	if err := store.Close(); err != nil {
		b.Fatal(err)
	}
	for _, cached := range []bool{true, false} {
		name := "cache"
		n.options.CacheBytesMax = 0
		if !cached {
			name, n.options.CacheBytesMax = "no cache", -1
		}
		b.Run(name, func(b *testing.B) {
			openAll(b, n)
			b.Cleanup(func() { _ = n.store.Close() })
			for _, q := range queries(b) {
				b.Run(q.name, func(b *testing.B) { runRequest(b, n.store, q) })
			}
		})
	}
}

func runRequest(b *testing.B, s *duckdb.Store, q request) {
	b.Helper()
	want := q.runQuery(b, s)
	for range 3 {
		q.runQuery(b, s)
	}
	b.ReportAllocs()
	before := cputime.Used(b)
	for b.Loop() {
		if got := q.runQuery(b, s); got != want {
			b.Fatalf("%d samples, want %d", got, want)
		}
	}
	b.ReportMetric(float64((cputime.Used(b)-before).Microseconds())/1000/float64(b.N), "cpu-ms/op")
}

// BenchmarkMinutes runs queries with windows of minutes on 10 million samples, one per second, whose files have minute
// rollups: with the samples in the cache, with a cache that is too small, and without a cache.
func BenchmarkMinutes(b *testing.B) {
	n := newNode(b, duckdb.Options{})
	store, err := duckdb.New(n.options)
	if err != nil {
		b.Fatal(err)
	}
	loadSteps(b, store, 1_000_000)
	if err := store.Close(); err != nil {
		b.Fatal(err)
	}
	few := benchMatchers(b, 1, 12, 23, 34, 45, 56, 67, 78)
	minute, five := benchWindow(b, "1m"), benchWindow(b, "5m")
	for _, c := range []struct {
		name  string
		bytes int64
	}{{"cache", 0}, {"small cache", 1 << 20}, {"no cache", -1}} {
		b.Run(c.name, func(b *testing.B) {
			n.options.CacheBytesMax = c.bytes
			openAll(b, n)
			b.Cleanup(func() { _ = n.store.Close() })
			for _, spec := range []struct {
				name string
				aggregate.QuerySpec
			}{
				{"one metric by 5m", aggregate.QuerySpec{Metric: benchName(b, 3), Window: five}},
				{"one metric by host and 5m", aggregate.QuerySpec{
					Metric: benchName(b, 4), Window: five, GroupBy: []string{"host"},
				}},
				{"8 hosts by 1m", aggregate.QuerySpec{Metric: benchName(b, 5), Window: minute, Matchers: few}},
			} {
				q := request{name: spec.name, runQuery: func(b *testing.B, s *duckdb.Store) uint64 {
					b.Helper()
					_, count := partials(b, s, spec.QuerySpec)
					return count
				}}
				b.Run(q.name, func(b *testing.B) { runRequest(b, n.store, q) })
			}
		})
	}
}
