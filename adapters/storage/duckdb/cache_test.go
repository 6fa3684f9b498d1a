package duckdb_test

import (
	"fmt"
	"math"
	"math/rand/v2"
	"path/filepath"
	"reflect"
	"testing"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb"
	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	rules "github.com/raftmetrics/raftmetrics/domain/write"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/tests/support/testseed"
	"github.com/raftmetrics/raftmetrics/tests/support/tier"
)

// TestCachedResultsMatchUncached applies the same random operations to stores with and without a cache and compares
// every result. New, late and duplicate samples, flushes, deletions and compactions must all be reflected in cached
// data.
func TestCachedResultsMatchUncached(t *testing.T) {
	first := testseed.Get(t)
	for i, kibibytes := range []int64{1024, 96, 1024, 1024, 96, 1024} {
		dense := i > 2
		t.Run(fmt.Sprintf("history %d, %d KiB, dense %t", i, kibibytes, dense), func(t *testing.T) {
			if i != 1 {
				tier.Long(t)
			}
			p := newTwins(t, first+uint64(i), kibibytes<<10)
			p.dense = dense
			forgetsRecent := i%3 == 2 // so that cached chunks serve the queries
			lacksSummaries := func() bool { return !forgetsRecent && p.stores[0].SummaryReads() == 0 }
			hasUsedCache := func() bool {
				hits, _, _ := p.stores[0].CacheUse()
				return hits > 0 && !lacksSummaries()
			}
			const stepsMin, stepsMax = 400, 4000 // Some histories take longer to repeat a query of stored chunks.
			for step := 0; step < stepsMin || (step < stepsMax && !hasUsedCache()); step++ {
				p.step(t)
				if forgetsRecent {
					p.stores[0].ForgetRecent()
				}
			}
			hits, misses, bytes := p.stores[0].CacheUse()
			t.Logf("%d hits, %d misses, %d bytes", hits, misses, bytes)
			if lacksSummaries() {
				t.Error("no summaries of chunks were read")
			}
			if hits == 0 || bytes > kibibytes<<10 {
				t.Errorf("%d hits, %d bytes, want hits, and no more bytes than allowed", hits, bytes)
			}
		})
	}
}

// TestRefill checks that the newest samples are cached after a restart, so that queries for them do not read the file.
func TestRefill(t *testing.T) {
	const last = 40 * hour
	t.Run("past", func(t *testing.T) { refills(t, last+365*24*hour) })
	t.Run("future", func(t *testing.T) { refills(t, last, last+72*hour) })
	t.Run("clock behind", func(t *testing.T) { refills(t, -365*24*hour) })
}

// refills warms the cache at time now, from 40 hours of samples plus one sample at each time in others.
func refills(t *testing.T, now int64, others ...int64) {
	t.Helper()
	n := newNode(t, duckdb.Options{CacheBytesMax: 16 << 10}) // for some hours
	s := start(t, n)
	open(t, s, 0)
	last := int64(40 * 3_600_000_000)
	c := outbound.Columns{Keys: []string{`a{host="1"}`, `a{host="2"}`, `b{host="1"}`}}
	for at := int64(0); at <= last; at += 600_000_000 {
		for series := range uint32(3) {
			c.Series, c.Timestamps, c.Values = append(c.Series, series), append(c.Timestamps, at),
				append(c.Values, float64(series))
		}
	}
	for _, at := range others {
		c.Series, c.Timestamps, c.Values = append(c.Series, 0), append(c.Timestamps, at), append(c.Values, 1)
	}
	if err := s.Append(t.Context(), 0, c); err != nil {
		t.Fatal(err)
	}
	s.Cut(0, outbound.AppliedState{Index: 1})
	if _, err := s.Flush(t.Context(), 0); err != nil {
		t.Fatal(err)
	}
	s.Forget()
	if err := s.RefillAt(t.Context(), 0, now); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		hours int64
		want  int
		known bool
	}{{1, 7, true}, {2, 13, true}, {30, 181, false}} {
		from := metric.Timestamp(last - c.hours*3_600_000_000)
		span, err := calendar.NewTimeRange(&from, nil)
		if err != nil {
			t.Fatal(err)
		}
		name, err := metric.New("b")
		if err != nil {
			t.Fatal(err)
		}
		q, err := rawdata.NewQuery(rawdata.Selector{Metric: name, Range: span})
		if err != nil {
			t.Fatal(err)
		}
		_, before, _ := s.CacheUse()
		result, err := s.ReadSamples(t.Context(), []shard.ID{0}, q)
		if err != nil {
			t.Fatal(err)
		}
		if _, misses, _ := s.CacheUse(); result.Len() != c.want || (misses == before) != c.known {
			t.Errorf("%d h: %d samples, want %d; %d misses", c.hours, result.Len(), c.want, misses-before)
		}
	}
}

