package duckdb_test

import (
	"context"
	"fmt"
	"math"
	"sync"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb"
	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/tests/support/cputime"
)

// scraped is data as a Prometheus sends it: metrics with a series for each pod, a sample each 15 seconds, flushed
// several times in its window.
type scraped struct{ metrics, pods, scrapes, flushes int }

const scrapeStep = 15_000_000

func (d scraped) load(b *testing.B, s *duckdb.Store) {
	b.Helper()
	shards, err := shard.NewMap(benchShards, shard.SpreadDefault)
	if err != nil {
		b.Fatal(err)
	}
	all := make([]outbound.Columns, benchShards)
	for m := range d.metrics {
		for p := range d.pods {
			series, err := metric.ParseSeriesKey(fmt.Sprintf(`m%d{pod="pod-%d"}`, m, p))
			if err != nil {
				b.Fatal(err)
			}
			c := &all[shards.Of(series)]
			c.Keys = append(c.Keys, series.Key())
		}
	}
	for f := range d.flushes {
		for id := range shard.ID(benchShards) {
			if f == 0 {
				if _, err := s.Open(b.Context(), id); err != nil {
					b.Fatal(err)
				}
			}
			c := outbound.Columns{Keys: all[id].Keys}
			for t := d.scrapes * f / d.flushes; t < d.scrapes*(f+1)/d.flushes; t++ {
				for i := range c.Keys {
					c.Series = append(c.Series, uint32(i))
					c.Timestamps = append(c.Timestamps, int64(t)*scrapeStep)
					c.Values = append(c.Values, float64(t*i%1000))
				}
			}
			if err := s.Append(b.Context(), id, c); err != nil {
				b.Fatal(err)
			}
			s.Cut(id, outbound.AppliedState{Index: uint64(f + 1)})
			if _, err := s.Flush(b.Context(), id); err != nil {
				b.Fatal(err)
			}
		}
	}
}

// samplesOf queries the last samples of the metrics starting at first, and returns their number.
func (d scraped) samplesOf(b *testing.B, s *duckdb.Store, first, metrics int, last time.Duration, pods ...string) int {
	b.Helper()
	to := metric.Timestamp(d.scrapes * scrapeStep)
	from := max(0, to-metric.Timestamp(last.Microseconds()))
	span, err := calendar.NewTimeRange(&from, &to)
	if err != nil {
		b.Fatal(err)
	}
	var matchers metric.Matchers
	if len(pods) > 0 {
		if matchers, err = metric.NewSelection([]metric.Matcher{
			{Key: "pod", Op: metric.MatchAnyOf, Values: pods},
		}); err != nil {
			b.Fatal(err)
		}
	}
	selectors := make([]rawdata.Selector, metrics)
	for i := range selectors {
		name, err := metric.New(fmt.Sprint("m", (first+i)%d.metrics))
		if err != nil {
			b.Fatal(err)
		}
		selectors[i] = rawdata.Selector{Metric: name, Matchers: matchers, Range: span}
	}
	q, err := rawdata.NewQuery(selectors...)
	if err != nil {
		b.Fatal(err)
	}
	result, err := s.ReadSamples(context.Background(), benchShardIDs(), q)
	if err != nil {
		b.Fatal(err)
	}
	return result.Len()
}

// restarted returns a node that was started again after it had stored the samples.
func (d scraped) restarted(b *testing.B) *node {
	b.Helper()
	n := newNode(b, duckdb.Options{})
	store, err := duckdb.New(n.options)
	if err != nil {
		b.Fatal(err)
	}
	d.load(b, store)
	if err := store.Close(); err != nil {
		b.Fatal(err)
	}
	openAll(b, n)
	b.Cleanup(func() { _ = n.store.Close() })
	return n
}

