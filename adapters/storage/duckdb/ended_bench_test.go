package duckdb_test

import (
	"fmt"
	"math"
	"runtime"
	"testing"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb"
	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/tests/support/cputime"
	"github.com/raftmetrics/raftmetrics/tests/support/testseed"
)

// podSeries is the number of series of a pod: 20 metrics, each with 5 values of a tag.
const podSeries = 100

// podColumns returns one sample for each of the series that a shard has of some pods, with typical labels of
// Kubernetes. As in a real placement, a shard's series hardly share their sets of tags.
func podColumns(id shard.ID, firstPod, pods int, at int64) (c outbound.Columns) {
	for pod := firstPod; pod < firstPod+pods; pod++ {
		tags := fmt.Sprintf(
			`container="app-%d",instance="10.%d.%d.%d:8080",job="service-%d",namespace="team-%d",node="node-%d",pod="app-%d-%08x"`,
			pod%500,
			pod>>16,
			pod>>8&255,
			pod&255,
			pod%500,
			pod%50,
			pod%200,
			pod%500,
			uint32(pod)*2654435761,
		)
		for i := range podSeries {
			if shard.ID(uint32(pod*podSeries+i)*2654435761>>16%benchShards) != id {
				continue
			}
			c.Keys = append(c.Keys, fmt.Sprintf(`http_requests_%d_total{code="%d",%s}`, i/5, 200+i%5*100, tags))
			c.Series, c.Timestamps, c.Values = append(c.Series,
				uint32(len(c.Series))), append(c.Timestamps, at), append(c.Values, float64(i))
		}
	}
	return c
}

// podFleet is a store with 8 shards to which pods are added.
type podFleet struct {
	*testing.B
	node  *node
	pods  int
	index uint64
}

const benchDay = 24 * 3600_000_000

func (f *podFleet) must(err error) {
	f.Helper()
	if err != nil {
		f.Fatal(err)
	}
}

func (f *podFleet) open() {
	f.Helper()
	_, err := f.node.Start()
	f.must(err)
	for id := range shard.ID(benchShards) {
		_, err := f.node.store.Open(f.Context(), id)
		f.must(err)
	}
}

// add adds pods with a sample on a day, ends all series of earlier days, and flushes.
func (f *podFleet) add(pods int, day int64) {
	f.Helper()
	s := f.node.store
	f.index++
	for id := range shard.ID(benchShards) {
		_, err := s.EndSeries(f.Context(), id,
			outbound.Ending{Before: metric.Timestamp(day * benchDay), Limit: metric.EndedSeriesPerShardMax})
		f.must(err)
		// With the default limit, none is rejected.
		f.must(s.Append(f.Context(), id, podColumns(id, f.pods, pods, day*benchDay)))
		s.Cut(id, outbound.AppliedState{Index: f.index})
		_, err = s.Flush(f.Context(), id)
		f.must(err)
	}
	f.pods += pods
}

// measure runs a sub-benchmark and reports its CPU time.
func (f *podFleet) measure(name string, run func()) {
	f.Run(name, func(b *testing.B) {
		began := cputime.Used(b)
		for b.Loop() {
			run()
		}
		b.ReportMetric((cputime.Used(b)-began).Seconds()*1000/float64(b.N), "cpu-ms/op")
		var m runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&m)
		b.ReportMetric(float64(m.HeapAlloc)/1e6, "heap-MB")
	})
}

func (f *podFleet) restart() {
	f.must(f.node.Stop())
	f.open()
}

func (f *podFleet) list(spec metric.ListingSpec) func() {
	spec.Limit = metric.ListingMax
	l, err := metric.NewListing(spec)
	f.must(err)
	return func() {
		items, err := f.node.store.ListSeries(f.Context(), []shard.ID{0, 1, 2, 3, 4, 5, 6, 7}, l)
		if err != nil || len(items) == 0 {
			f.Fatalf("%d items, %v", len(items), err)
		}
	}
}

// count returns a query for the samples of one metric from a day on.
func (f *podFleet) count(day int64, tags ...metric.Tag) func() {
	name, err := metric.New("http_requests_7_total")
	f.must(err)
	span, err := calendar.NewTimeRange(new(metric.Timestamp(day*benchDay)), nil)
	f.must(err)
	matchers, err := metric.NewMatchers(tags)
	f.must(err)
	q, err := aggregate.NewQuery(aggregate.QuerySpec{Metric: name, Matchers: matchers, Range: span})
	f.must(err)
	return func() {
		table, err := f.node.store.Partials(f.Context(), []shard.ID{0, 1, 2, 3, 4, 5, 6, 7}, q)
		if err != nil || len(table.Groups) != 1 {
			f.Fatalf("%d groups, %v", len(table.Groups), err)
		}
	}
}

// BenchmarkEnded compares 200,000 active series with and without 10 million ended ones, of 50 days. Use -benchtime 5x.
func BenchmarkEnded(b *testing.B) {
	const days = 50
	pods := testseed.Cases(b, 200_000) / podSeries
	for _, first := range []int64{days, 0} {
		b.Run(fmt.Sprint("ended=", int(days-first)*pods*podSeries), func(b *testing.B) {
			f := &podFleet{B: b, node: newNode(b, duckdb.Options{})}
			f.open()
			defer func() { f.must(f.node.Stop()) }()
			for day := first; day <= days; day++ {
				f.add(pods, day)
			}
			f.measure("start", f.restart)
			write := func(pod int) {
				for id := range shard.ID(benchShards) {
					f.must(f.node.store.Append(b.Context(), id, podColumns(id, pod, 1, days*benchDay)))
				}
			}
			newPod := func() {
				write(f.pods)
				f.pods++
			}
			newPod() // builds the filter of keys
			f.measure("new pod", newPod)
			f.measure("query of the active", f.count(days))
			if first == days {
				return
			}
			old := 0
			f.measure("returning pod", func() {
				write(old)
				old++
			})
			f.measure("query of two days", f.count(days-1))
			f.measure("query of a job in all days", f.count(0, metric.Tag{Key: "job", Value: "service-7"}))
			f.measure("labels of all days", f.list(metric.ListingSpec{Kind: metric.ListTagKeys}))
		})
	}
}

// BenchmarkActive starts a store with 2 million active series and lists their labels. Use -benchtime 3x.
func BenchmarkActive(b *testing.B) {
	f := &podFleet{B: b, node: newNode(b, duckdb.Options{MemtableBytesMax: math.MaxInt32})}
	f.open()
	defer func() { f.must(f.node.Stop()) }()
	f.add(testseed.Cases(b, 2_000_000)/podSeries, 1)
	f.measure("start", f.restart)
	labels := f.list(metric.ListingSpec{Kind: metric.ListTagKeys, Since: benchDay})
	began := cputime.Used(b)
	labels()
	b.Logf("the first listing builds the index in %v of CPU time", cputime.Used(b)-began)
	f.measure("labels", labels)
	for _, key := range []string{"namespace", "pod"} {
		f.measure("values of "+key, f.list(metric.ListingSpec{Kind: metric.ListTagValues, Key: key, Since: benchDay}))
	}
}
