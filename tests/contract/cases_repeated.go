package contract

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/domain/rangefunc"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/tests/support/testseed"
)

const (
	dashboardHours = 72       // the time that a dashboard shows
	scrapeInterval = hour / 2 // of its series, of which some have their samples exactly at the ends of ranges
)

// dashboard repeats long queries of the metric m as time goes on. An adapter may reuse their results, but never a stale
// one.
type dashboard struct {
	*script
	random *rand.Rand
	now    int64
}

// newDashboard returns one at hour 100, with all samples flushed. Host c was only there from hour 40 to 60.
func newDashboard(t env, seed uint64) *dashboard {
	d := &dashboard{
		script: &script{subject: start(t, Options{AmpleCache: true}, 1)}, random: rand.New(rand.NewPCG(seed, 0)),
	}
	d.advance(100 * hour)
	d.step(operation{samples: d.scrapes("c", 40*hour+7, 60*hour)})
	d.flushAll()
	return d
}

// scrapes returns samples of a host, which mostly rise.
func (d *dashboard) scrapes(host string, from, to int64) (samples []sample) {
	series := seriesOf(d, `m{h="`+host+`"}`)
	for at := from; at <= to; at += scrapeInterval {
		value := float64(at/scrapeInterval%37) + 1.2*d.random.Float64()
		if from < to && d.random.IntN(50) == 0 {
			value = metric.StaleMarker
		}
		samples = append(samples, sample{series, at, value})
	}
	return samples
}

func (d *dashboard) advance(by int64) {
	from := d.now + scrapeInterval
	d.now += by
	d.step(operation{samples: append(d.scrapes("a", from, d.now), d.scrapes("b", from-second, d.now)...)})
}

func (d *dashboard) overwrite(host string, at int64) {
	d.step(operation{samples: d.scrapes(host, at, at), replace: true})
}

func (d *dashboard) deleteOf(matchers metric.Matchers, from, to int64) {
	d.step(operation{delete: &outbound.Deletion{
		Metric: nameOf(d, "m"), Matchers: matchers, Range: rangeOf(d, from, to),
	}})
}

func (d *dashboard) host(name string) metric.Matchers {
	return matchersOf(d, metric.Tag{Key: "h", Value: name})
}

// evictIdle ends the series without recent samples, and lets the adapter free their memory.
func (d *dashboard) evictIdle() {
	d.step(endBefore(d.now - 2*hour))
	d.flushAll()
	d.evict(0)
}

// parts returns one for each function, and some that differ from one of these in a single field.
func (d *dashboard) parts(width time.Duration, first int64) (parts []rangefunc.Part) {
	base := rangefunc.Part{
		Metric: nameOf(d, "m"), Range: width, First: first / 1000, Aggregation: rangefunc.Sum, Tags: []string{"h"},
	}
	for base.Function = rangefunc.Newest; base.Function <= rangefunc.PredictLinear; base.Function++ {
		parts = append(parts, base)
	}
	base.Function = rangefunc.Increase
	for _, vary := range []func(*rangefunc.Part){
		func(p *rangefunc.Part) { p.Matchers = d.host("a") },
		func(p *rangefunc.Part) { p.Matchers = d.host("c") },
		func(p *rangefunc.Part) { p.Range += 5 * time.Hour },
		func(p *rangefunc.Part) { p.First -= 600_000 },
		func(p *rangefunc.Part) { p.First-- },
		func(p *rangefunc.Part) { p.First -= 2 * hour / 1000 },
		func(p *rangefunc.Part) { p.First -= 24 * hour / 1000 },
		func(p *rangefunc.Part) { p.Tags = nil },
		func(p *rangefunc.Part) { p.Without = true },
		func(p *rangefunc.Part) { p.Aggregation = rangefunc.Min },
		func(p *rangefunc.Part) { p.Aggregation = rangefunc.Count },
		func(p *rangefunc.Part) { p.Function, p.Parameter = rangefunc.QuantileOverTime, 1 },
	} {
		parts = append(parts, base)
		vary(&parts[len(parts)-1])
	}
	return parts
}