// twins are two stores with the same content. The first has a cache, the second has none.
type twins struct {
	random *rand.Rand
	stores [2]*duckdb.Store
	nodes  [2]*node
	index  uint64
	specs  []aggregate.QuerySpec
	dense  bool // samples are dense enough for minute rollups
}

func newTwins(t *testing.T, seed uint64, bytes int64) *twins {
	t.Helper()
	p := &twins{random: rand.New(rand.NewPCG(seed, 7))}
	for i, bytes := range []int64{bytes, -1} {
		p.nodes[i] = newNode(t, duckdb.Options{CacheBytesMax: bytes})
		p.stores[i] = start(t, p.nodes[i])
		open(t, p.stores[i], 0)
	}
	for m := range 2 {
		name, err := metric.New(fmt.Sprint("m", m))
		if err != nil {
			t.Fatal(err)
		}
		over, err := aggregate.NewWhere(aggregate.Greater, 40)
		if err != nil {
			t.Fatal(err)
		}
		one, err := metric.NewMatchers([]metric.Tag{{Key: "host", Value: "1"}})
		if err != nil {
			t.Fatal(err)
		}
		from, to := metric.Timestamp(3_000_000_000), metric.Timestamp(100_000_000_000)
		middle, err := calendar.NewTimeRange(&from, &to)
		if err != nil {
			t.Fatal(err)
		}
		for _, spec := range []aggregate.QuerySpec{
			{},
			{Window: window(t, "1h")},
			{Window: window(t, "7m")},
			{Window: window(t, "1m"), GroupBy: []string{"host"}},
			{Window: window(t, "1m"), Matchers: one, Range: middle},
			{GroupBy: []string{"host"}},
			{Matchers: one},
			{Where: over},
			{Range: middle},
			{Range: middle, Window: window(t, "1d"), GroupBy: []string{"host"}},
			{Matchers: one, Range: middle, Where: over},
			{Detail: aggregate.DetailEnds | aggregate.DetailSteps | aggregate.DetailSpread, Window: window(t, "1h")},
			{Detail: aggregate.DetailSteps, Range: middle, GroupBy: []string{"host"}},
		} {
			spec.Metric = name
			p.specs = append(p.specs, spec)
		}
	}
	return p
}

func window(t *testing.T, text string) calendar.Window {
	t.Helper()
	w, err := calendar.ParseWindow(text)
	if err != nil {
		t.Fatal(err)
	}
	return w
}

func (p *twins) step(t *testing.T) {
	t.Helper()
	p.index++
	switch p.random.IntN(40) {
	case 0, 1:
		c := p.columns()
		p.each(t, func(s *duckdb.Store) error { return s.Append(t.Context(), 0, c) })
	case 2:
		p.flush(t)
	case 3:
		if p.random.IntN(4) == 0 {
			p.remove(t)
		}
	case 4:
		if p.random.IntN(4) == 0 {
			p.each(t, func(s *duckdb.Store) (err error) {
				for more := true; more && err == nil; {
					more, err = s.Compact(t.Context(), 0, true)
				}
				return err
			})
		}
	case 5:
		if p.random.IntN(4) == 0 {
			p.stores[0].Forget()
		}
		if err := p.stores[0].RefillAt(t.Context(), 0, math.MaxInt64); err != nil {
			t.Fatal(err)
		}
	case 6, 7, 8, 9, 10, 11:
		p.compareSamples(t)
	default:
		p.compare(t, p.specs[p.random.IntN(len(p.specs))])
	}
}

