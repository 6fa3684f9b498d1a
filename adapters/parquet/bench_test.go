package parquet

import (
	"fmt"
	"iter"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb"
	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/tests/bench/scrape"
)

const day = 24 * time.Hour

// cpuOf returns the CPU time of the process while do runs.
func cpuOf(b *testing.B, do func()) time.Duration {
	b.Helper()
	var before, after syscall.Rusage
	check(b, syscall.Getrusage(syscall.RUSAGE_SELF, &before))
	do()
	check(b, syscall.Getrusage(syscall.RUSAGE_SELF, &after))
	return time.Duration(after.Utime.Nano() + after.Stime.Nano() - before.Utime.Nano() - before.Stime.Nano())
}

// loadOf returns days of a shape, from someDay on.
func loadOf(shape scrape.Shape, days int) *scrape.Load {
	shape.Times = days * int(day/shape.Interval)
	return shape.New(1, (someDay + archive.Day(days)).Start().Time())
}

func (f *fixture) writeColumns(b *testing.B, day archive.Day, columns iter.Seq[rawdata.Series]) {
	b.Helper()
	next, stop := iter.Pull(columns)
	defer stop()
	f.write(b, day, sourceFunc(next))
}

// writeDay writes one day of a shape, and reports its size and cost.
func writeDay(b *testing.B, shape scrape.Shape, name string) *fixture {
	b.Helper()
	f := newFixture(b, Options{})
	cpu := cpuOf(b, func() { f.writeColumns(b, someDay, loadOf(shape, 1).Columns(int(day/shape.Interval), name)) })
	var samples, all, hours float64
	for _, m := range must(f.Manifest(b.Context(), "", f.view.Versions[0])).Metrics {
		samples += float64(m.Samples)
	}
	for name, content := range f.store.objects {
		if all += float64(len(content)); strings.Contains(name, "hours-") {
			hours += float64(len(content))
		}
	}
	b.ReportMetric(samples/1e6, "Msamples")
	b.ReportMetric(all/samples, "B/sample")
	b.ReportMetric(hours/samples, "hours-B/sample")
	b.ReportMetric(float64(cpu)/samples, "write-CPU-ns/sample")
	return f
}

// BenchmarkBytes reports the size of all objects of a day of one app, which has 1,500 series in the Kubernetes shape.
func BenchmarkBytes(b *testing.B) {
	for _, shape := range scrape.Shapes[:6] {
		b.Run(shape.Name, func(b *testing.B) {
			shape.Apps = 1
			for b.Loop() {
				writeDay(b, shape, "")
			}
		})
	}
}

// BenchmarkOneSeries reports what a cold cache fetches for a day of one series among 51,000 of the Kubernetes shape,
// which is selected by its tags. That all are of one metric is the worst case: every series file has to be read.
func BenchmarkOneSeries(b *testing.B) {
	shape := scrape.Shapes[0]
	shape.Apps = 34
	f := writeDay(b, shape, "m")
	tags := []metric.Tag{{Key: "of", Value: shape.Metric(1702)}, {Key: "pod", Value: "app17-3"}}
	q := must(rawdata.NewQuery(rawdata.Selector{Metric: named("m"), Matchers: must(metric.NewMatchers(tags))}))
	read := func() {
		if n := must(f.ArchiveSamples(b.Context(), f.view, q)).Len(); n != int(day/shape.Interval) {
			b.Fatalf("got %d samples", n)
		}
	}
	for range b.N {
		check(b, os.RemoveAll(f.options.Directory))
		f.restart()
		f.store.fetched = 0
		b.ReportMetric(cpuOf(b, read).Seconds()*1e3, "cold-CPU-ms")
		b.ReportMetric(cpuOf(b, read).Seconds()*1e3, "warm-CPU-ms")
		b.ReportMetric(float64(f.store.fetched)/1e6, "fetched-MB")
	}
}

