package duckdb_test

import (
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb"
	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/domain/query/reads"
	"github.com/raftmetrics/raftmetrics/domain/rangefunc"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/tests/support/tier"
)

// podsAt returns a sample at each of times for count series of m0, whose names begin with prefix.
func podsAt(prefix string, count int, times ...int64) outbound.Columns {
	c := samplesAt("m0", count, times...)
	for i := range c.Keys {
		c.Keys[i] = fmt.Sprintf(`m0{pod="%s%d"}`, prefix, i)
	}
	return c
}

// samplesByPod returns the number of samples that an aggregation finds of each pod.
func (p *pair) samplesByPod(from, to int64) map[string]uint64 {
	p.t.Helper()
	name, _ := metric.New("m0")
	q, err := aggregate.NewQuery(aggregate.QuerySpec{
		Metric: name, GroupBy: []string{"pod"}, Range: calendar.Between(metric.Timestamp(from), metric.Timestamp(to)),
	})
	must(p.t, err)
	table, err := p.duck.Partials(p.t.Context(), []shard.ID{0}, q)
	must(p.t, err)
	counts := map[string]uint64{}
	for _, g := range table.Groups {
		counts[g.Tags[0]] = g.Cells[0].Partial.Count()
	}
	return counts
}

// TestEndedSeriesAreLookedUpOnce moves the ranges on, while other samples are written and flushed.
func TestEndedSeriesAreLookedUpOnce(t *testing.T) {
	t.Parallel()
	p, lookups := countingPair(t, "value, key FROM")
	p.append(podsAt("old", 3, 5*hour-9000, 5*hour))
	p.evictAll()
	p.append(podsAt("live", 1, 2*day))
	lookups.Store(0)
	for i := range int64(3) {
		p.append(podsAt("live", 1, 2*day+(i+1)*hour))
		p.flush()
		p.shareRead(panelAt(t, 2*day+(i+2)*hour, 48))
		if got := p.samplesByPod(i*hour, 2*day+i*hour); len(got) != 4 {
			t.Errorf("samples %v, want those of 4 pods", got)
		}
	}
	if lookups.Load() != 2 {
		t.Errorf("%d lookups, want one for the first query and one for the metric", lookups.Load())
	}
}

func TestLookupServesOnlyItsTimes(t *testing.T) {
	t.Parallel()
	p := newPair(t)
	p.append(podsAt("early", 1, hour, 2*hour))
	p.append(podsAt("noon", 1, 12*hour, 13*hour))
	p.append(podsAt("late", 1, 3*day, 3*day+hour))
	p.evictAll()
	f := func(from, to int64, want map[string]uint64) {
		t.Helper()
		if got := p.samplesByPod(from, to); !reflect.DeepEqual(got, want) {
			t.Errorf("hours %d to %d: %v, want %v", from/hour, to/hour, got, want)
		}
	}
	f(10*hour, 20*hour, map[string]uint64{"noon0": 2})
	f(0, 20*hour, map[string]uint64{"early0": 2, "noon0": 2})
	f(0, 4*day, map[string]uint64{"early0": 2, "noon0": 2, "late0": 2})
}

func TestLookupServesOnlyItsSeries(t *testing.T) {
	t.Parallel()
	p := newPair(t)
	p.append(podsAt("a", 3, hour, 2*hour))
	p.append(samplesAt("m1", 3, hour, 2*hour))
	p.evictAll()
	f := func(text string, want int, keys ...string) {
		t.Helper()
		name, _ := metric.New(text)
		q, err := rawdata.NewQuery(rawdata.Selector{Metric: name, Keys: keys})
		must(t, err)
		if got, err := p.duck.ReadSamples(t.Context(), []shard.ID{0}, q); err != nil || len(got[0]) != want {
			t.Errorf("%s with the keys %q: %v, %v, want %d series", text, keys, got, err, want)
		}
	}
	f("m0", 1, `m0{pod="a1"}`)
	f("m0", 3)
	f("m0", 1, `m0{pod="a2"}`)
	f("m1", 3)
}

