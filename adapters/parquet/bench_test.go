package parquet

import (
	"iter"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/tests/bench/scrape"
	"github.com/raftmetrics/raftmetrics/tests/support/cputime"
)

const day = 24 * time.Hour

// cpuOf returns the CPU time of the process while do runs.
func cpuOf(b *testing.B, do func()) time.Duration {
	b.Helper()
	before := cputime.Used(b)
	do()
	return cputime.Used(b) - before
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