// yearOf returns a year of a shape, both archived and in a compacted shard.
func yearOf(b *testing.B, shape scrape.Shape) (*fixture, *duckdb.Store) {
	b.Helper()
	const days = 365
	f, load := newFixture(b, Options{}), loadOf(shape, days)
	options := duckdb.Options{Directory: b.TempDir(), Cluster: "bench", Features: cluster.Chunks.Level()}
	shards := must(duckdb.New(options))
	b.Cleanup(func() { check(b, shards.Close()) })
	must(shards.Open(b.Context(), 0))
	for d := range archive.Day(days) {
		var all []rawdata.Series
		var c outbound.Columns
		for series := range load.Columns(int(day/shape.Interval), "") {
			column := &series.Columns[0]
			for i, v := range column.Values() {
				c.Series, c.Timestamps = append(c.Series, uint32(len(all))), append(c.Timestamps, column.At(i))
				c.Values = append(c.Values, v)
			}
			all, c.Keys = append(all, series), append(c.Keys, series.Series.Key())
		}
		f.write(b, someDay+d, sourceOf(all...))
		check(b, shards.Append(b.Context(), 0, c))
		if d%30 == 4 {
			shards.Cut(0, outbound.AppliedState{Index: uint64(d)})
			must(shards.Flush(b.Context(), 0))
		}
	}
	for more := true; more; {
		more = must(shards.Compact(b.Context(), 0, true))
	}
	return f, shards
}

// BenchmarkYear compares the CPU time of a year by day of one metric with ten series. "files" is the archive with only
// its cache of files warm, as after a restart.
func BenchmarkYear(b *testing.B) {
	for _, size := range []struct {
		interval time.Duration
		metrics  int
	}{{time.Hour, 20}, {time.Minute, 3}} {
		shape := scrape.Shapes[0]
		shape.Apps, shape.Metrics, shape.Interval = 1, size.metrics, size.interval
		b.Run(size.interval.String(), func(b *testing.B) {
			f, shards := yearOf(b, shape)
			for _, query := range []struct {
				name   string
				offset int
				detail aggregate.Detail
			}{{"avg", 0, 0}, {"avg-UTC+1", 3600, 0}, {"increase", 0, aggregate.DetailSteps}} {
				window := must(aggregate.ParseWindowIn("1d", aggregate.NewZone(time.FixedZone("", query.offset))))
				q := must(aggregate.NewQuery(
					aggregate.QuerySpec{Metric: named(shape.Metric(1)), Window: window, Detail: query.detail}))
				b.Run(query.name, func(b *testing.B) { compareCPU(b, f, shards, q) })
			}
		})
	}
}

func compareCPU(b *testing.B, f *fixture, shards *duckdb.Store, q aggregate.Query) {
	b.Helper()
	counts := map[string]bool{}
	record := func(t aggregate.Table, err error) {
		check(b, err)
		cells := t.Groups[0].Cells
		counts[fmt.Sprint(len(cells), cells[100].Partial.Count(), cells[100].Partial.Min())] = true
	}
	archived := func() { record(f.ArchivePartials(b.Context(), f.view, q)) }
	local := func() { record(shards.Partials(b.Context(), worldShards, q)) }
	warm := func(query func()) float64 {
		query()
		query()
		return cpuOf(b, func() {
			for range b.N {
				query()
			}
		}).Seconds() * 1e3 / float64(b.N)
	}
	fromArchive, fromShards := warm(archived), warm(local)
	f.restart()
	b.ReportMetric(cpuOf(b, archived).Seconds()*1e3, "files-CPU-ms")
	b.ReportMetric(fromArchive, "archive-CPU-ms")
	b.ReportMetric(fromShards, "shards-CPU-ms")
	b.ReportMetric(fromArchive/fromShards, "ratio")
	if len(counts) != 1 {
		b.Errorf("the results differ: %v", counts)
	}
}