func TestLookupServesOnlyItsTags(t *testing.T) {
	t.Parallel()
	p := newPair(t)
	c := podsAt("a", 1, hour, 2*hour)
	c.Keys[0] = `m0{__temporality__="delta",pod="a"}`
	p.append(c)
	p.evictAll()
	name, _ := metric.New("m0")
	aggregateWith := func(detail aggregate.Detail) error {
		q, err := aggregate.NewQuery(aggregate.QuerySpec{Metric: name, Detail: detail, Hold: aggregate.Hold{Limit: 1}})
		must(t, err)
		_, err = p.duck.Partials(t.Context(), []shard.ID{0}, q)
		return err
	}
	must(t, aggregateWith(0)) // needs no tags
	if err := aggregateWith(aggregate.DetailHolds); !errors.Is(err, aggregate.ErrDeltaNotHeld) {
		t.Errorf("held values: %v, want %v", err, aggregate.ErrDeltaNotHeld)
	}
	q, err := rawdata.NewQuery(rawdata.Selector{Metric: name})
	must(t, err)
	got, err := p.duck.ReadSamples(t.Context(), []shard.ID{0}, q)
	if err != nil || len(got[0]) != 1 || got[0][0].Series.Tags().Len() != 2 {
		t.Errorf("samples %v, %v, want a series with both tags", got, err)
	}
}

func TestFailedLookupIsNotKept(t *testing.T) {
	t.Parallel()
	var fails atomic.Bool
	p := newPairOf(t, duckdb.Options{}.WithFault(func(statement string) string {
		if fails.Load() && strings.Contains(statement, ".ended") {
			return "Invalid Input Error: injected"
		}
		return ""
	}))
	p.append(podsAt("a", 3, hour, 2*hour))
	p.evictAll()
	q := panelAt(t, day, 24)
	fails.Store(true)
	if _, err := p.duck.Pushdown(t.Context(), []shard.ID{0}, q); err == nil {
		t.Fatal("the query has succeeded without its ended series")
	}
	fails.Store(false)
	p.shareRead(q)
}

// TestLookupSeesChangedSeries repeats an instant selector, whose values come from the lookup itself.
func TestLookupSeesChangedSeries(t *testing.T) {
	t.Parallel()
	p := newPair(t)
	q := queryOfEach(t, rangefunc.Part{Function: rangefunc.Newest, Range: 24 * time.Hour, First: day / 1000}, 1)
	expect := func(when string, want ...string) {
		t.Helper()
		var got []string
		for _, g := range p.pushdown(p.duck, q).Groups {
			got = append(got, fmt.Sprintf("%d %s=%v", g.Counts[0], g.Tags[0].Value, g.Extremes[0]))
		}
		if slices.Sort(got); !slices.Equal(got, want) {
			t.Errorf("%s: %q, want %q", when, got, want)
		}
	}
	p.append(podsAt("a", 2, hour, 2*hour))
	p.append(podsAt("b", 1, hour, 9*hour))
	p.evictAll()
	expect("at first", "1 a0=0", "1 a1=1", "1 b0=0")

	again := podsAt("a", 1, 3*hour)
	again.Values[0] = 7
	p.append(again)
	p.evictAll() // The evicted series have the same count and bounds as before.
	expect("after it has ended again", "1 a0=7", "1 a1=1", "1 b0=0")

	p.append(podsAt("a", 1, 4*hour))
	expect("after it has returned", "1 a0=0", "1 a1=1", "1 b0=0")

	matchers, err := metric.NewMatchers([]metric.Tag{{Key: "pod", Value: "a1"}})
	must(t, err)
	deletion := outbound.Deletion{Metric: q.Parts()[0].Metric, Matchers: matchers, Range: calendar.AllTime()}
	_, err = p.duck.Delete(t.Context(), 0, deletion)
	must(t, err)
	expect("after a deletion", "1 a0=0", "1 b0=0")
}