// TestSpilledResultsMatchUncached is TestCachedResultsMatchUncached with recent chunks that are mostly in files, which
// are kept across restarts, and damaged.
func TestSpilledResultsMatchUncached(t *testing.T) {
	t.Parallel()
	p := newTwins(t, testseed.Get(t), 128<<10)
	withFiles := 0
	for round := range testseed.Cases(t, 25) {
		p.dense = round%5 == 4
		for range 1 + p.random.IntN(3) {
			c := p.columns()
			c.Rule = outbound.Columns{}.Rule // A replaced sample would discard the recent chunks.
			p.each(t, func(s *duckdb.Store) error { return s.Append(t.Context(), 0, c) })
		}
		p.flush(t)
		if p.random.IntN(4) == 0 {
			for i, n := range p.nodes {
				stop(t, n)
				p.stores[i] = start(t, n)
				open(t, p.stores[i], 0)
			}
		}
		files, err := filepath.Glob(filepath.Join(spillFolder(p.nodes[0].options.Directory), "0-*"))
		must(t, err)
		if len(files) > 0 {
			withFiles++
			if p.random.IntN(8) == 0 {
				flipMiddleOf(t, files[p.random.IntN(len(files))])
			}
		}
		for range 10 {
			p.step(t)
		}
	}
	if withFiles == 0 {
		t.Error("no chunks were in files")
	}
}

func (p *twins) flush(t *testing.T) {
	t.Helper()
	p.index++
	for _, s := range p.stores {
		cutAndFlush(t, s, p.index)
	}
}

// compareSamples reads the samples of several queries' selections at once.
func (p *twins) compareSamples(t *testing.T) {
	t.Helper()
	selectors := make([]rawdata.Selector, 1+p.random.IntN(4))
	for i := range selectors {
		spec := p.specs[p.random.IntN(len(p.specs))]
		selectors[i] = rawdata.Selector{Metric: spec.Metric, Matchers: spec.Matchers, Range: spec.Range}
	}
	p.compareNewest(t, selectors[0])
	q, err := rawdata.NewQuery(selectors...)
	if err != nil {
		t.Fatal(err)
	}
	var found [2][]map[string][]point
	for i, s := range p.stores {
		result, err := s.ReadSamples(t.Context(), []shard.ID{0}, q)
		if err != nil {
			t.Fatal(err)
		}
		for _, of := range result {
			found[i] = append(found[i], samplesByKey(of))
		}
	}
	if !reflect.DeepEqual(found[0], found[1]) {
		t.Fatalf("%+v: %v, want %v", selectors, found[0], found[1])
	}
}

// compareNewest checks that a selector of newest samples gets those that are the newest among all.
func (p *twins) compareNewest(t *testing.T, all rawdata.Selector) {
	t.Helper()
	newest := all
	newest.Newest = true
	q, err := rawdata.NewQuery(all, newest)
	if err != nil {
		t.Fatal(err)
	}
	result, err := p.stores[p.random.IntN(2)].ReadSamples(t.Context(), []shard.ID{0}, q)
	if err != nil {
		t.Fatal(err)
	}
	want, got := samplesByKey(result[0]), samplesByKey(result[1])
	for key, samples := range want {
		if n := len(got[key]); n == 0 || got[key][n-1] != samples[len(samples)-1] {
			t.Fatalf("%+v: newest sample of %s: %v, want %v", all, key, got[key], samples[len(samples)-1])
		}
	}
	if len(got) != len(want) {
		t.Fatalf("%+v: %d series, want %d", all, len(got), len(want))
	}
}

type point struct {
	at    int64
	value float64
}

func samplesByKey(found []rawdata.Series) map[string][]point {
	all := map[string][]point{}
	for _, one := range found {
		key := one.Series.Key()
		for _, c := range one.Columns {
			for i, v := range c.Values() {
				all[key] = append(all[key], point{at: c.At(i), value: v})
			}
		}
	}
	return all
}