// BenchmarkFirst measures queries for flushed samples with a cold cache, as after a restart, and then with a warm one.
func BenchmarkFirst(b *testing.B) {
	for _, shape := range []struct {
		name string
		scraped
	}{
		{"small metrics", scraped{metrics: 100, pods: 10, scrapes: 480, flushes: 4}},
		{"large metrics", scraped{metrics: 8, pods: 2000, scrapes: 120, flushes: 4}},
	} {
		d := shape.scraped
		b.Run(shape.name, func(b *testing.B) {
			n := d.restarted(b)
			for _, q := range []struct {
				name     string
				runQuery func(b *testing.B, i int) int
			}{
				//nolint:thelper // a query, no helper
				{"one metric, 5m", func(b *testing.B, i int) int {
					return d.samplesOf(b, n.store, i, 1, 5*time.Minute)
				}},
				//nolint:thelper // a query, no helper
				{"one metric, 1h", func(b *testing.B, i int) int { return d.samplesOf(b, n.store, i, 1, time.Hour) }},
				{"all metrics of a pod, 5m", func(b *testing.B, i int) int { //nolint:thelper // a query, no helper
					return d.samplesOf(b, n.store, 0, d.metrics, 5*time.Minute, fmt.Sprint("pod-", i%d.pods))
				}},
				{"one metric by 1m and pod, 1h", func(b *testing.B, i int) int { //nolint:thelper // a query, no helper
					to := metric.Timestamp(d.scrapes * scrapeStep)
					from := max(0, to-3600_000_000)
					span, err := calendar.NewTimeRange(&from, &to)
					if err != nil {
						b.Fatal(err)
					}
					name, err := metric.New(fmt.Sprint("m", i%d.metrics))
					if err != nil {
						b.Fatal(err)
					}
					_, count := partials(b, n.store, aggregate.QuerySpec{
						Metric: name, Range: span, Window: benchWindow(b, "1m"), GroupBy: []string{"pod"},
					})
					return int(count)
				}},
			} {
				for earlier, name := range []string{"first", "second"} {
					b.Run(q.name+", "+name, func(b *testing.B) {
						var spent time.Duration
						i := 0
						for b.Loop() {
							n.store.Forget()
							for range earlier {
								q.runQuery(b, i)
							}
							before := cputime.Used(b)
							if q.runQuery(b, i) == 0 {
								b.Fatal("no samples")
							}
							spent += cputime.Used(b) - before
							i++
						}
						b.ReportMetric(float64(spent.Microseconds())/1000/float64(i), "cpu-ms/op")
						b.ReportMetric(0, "ns/op")
					})
				}
			}
		})
	}
}

// BenchmarkDashboards simulates eight users who each load 20 panels of one metric and one hour after a restart, with
// and without cache warming.
func BenchmarkDashboards(b *testing.B) {
	const viewers, panels = 8, 20
	d := scraped{metrics: 2000, pods: 10, scrapes: 240, flushes: 4}
	n := d.restarted(b)
	for _, refill := range []bool{true, false, true, false} {
		b.Run(fmt.Sprintf("refill %t", refill), func(b *testing.B) {
			var spent time.Duration
			for b.Loop() {
				n.store.Forget()
				before := cputime.Used(b)
				for id := shard.ID(0); refill && id < 8; id++ {
					if err := n.store.RefillAt(b.Context(), id, math.MaxInt64); err != nil {
						b.Fatal(err)
					}
				}
				var all sync.WaitGroup
				for viewer := range viewers {
					all.Go(func() {
						for p := range panels {
							d.samplesOf(b, n.store, viewer*100+p*5, 1, time.Hour)
						}
					})
				}
				all.Wait()
				spent += cputime.Used(b) - before
			}
			b.ReportMetric(float64(spent.Microseconds())/1000/float64(b.N*viewers*panels), "cpu-ms/panel")
		})
	}
}

// BenchmarkCold queries four days of one small metric, and of one of its series, while DuckDB's buffer pool is cold
// too.
func BenchmarkCold(b *testing.B) {
	d := scraped{metrics: 200, pods: 10, scrapes: 4 * 5760, flushes: 8}
	n := d.restarted(b)
	for name, pods := range map[string][]string{"metric": nil, "series": {"pod-3"}} {
		b.Run(name, func(b *testing.B) {
			var spent time.Duration
			for i := 0; b.Loop(); i++ {
				if err := n.store.Close(); err != nil {
					b.Fatal(err)
				}
				openAll(b, n)
				before := cputime.Used(b)
				d.samplesOf(b, n.store, 37*i, 1, 96*time.Hour, pods...)
				spent += cputime.Used(b) - before
			}
			b.ReportMetric(float64(spent.Microseconds())/1000/float64(b.N), "cpu-ms/op")
			b.ReportMetric(0, "ns/op")
		})
	}
}