// refresh compares range queries and one long range with what the samples of the reference give.
func (d *dashboard) refresh() {
	d.Helper()
	samples := contentOf(d.log).samples
	slices.SortStableFunc(samples, func(a, b sample) int { return cmp.Compare(a.at, b.at) })
	d.checkAggregates(samples)
	for _, step := range []int64{hour, 3 * hour} {
		first := d.now/step*step - dashboardHours*hour
		d.checkParts(samples, step, int(dashboardHours*hour/step)+1, d.parts(90*time.Minute, first))
	}
	d.checkParts(samples, 0, 1, d.parts(dashboardHours*time.Hour, d.now))
}

// checkAggregates compares selectors that differ only in their times, their matchers, or the tags that they need.
func (d *dashboard) checkAggregates(samples []sample) {
	d.Helper()
	from := d.now - dashboardHours*hour
	for _, spec := range []aggregate.QuerySpec{
		{Range: rangeOf(d, from, from+hour)},
		{Range: rangeOf(d, from, d.now)},
		{Range: rangeOf(d, from, d.now), GroupBy: []string{"h"}},
		{Range: rangeOf(d, from, d.now), Matchers: d.host("c")},
	} {
		spec.Metric = nameOf(d, "m")
		d.check(spec, samples, 0)
	}
}

// checkParts compares a pushdown with the functions of samples, which are ascending.
func (d *dashboard) checkParts(samples []sample, step int64, steps int, parts []rangefunc.Part) {
	d.Helper()
	q, err := rangefunc.NewQuery(step/1000, steps, parts...)
	if err != nil {
		d.Fatalf("NewQuery: %v", err)
	}
	got, err := d.store.Pushdown(d.ctx, []shard.ID{0}, q)
	if err != nil {
		d.Fatalf("Pushdown: %v", err)
	}
	all, selected := d.bySeries(samples), make(rawdata.Result, len(parts))
	for i, p := range parts {
		selected[i] = slices.DeleteFunc(slices.Clone(all), func(s rawdata.Series) bool {
			return !p.Matchers.Match(s.Series.Tags())
		})
	}
	want, err := rangefunc.Compute(q, selected, d.ctx.Err)
	if err != nil {
		d.Fatalf("Compute: %v", err)
	}
	isClose := func(a, b float64) bool { return math.Abs(a-b) <= 1e-15*math.Abs(b) }
	for i, p := range parts {
		a, b := cellsOf(got[i], p.Aggregation), cellsOf(want[i], p.Aggregation)
		if got[i].Rejected || len(got[i].Groups) != len(want[i].Groups) || !maps.EqualFunc(a, b, isClose) {
			d.Fatalf("after %d operations, %d steps of %+v:\n got %v\nwant %v", len(d.log), steps, p, a, b)
		}
	}
}

func (d *dashboard) bySeries(samples []sample) (all []rawdata.Series) {
	times, values := map[string][]int64{}, map[string][]float64{}
	for _, s := range samples {
		key := s.series.Key()
		times[key] = append(times[key], s.at)
		values[key] = append(values[key], s.value)
	}
	for key := range times {
		columns := []rawdata.Column{rawdata.ColumnOf(times[key], values[key])}
		all = append(all, rawdata.Series{Series: seriesOf(d, key), Columns: columns})
	}
	return all
}

type groupStep struct {
	tags string
	step int
}

// cellsOf returns the values of a table. It then overwrites the table, which its receiver owns.
func cellsOf(t rangefunc.Table, a rangefunc.Aggregation) map[groupStep]float64 {
	cells := map[groupStep]float64{}
	for _, g := range t.Groups {
		tags := fmt.Sprint(g.Tags)
		values, _ := g.Values(a)
		for i, v := range values {
			if !metric.IsStale(v) {
				cells[groupStep{tags, g.First + i}] = v
			}
		}
		clear(g.Tags)
		clear(g.Counts)
	}
	return cells
}