func (p *twins) each(t *testing.T, do func(*duckdb.Store) error) {
	t.Helper()
	for _, s := range p.stores {
		if err := do(s); err != nil {
			t.Fatal(err)
		}
	}
}

// columns returns samples of a few series in three days, with few timestamps, so that some are equal.
func (p *twins) columns() outbound.Columns {
	var c outbound.Columns
	if p.random.IntN(2) == 0 {
		c.Rule = rules.Overwrite
	}
	for i := range 8 {
		c.Keys = append(c.Keys, fmt.Sprintf(`m%d{host="%d"}`, i%2, i/2))
	}
	samples, at := 1+p.random.IntN(300), func() int64 { return p.random.Int64N(3*24*12) * 300_000_000 }
	if p.dense {
		samples, at = 1000, func() int64 { return 2_950_000_000 + p.random.Int64N(120)*1_000_000 }
	}
	for range samples {
		c.Series = append(c.Series, p.random.Uint32N(8))
		c.Timestamps = append(c.Timestamps, at())
		c.Values = append(c.Values, float64(p.random.IntN(100)))
	}
	return c
}

func (p *twins) remove(t *testing.T) {
	t.Helper()
	from := metric.Timestamp(p.random.Int64N(3*24) * 3_600_000_000)
	to := from + metric.Timestamp(p.random.Int64N(10_000_000_000))
	span, err := calendar.NewTimeRange(&from, &to)
	if err != nil {
		t.Fatal(err)
	}
	d := outbound.Deletion{Metric: p.specs[p.random.IntN(len(p.specs))].Metric, Range: span}
	p.each(t, func(s *duckdb.Store) error {
		_, err := s.Delete(t.Context(), 0, d)
		return err
	})
}

func (p *twins) compare(t *testing.T, spec aggregate.QuerySpec) {
	t.Helper()
	q, err := aggregate.NewQuery(spec)
	if err != nil {
		t.Fatal(err)
	}
	var tables [2]aggregate.Table
	for i, s := range p.stores {
		if tables[i], err = s.Partials(t.Context(), []shard.ID{0}, q); err != nil {
			t.Fatal(err)
		}
	}
	sameResults(t, spec, tables[0], tables[1])
}

// sameResults fails the test unless both tables have the same groups and cells.
func sameResults(t *testing.T, spec aggregate.QuerySpec, a, b aggregate.Table) {
	t.Helper()
	if len(a.Groups) != len(b.Groups) || a.SeriesKnown != b.SeriesKnown {
		t.Fatalf("%+v: %d groups, want %d", spec, len(a.Groups), len(b.Groups))
	}
	for i := range a.Groups {
		if len(a.Groups[i].Cells) != len(b.Groups[i].Cells) {
			t.Fatalf("%+v: %d cells, want %d", spec, len(a.Groups[i].Cells), len(b.Groups[i].Cells))
		}
		for j, c := range a.Groups[i].Cells {
			if want := b.Groups[i].Cells[j]; c.Start != want.Start || !equalPartials(c.Partial, want.Partial) {
				t.Fatalf("%+v: %+v, want %+v", spec, c, want)
			}
		}
	}
}

// equalPartials compares partials. Their sums are exact, since all values are integers.
func equalPartials(a, b aggregate.Partial) bool {
	x, y := a.Parts(), b.Parts()
	if x != y {
		return false
	}
	d, e := a.Details(), b.Details()
	if (d.Ends == nil) != (e.Ends == nil) || d.Ends != nil && *d.Ends != *e.Ends ||
		(d.Steps == nil) != (e.Steps == nil) {
		return false
	}
	if d.Steps == nil {
		return true
	}
	near := func(a, b float64) bool { return math.Abs(a-b) <= 1e-9*(1+math.Abs(a)) }
	return near(d.Steps.Increase.High, e.Steps.Increase.High) && near(d.Steps.Delta.High, e.Steps.Delta.High) &&
		near(d.Steps.Slope.High, e.Steps.Slope.High)
}