// TestEndedSeriesKeepTheTagsThatReject has series that only PromQL's engine can add up.
func TestEndedSeriesKeepTheTagsThatReject(t *testing.T) {
	t.Parallel()
	p := newPair(t)
	tags := []string{`__type__="gauge"`, `__unit__="bytes"`, `__temporality__="delta"`}
	for i, tag := range tags {
		c := samplesAt(fmt.Sprint("m", i), 2, 1000, 2000)
		c.Keys[0] = fmt.Sprintf("m%d{%s}", i, tag)
		p.append(c)
	}
	p.evictAll()
	for i, tag := range tags {
		name, _ := metric.New(fmt.Sprint("m", i))
		q, err := rangefunc.NewQuery(0, 1, rangefunc.Part{
			Metric: name, Function: rangefunc.Rate, Aggregation: rangefunc.Sum, Range: time.Hour, First: 5,
		})
		must(t, err)
		if !p.pushdown(p.duck, q).Rejected {
			t.Errorf("a series with %s is not left to the engine", tag)
		}
	}
}

// TestReuseOfEndedSeriesFollowsTheMemory has 10 MiB of their tags.
func TestReuseOfEndedSeriesFollowsTheMemory(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	const pods = 10_000
	for queryBytes, wantReuse := range map[int64]bool{64 << 20: false, 256 << 20: true} {
		p := newPairOf(t, duckdb.Options{QueryBytesMax: queryBytes})
		p.append(podsAt(strings.Repeat("x", 900), pods, hour, day))
		p.evictAll()
		part := rangefunc.Part{
			Function: rangefunc.CountOverTime, Aggregation: rangefunc.Sum, Range: time.Hour, First: hour / 1000,
			Without: true, Tags: []string{"pod"},
		}
		part.Metric, _ = metric.New("m0")
		q, err := rangefunc.NewQuery(hour/1000, 24, part)
		must(t, err)
		p.shareRead(q)
		if share := p.shareRead(q); (share == 0) != wantReuse {
			t.Errorf("with %d MiB, a refresh has read %v of the samples", queryBytes>>20, share)
		}
		short := outbound.NewLimitedMemoryScope(outbound.NewMemoryScope(nil), 5<<20)
		if got := p.pushdown(p.duck, q.WithMemoryBudget(short)).Groups[0].Sums[0].High; got != pods {
			t.Errorf("with %d MiB, of which 5 are free: %v samples, want %d", queryBytes>>20, got, pods)
		}
	}
}

// TestOtherReadersShareTheLookupOfTheMetric has the requests of the console for imported orders.
func TestOtherReadersShareTheLookupOfTheMetric(t *testing.T) {
	t.Parallel()
	p, lookups := countingPair(t, ".ended WHERE")
	orders := samplesAt("m0", 3000, hour)
	for i := range orders.Keys {
		orders.Keys[i] = fmt.Sprintf(`m0{country="k%d",customer="c%d",product="p%d"}`, i%7, i%500, i/500)
		orders.Timestamps[i] += int64(i) * hour / 10
	}
	p.append(orders)
	p.evictAll()
	p.samplesByPod(0, 20*day)
	p.samplesByPod(0, 20*day)
	lookups.Store(0)

	name, _ := metric.New("m0")
	customer, err := metric.NewMatchers([]metric.Tag{{Key: "customer", Value: "c17"}})
	must(t, err)
	for _, matchers := range []metric.Matchers{{}, customer} {
		q := reads.Latest{Metric: name, Matchers: matchers}
		got, _, err := p.duck.Latest(t.Context(), []shard.ID{0}, q)
		want, _, _ := p.memory.Latest(t.Context(), []shard.ID{0}, q)
		if err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("the latest sample of %v: %v, %v, want %v", matchers, got, err, want)
		}
		for _, spec := range []metric.ListingSpec{
			{Kind: metric.ListSeries},
			{Kind: metric.ListSeries, After: `m0{country="k3",customer="c3",product="p0"}`},
			{Kind: metric.ListTagValues, Key: "customer"},
			{Kind: metric.ListTagValues, Key: "product", Since: metric.Timestamp(9 * day)},
		} {
			spec.Metric, spec.Matchers, spec.Limit = name, matchers, 20
			listing, err := metric.NewListing(spec)
			must(t, err)
			got, err := p.duck.ListSeries(t.Context(), []shard.ID{0}, listing)
			want, _ := p.memory.ListSeries(t.Context(), []shard.ID{0}, listing)
			if err != nil || !slices.Equal(got, want) {
				t.Errorf("%+v: %q, %v, want %q", spec, got, err, want)
			}
		}
	}
	if lookups.Load() != 0 {
		t.Errorf("%d statements have read ended series, want none", lookups.Load())
	}
}
