package parquet

import (
	"context"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/promql"
	"github.com/prometheus/prometheus/storage"

	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/domain/rangefunc"
	"github.com/raftmetrics/raftmetrics/tests/support/testseed"
	"github.com/raftmetrics/raftmetrics/tests/support/tier"
)

// TestCountersEqualPrometheus compares stats and charts by days with Prometheus' engine over the visible samples.
func TestCountersEqualPrometheus(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	for _, seed := range testseed.Range(t, 4) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			t.Parallel()
			c := newCounters(t, seed)
			c.throughEachState(t, c.compare)
		})
	}
}

// throughEachState calls compare with outlines in days and in monthly files, with some files that lack them, and before
// and after days are rewritten.
func (c *counters) throughEachState(t *testing.T, compare func(*testing.T)) {
	t.Helper()
	compare(t)
	c.derive(t, "first")
	compare(t)
	c.hide()
	compare(t)
	var versions []archive.Version
	for _, old := range c.view.Versions {
		v, some, err := c.Rewrite(t.Context(), "", old, "second", c.view.Hidden)
		check(t, err)
		if some {
			versions = append(versions, v)
		}
	}
	c.view = archive.View{Versions: versions, Months: c.view.Months}
	compare(t)
	c.ageDay(&c.view.Versions[c.IntN(len(versions))])
	c.derive(t, "second")
	c.ageMonth(&c.view.Months[c.IntN(len(c.view.Months))])
	compare(t)
}

const counterDays = 20

// counters is an archive of series of m, whose tag n counts from 0.
type counters struct {
	*world
	visible [][]point // by n
}

func newCounters(t *testing.T, seed uint64) *counters {
	t.Helper()
	w := &world{Rand: rand.New(rand.NewPCG(seed, 1)), fixture: newFixture(t, Options{})}
	w.first = pick(w, someDay-10, someDay-20, -9) // each across the end of a month
	w.limits.samples, w.limits.series = pick[int64](w, 60, 1e6, 1e6), pick(w, 2, 1000)
	c := &counters{world: w}
	for range 5 {
		c.visible = append(c.visible, c.counter())
	}
	for d := w.first; d < w.first+counterDays; d++ {
		var all []rawdata.Series
		for n, samples := range c.visible {
			var times []int64
			var values []float64
			for _, p := range samples {
				if spanOf(d).Contains(p.at) {
					times, values = append(times, p.at), append(values, p.value)
				}
			}
			all = append(all, rawdata.Series{
				Series:  counterSeries(n),
				Columns: []rawdata.Column{rawdata.NewColumn(times, values)},
			})
		}
		w.write(t, d, sourceOf(all...))
	}
	return c
}