// testRepeated makes one change after another to the past of queries that were repeated. They next run before the
// change is flushed, or only after it was flushed and compacted.
func testRepeated(t env) {
	changes := []struct {
		name  string
		apply func(*dashboard)
	}{
		{"late sample", func(d *dashboard) { d.overwrite("b", 50*hour+999) }},
		{"late series", func(d *dashboard) { d.step(operation{samples: d.scrapes("d", 45*hour, 47*hour)}) }},
		{"overwrite", func(d *dashboard) { d.overwrite("a", 55*hour) }},
		{"deletion", func(d *dashboard) { d.deleteOf(metric.Matchers{}, 62*hour, 65*hour) }},
		{"deletion by label", func(d *dashboard) { d.deleteOf(d.host("a"), 70*hour, 75*hour) }},
		{"ended series", (*dashboard).evictIdle},
		{"returning series", func(d *dashboard) { d.overwrite("c", 61*hour) }},
		{"series that ends again", (*dashboard).evictIdle},
		{"ended series that loses its end", func(d *dashboard) { d.deleteOf(d.host("c"), 59*hour, d.now) }},
		{"deleted ended series", func(d *dashboard) { d.deleteOf(d.host("d"), 0, d.now) }},
		{"expiry", func(d *dashboard) { d.step(cutoffsAt(1, 42*hour+1, 0)) }},
		{"longer retention", func(d *dashboard) { d.step(cutoffsAt(2, 0, 0)) }},
		{"archived days", func(d *dashboard) {
			end := metric.Timestamp(48 * hour)
			d.step(operation{bound: &archive.Boundary{Closed: end, Dropped: end}})
		}},
		{"event", func(d *dashboard) { d.overwrite("e", 80*hour) }},
		{"ended events", func(d *dashboard) {
			d.overwrite("f", 90*hour)
			d.evictIdle()
		}},
	}
	for name, isSeenInMemory := range map[string]bool{"in memory": true, "compacted": false} {
		t.Run(name, func(sub *testing.T) {
			d := newDashboard(env{T: sub, factory: t.factory}, 1)
			d.refresh()
			for _, change := range changes {
				sub.Log(change.name)
				d.advance(scrapeInterval)
				d.refresh()
				change.apply(d)
				if isSeenInMemory {
					d.refresh()
					d.flushAll()
				} else {
					d.flushAll()
					d.merge(0, true)
				}
				d.refresh()
			}
		})
	}
}

// testRepeatedSnapshot replaces a shard by one with the same history of flushes, but other values and ended series.
func testRepeatedSnapshot(t env) {
	from, to := newDashboard(t, 1), newDashboard(t, 2)
	for host, d := range map[string]*dashboard{"x": from, "y": to} {
		d.step(operation{samples: d.scrapes(host, 45*hour, 47*hour)})
		d.evictIdle()
	}
	to.crash() // Its shard has then just been opened, as it has after the snapshot.
	to.begin(1)
	to.refresh()
	to.refresh()
	from.flushAll()
	to.install(0, from.transfer(0, from.index, to.subject), from.index)
	to.log = from.log
	to.refresh()
}

// testRepeatedHistory refreshes a dashboard between random changes.
func testRepeatedHistory(t env) {
	seed := testseed.Get(t)
	d := newDashboard(t, seed)
	rounds := 100
	if testing.Short() {
		rounds = 15
	}
	for range rounds {
		for range d.random.IntN(4) {
			d.changeAny()
		}
		if d.random.IntN(2) == 0 {
			d.flushAll()
		}
		d.refresh()
	}
}

func (d *dashboard) changeAny() {
	host := string(rune('a' + d.random.IntN(4)))
	past := d.now - d.random.Int64N(160)*scrapeInterval
	switch d.random.IntN(12) {
	case 0, 1:
		d.overwrite(host, past+[]int64{-second, -1, 1000}[d.random.IntN(3)])
	case 2:
		d.deleteOf(d.host(host), past, past+d.random.Int64N(10*hour))
	case 3:
		d.step(cutoffsAt(uint64(len(d.log)), d.now-60*hour-d.random.Int64N(20*hour), 0))
	case 4:
		d.step(operation{remove: true})
	case 5:
		d.evictIdle()
	case 6:
		d.cutAll()
	case 7:
		d.merge(0, d.random.IntN(2) == 0)
	default:
		d.advance((1 + d.random.Int64N(4)) * scrapeInterval)
	}
}
