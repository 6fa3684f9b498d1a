package parquet

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/storage/memory"
	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/merge"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/tests/support/testseed"
	"github.com/raftmetrics/raftmetrics/tests/support/tier"
)

// TestStepsEqualShards compares the aggregations of counters with those of a shard that has the visible samples.
func TestStepsEqualShards(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	for _, seed := range testseed.Range(t, 3) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			t.Parallel()
			c := newCounters(t, seed)
			c.throughEachState(t, c.compareSteps)
		})
	}
}

func (c *counters) compareSteps(t *testing.T) {
	t.Helper()
	c.shards = memory.New(memory.Options{})
	must(c.shards.Open(t.Context(), 0))
	for n, samples := range c.visible {
		var times []int64
		var values []float64
		for _, p := range samples {
			times, values = append(times, p.at), append(values, p.value)
		}
		appendTo(t, c.shards, counterSeries(n), times, values, func(merge.Row) bool { return true })
	}
	for range 15 {
		c.compareRequest(t, c.stepRequest(), counterDays)
	}
}

func (c *counters) stepRequest() aggregate.Request {
	w := c.world
	instant := func() int64 {
		midnight := spanOf(w.first + archive.Day(w.IntN(counterDays))).From
		return midnight + pick(w, 0, 0, -1, 500, w.Int64N(24*hourMicros))
	}
	ends := []int64{instant(), instant()}
	slices.Sort(ends)
	spec := aggregate.QuerySpec{
		Metric: named("m"), GroupBy: pick(w, nil, []string{"n"}, []string{"odd"}),
		Range: between(pick(w, ends[0], metric.AllTime.From), pick(w, ends[1], metric.AllTime.To)),
	}
	if w.IntN(4) == 0 {
		spec.Matchers = withN(strconv.Itoa(w.IntN(len(c.visible))))
	}
	if text := pick(w, "", "", "6h", "1d", "1d", "1w", "1mo", "1mo"); text != "" {
		zone := calendar.NewZone(time.FixedZone("", pick(w, 0, 0, 3600, -19800)))
		spec.Window = must(calendar.ParseWindowIn(text, zone))
	}
	if w.IntN(10) == 0 {
		spec.Where = must(aggregate.NewWhere(aggregate.Greater, 5))
	}
	names := pick(w, "increase", "increase,delta,count,min,max", "increase,delta,count,min,max", "delta,first,last",
		"rate", "rate,increase,count", "increase,p50", "increase,stddev")
	return aggregate.Request{
		Query: must(aggregate.NewQuery(spec)), Aggregations: must(aggregate.ParseAggregations(names)),
		Now: metric.TimestampMax,
	}
}

// TestStepsNeedFewSamples has a counter that rises by 1 each half hour, and starts again at each midnight.
func TestStepsNeedFewSamples(t *testing.T) {
	t.Parallel()
	const days = 6
	f := newFixture(t, Options{})
	for d := range archive.Day(days) {
		f.write(t, someDay+d, sourceOf(regular("m", someDay+d, 48)))
	}
	expect := func(when, name string, window calendar.Window, series, samples int, want ...float64) {
		t.Helper()
		f.chill(t)
		got, code := search(aggregate.Request{
			Query:        must(aggregate.NewQuery(aggregate.QuerySpec{Metric: named("m"), Window: window})),
			Aggregations: must(aggregate.ParseAggregations(name)), Now: metric.TimestampMax,
		}, func(q aggregate.Query) (aggregate.Table, error) { return f.ArchivePartials(t.Context(), f.view, q) })
		if values := slices.Sorted(maps.Values(got)); !slices.Equal(values, want) {
			t.Errorf("%s: the %s is %v %s, want %v", when, name, values, code, want)
		}
		if f.store.reads("first/series-") != series || f.store.reads("samples-") != samples {
			t.Errorf("%s: fetched %q, want %d series and %d samples of days", when, f.store.opened, series, samples)
		}
	}
	var whole calendar.Window
	expect("with days", "increase", whole, days, 0, days*47)
	f.derive(t, "monthly")
	expect("with monthly files", "increase", whole, 0, 0, days*47)
	expect("with monthly files", "delta", whole, 0, 0, 47)
	expect("with exact times", "rate", whole, days, 2, days*47/((days*48-1)*1800.0))
	// The first day is a Friday, and the local week begins at 23:00 on the third day.
	localWeeks := must(calendar.ParseWindowIn("1w", calendar.NewZone(time.FixedZone("", 3600))))
	expect("by local weeks", "increase", localWeeks, 1, 1, 3*47-2, 3*47+2)
	last := spanOf(someDay+1).To - hourMicros/2
	f.view.Hidden.Tombstones = []archive.Tombstone{{Metric: named("m"), Range: between(last, last+1)}}
	expect("after the deletion of a day's last sample", "increase", whole, 1, 1, days*47-1)
}
