package contract

import (
	"fmt"
	"sync"

	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// endAll ends so many series of shard 0, and lets the adapter evict them.
func (s *subject) endAll(index uint64, want int) {
	s.Helper()
	s.end(0, *endBefore(int64(metric.TimestampMax)).end, want)
	s.cut(0, index)
	s.flush(0, index)
	s.evict(0)
}

// interruption is a memory budget without a limit that runs a function when it is first used, in the midst of a query.
type interruption func()

// Take implements aggregate.MemoryBudget.
func (run interruption) Take(int64) error {
	run()
	return nil
}

// testManyEnded reads ended series whose tags take 16 MB, while one of them returns.
func testManyEnded(t env) {
	const series = 4000
	s := start(t, Options{}, 1)
	var all []sample
	for i := range series {
		one := seriesOf(t, fmt.Sprintf(`m{c="%d",id="%04000d"}`, i%7, i))
		for k := range 1 + i%2 {
			all = append(all, sample{one, int64(i+1000*k) * second, float64(i + k)})
		}
	}
	s.append(0, all...)
	s.endAll(1, series)
	name := all[0].series.Name()
	spec := aggregate.QuerySpec{Metric: name, GroupBy: []string{"c"}, Range: rangeOf(t, 500*second, 4500*second)}
	for _, text := range []string{"sum,p50", "last,increase"} {
		functions, _ := aggregate.ParseAggregations(text)
		s.checkResult(spec, functions, all, 0)
	}
	s.checkSamples([]rawdata.Selector{{Metric: name, Range: spec.Range}}, all, 0)

	memory := outbound.NewLimitedMemoryScope(interruption(sync.OnceFunc(func() {
		s.append(0, sample{all[len(all)-1].series, 0, metric.StaleMarker})
		s.cut(0, 2)
		s.flush(0, 2)
	})), 5<<20)
	q := s.query(aggregate.QuerySpec{Metric: name, Detail: aggregate.DetailEnds})
	if got := s.partials(q.WithMemoryBudget(memory), 0).Groups[0].Cells[0].Partial.Count(); got != uint64(len(all)) {
		t.Fatalf("%d samples, want %d", got, len(all))
	}
}

// testEndedTagKeys lists tag keys while ended series come and go.
func testEndedTagKeys(t env) {
	s := start(t, Options{}, 1)
	var all []sample
	for i, key := range []string{`m{a="1",b="1"}`, `m{b="2"}`, `m{ab="1"}`, `m{c="1"}`} {
		all = append(all, sample{seriesOf(t, key), int64(i) * second, 1})
	}
	spec := metric.ListingSpec{Kind: metric.ListTagKeys, Metric: all[0].series.Name()}
	for i, one := range all {
		s.append(0, one)
		s.endAll(uint64(i+1), 1)
		s.checkList(spec, all[:i+1], 0)
	}
	for i, one := range all[:3] {
		s.delete(0, outbound.Deletion{Metric: spec.Metric, Range: rangeOf(t, one.at, one.at)}, true)
		s.checkList(spec, all[i+1:], 0)
		s.endAll(uint64(10+i), 0)
	}
	s.append(0, all[0])
	s.endAll(20, 1)
	s.checkList(spec, []sample{all[0], all[3]}, 0)
}