func counterSeries(n int) metric.Series {
	return must(metric.ParseSeriesKey(fmt.Sprintf(`m{n="%d",odd=%q}`, n, []string{"a", `"é\`}[n%2])))
}

// counter returns samples with resets, gaps and stale markers, which may be at each midnight.
func (c *counters) counter() (all []point) {
	w := c.world
	interval := pick[int64](w, hourMicros/6, hourMicros/2, 2*hourMicros)
	jitter, unit := pick[int64](w, 1, 1, 999, 5e6), pick(w, 1, 0.1, 1e15)
	resets, gaps := pick(w, 0, 0.003, 0.01, 0.05), pick(w, 0, 0.005, 0.02)
	v := pick(w, 0, 1e3, -20) * unit
	at := spanOf(w.first+pick[archive.Day](w, 0, 0, 3)).From + pick(w, 0, 0, w.Int64N(interval/1e7)*1e7)
	for ; at < spanOf(w.first+counterDays).From; at += interval {
		sampled := at + w.Int64N(jitter)
		v += float64(w.IntN(4)) * unit
		switch chance := w.Float64(); {
		case chance < gaps:
			if w.IntN(3) > 0 {
				all = append(all, point{sampled, metric.StaleMarker})
			}
			at += interval * w.Int64N(1<<w.IntN(8))
			continue
		case chance < gaps+resets:
			v = pick(w, 0, 0, unit, v/3, v-unit)
		}
		all = append(all, point{sampled, v})
	}
	return all
}

// hide deletes and expires samples, often only the first or the last one of a day.
func (c *counters) hide() {
	w := c.world
	for range 4 {
		n := w.IntN(len(c.visible))
		midnight := spanOf(w.first + archive.Day(w.IntN(counterDays))).From
		from := midnight + pick(w, 0, -hourMicros, w.Int64N(24*hourMicros))
		deleted := between(from, from+pick(w, 999, hourMicros-1, 24*hourMicros-1, w.Int64N(50*hourMicros)))
		w.view.Hidden.Tombstones = append(w.view.Hidden.Tombstones, archive.Tombstone{
			Metric: named("m"), Matchers: withN(strconv.Itoa(n)), Range: deleted, WholeRecords: w.IntN(2) == 0,
		})
		c.visible[n] = slices.DeleteFunc(c.visible[n], func(p point) bool { return deleted.Interval().Contains(p.at) })
	}
	cutoff := spanOf(w.first).From + w.Int64N(50)*hourMicros
	w.view.Hidden.Cutoffs = []archive.Cutoffs{{Cutoffs: metric.Cutoffs{Default: metric.Timestamp(cutoff)}}}
	for n := range c.visible {
		c.visible[n] = slices.DeleteFunc(c.visible[n], func(p point) bool { return p.at < cutoff })
	}
}

func (c *counters) compare(t *testing.T) {
	t.Helper()
	w, compared := c.world, 0
	functions := map[string]rangefunc.Function{
		"rate": rangefunc.Rate, "increase": rangefunc.Increase, "delta": rangefunc.Delta, "resets": rangefunc.Resets,
	}
	for range 30 {
		name := pick(w, slices.Sorted(maps.Keys(functions))...)
		part := rangefunc.Part{
			Metric: named("m"), Function: functions[name], Aggregation: rangefunc.Max, Without: true,
			First: (w.first + archive.Day(w.IntN(counterDays))).Start().UnixMilli(),
			Range: pick(w, day, day, 3*day, 30*day) + pick(w, 0, 0, time.Millisecond, 10*time.Minute, 5*time.Hour),
		}
		step, steps := pick(w, day, day, 2*day, 7*day), pick(w, 1, 1, 3, counterDays)
		if steps == 1 {
			part.First += pick(w, 0, -1, 1, w.Int64N(day.Milliseconds()))
		}
		only := pick(w, -1, -1, w.IntN(len(c.visible)))
		if only >= 0 {
			part.Matchers = withN(strconv.Itoa(only))
		}
		q := must(rangefunc.NewQuery(step.Milliseconds(), steps, part))
		want := c.prometheus(t.Context(), fmt.Sprintf("%s(m[%dms])", name, part.Range.Milliseconds()), q, only)
		tables := []rangefunc.Table{must(c.ArchivePushdown(t.Context(), c.view, q))[0]}
		if steps == 1 {
			tables = append(tables, c.chainedByDays(t.Context(), q, 1+w.IntN(4)))
		}
		for _, table := range tables {
			near := func(a, b float64) bool { return math.Abs(a-b) <= 1e-14*math.Abs(b) }
			if got := valuesByStep(table); table.Rejected || !maps.EqualFunc(got, want, near) {
				t.Fatalf("%s, %d steps of %v, %+v\ngot  %v\nwant %v", name, steps, step, part, got, want)
			}
		}
		compared += len(want)
	}
	if compared < 30 {
		t.Errorf("only %d values were compared", compared)
	}
}

// chainedByDays computes a query of one part and step as a gateway does, from the middles of so many days at a time.
func (f *fixture) chainedByDays(ctx context.Context, q rangefunc.Query, days int) rangefunc.Table {
	chain, view := rangefunc.NewChain(q), f.view
	for view.Versions = range slices.Chunk(f.view.Versions, days) {
		span := spanOf(view.Versions[0].Day).Hull(spanOf(view.Versions[len(view.Versions)-1].Day))
		if span = span.Intersect(q.Samples().Selectors()[0].Range.Interval()); !span.IsEmpty() {
			must(0, chain.Append(must(f.ArchivePushdown(ctx, view, must(q.MiddlesIn(span))))[0]))
		}
	}
	return must(chain.Table(ctx.Err))
}

// seriesStep is the label n of a series, and the number of a step.
type seriesStep struct {
	n    string
	step int
}

func valuesByStep(table rangefunc.Table) map[seriesStep]float64 {
	all := map[seriesStep]float64{}
	for _, g := range table.Groups {
		n := g.Tags[slices.IndexFunc(g.Tags, func(tag metric.Tag) bool { return tag.Key == "n" })].Value
		for i, count := range g.Counts {
			if count > 0 {
				all[seriesStep{n, g.First + i}] = g.Extremes[i]
			}
		}
	}
	return all
}

// prometheus evaluates an expression at the steps of q, over one series or for -1 over all.
func (c *counters) prometheus(ctx context.Context, text string, q rangefunc.Query, only int) map[seriesStep]float64 {
	var all []storage.Series
	for n, samples := range c.visible {
		s := promql.Series{Metric: labels.FromStrings("__name__", "m", "n", strconv.Itoa(n))}
		for _, p := range samples {
			s.Floats = append(s.Floats, promql.FPoint{T: metric.Timestamp(p.at).UnixMilli(), F: p.value})
		}
		if only < 0 || only == n {
			all = append(all, promql.NewStorageSeries(s))
		}
	}
	source := &storage.MockQueryable{MockQuerier: &storage.MockQuerier{
		SelectMockFunction: func(bool, *storage.SelectHints, ...*labels.Matcher) storage.SeriesSet {
			return &seriesSet{SeriesSet: storage.EmptySeriesSet(), all: all}
		},
	}}
	engine := promql.NewEngine(promql.EngineOpts{MaxSamples: math.MaxInt32, Timeout: time.Minute})
	first, step := q.Parts()[0].First, q.Step()
	query := must(engine.NewRangeQuery(ctx, source, nil, text,
		time.UnixMilli(first), time.UnixMilli(first+int64(q.Steps()-1)*step), time.Duration(step)*time.Millisecond))
	defer query.Close()
	values := map[seriesStep]float64{}
	for _, s := range must(query.Exec(ctx).Matrix()) {
		for _, p := range s.Floats {
			values[seriesStep{s.Metric.Get("n"), int((p.T - first) / step)}] = p.F
		}
	}
	return values
}

type seriesSet struct {
	storage.SeriesSet
	all  []storage.Series
	read int
}

func (s *seriesSet) Next() bool {
	s.read++
	return s.read <= len(s.all)
}

func (s *seriesSet) At() storage.Series { return s.all[s.read-1] }
