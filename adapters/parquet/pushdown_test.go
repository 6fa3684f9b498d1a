package parquet

import (
	"context"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/engine"
	"github.com/raftmetrics/raftmetrics/domain/rangefunc"
	"github.com/raftmetrics/raftmetrics/ports/workload"
	"github.com/raftmetrics/raftmetrics/tests/bench/scrape"
)

func (w *world) comparePushdown(t *testing.T) {
	t.Helper()
	part := rangefunc.Part{
		Metric: w.metric(), Matchers: w.matchers(), Aggregation: rangefunc.Max, Without: true, First: w.time() / 1000,
		Function: pick(w, rangefunc.CountOverTime, rangefunc.MinOverTime, rangefunc.Newest),
		Range:    pick(w, time.Hour, 7*time.Hour, 2*day),
	}
	q := must(rangefunc.NewQuery(pick(w, time.Hour, 5*time.Hour).Milliseconds(), pick(w, 1, 2, 50), part))
	byTags := func(table rangefunc.Table) map[string]rangefunc.Group {
		groups := map[string]rangefunc.Group{}
		for _, g := range table.Groups {
			groups[fmt.Sprint(g.Tags)] = rangefunc.Group{First: g.First, Counts: g.Counts, Extremes: g.Extremes}
		}
		return groups
	}
	for range pick(w, 0, 2) { // The third request is served from memory.
		must(w.ArchivePushdown(t.Context(), w.view, q))
	}
	got := must(w.ArchivePushdown(t.Context(), w.view, q))[0]
	want := must(w.shards.Pushdown(t.Context(), worldShards, q))[0]
	skips := q.Samples().Selectors()[0].Windows.HaveGaps() || part.Function == rangefunc.Newest
	if (got.Rejected || want.Rejected) && skips {
		return // Either may have looked at samples that no step needs.
	}
	if got.Rejected != want.Rejected || !reflect.DeepEqual(byTags(got), byTags(want)) {
		t.Fatalf("%+v\ngot  %v\nwant %v", part, byTags(got), byTags(want))
	}
}

// hourly returns the sum of a function of m for each hour of so many days from someDay on.
func hourly(f rangefunc.Function, days int) rangefunc.Query {
	return must(rangefunc.NewQuery(time.Hour.Milliseconds(), 24*days, rangefunc.Part{
		Metric: named("m"), Function: f, Aggregation: rangefunc.Sum, Range: time.Hour,
		First: someDay.Start().UnixMilli() + time.Hour.Milliseconds() - 1,
	}))
}

// TestFilesAreFetchedTogetherAndOnce has a cache for less than the files of the query, and a store that serves no
// samples until it has several requests and the scan has left its slot.
func TestFilesAreFetchedTogetherAndOnce(t *testing.T) {
	t.Parallel()
	const days, together = 20, 4
	f := newFixture(t, Options{CacheBytesMax: 12 * blockBytes})
	for d := someDay; d < someDay+days; d++ {
		f.write(t, d, sourceOf(regular("m", d, 48)))
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	slots := make(chan struct{}, 1)
	serving, serve := context.WithCancel(ctx)
	defer serve()
	var requests atomic.Int32
	f.store.opening = func(_ context.Context, name string) error {
		if !strings.Contains(name, "samples-") {
			return nil
		}
		if requests.Add(1) == together {
			return workload.InSlot(ctx, slots, func(context.Context) error { serve(); return nil })
		}
		<-serving.Done()
		return nil
	}
	var result rangefunc.Result
	check(t, workload.InSlot(ctx, slots, func(ctx context.Context) (err error) {
		result, err = f.ArchivePushdown(ctx, f.view, hourly(rangefunc.CountOverTime, days))
		return err
	}))
	if got, _ := result[0].Groups[0].Values(rangefunc.Sum); !slices.Equal(got, slices.Repeat([]float64{2}, 24*days)) {
		t.Errorf("counts %v, want 2 for each hour", got)
	}
	if n, held := requests.Load(), f.cache.aheadBytes.Load(); n != days || held != 0 {
		t.Errorf("%d requests for samples, and %d bytes still held; want %d and none", n, held, days)
	}
}

// BenchmarkPushdown compares the CPU time of sum(rate()) over cached files with that of DuckDB's sum of their rows.
func BenchmarkPushdown(b *testing.B) {
	const days = 5
	shape := scrape.Shapes[0]
	shape.Apps = 1
	shape.Metrics = 15
	f := newFixture(b, Options{})
	load := loadOf(shape, days)
	for d := someDay; d < someDay+days; d++ {
		f.writeColumns(b, d, load.Columns(int(day/shape.Interval), "m"))
	}
	var table rangefunc.Table
	query := func() { table = must(f.computeSteps(b.Context(), f.view, hourly(rangefunc.Rate, days)))[0] }
	sum := func(path string) error {
		return f.scanner.run(b.Context(), "SELECT sum(value), sum(epoch_us(time))"+fromFile, []any{path},
			func(engine.DataChunk) error { return nil })
	}
	query()
	var pushdown, plain time.Duration
	for b.Loop() {
		pushdown += cpuOf(b, query)
		r := f.newReader(f.view)
		for _, v := range f.view.Versions {
			for _, p := range must(r.manifest(b.Context(), v)).Parts {
				plain += cpuOf(b, func() { check(b, f.cache.use(b.Context(), p.Samples, r.fetch, sum)) })
			}
		}
	}
	if table.Rejected {
		b.Fatal("the query was rejected")
	}
	b.ReportMetric(float64(pushdown)/float64(b.N)/float64(table.SamplesRead), "CPU-ns/sample")
	b.ReportMetric(float64(pushdown)/float64(plain), "x-DuckDB")
}
