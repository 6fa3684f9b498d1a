package parquet

import (
	"context"
	"fmt"
	"maps"
	"math"
	"math/big"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/tests/support/testseed"
)

// derive gives the view monthly files.
func (f *fixture) derive(tb testing.TB, attempt string) {
	tb.Helper()
	f.view.Months = nil
	for _, days := range archive.ByMonth(f.view.Versions) {
		m := must(f.WriteMonth(tb.Context(), "", days, attempt))
		check(tb, f.VerifyMonth(tb.Context(), "", m))
		f.view.Months = append(f.view.Months, m.Version)
	}
}

// chill empties the caches and the record of reads.
func (f *fixture) chill(tb testing.TB) {
	tb.Helper()
	check(tb, os.RemoveAll(f.options.Directory))
	f.Reclaim()
	f.store.opened = nil
}

// lose deletes the objects whose names have a prefix and contain text, also from the caches.
func (f *fixture) lose(tb testing.TB, prefix, text string) {
	tb.Helper()
	maps.DeleteFunc(f.store.objects, func(name string, _ []byte) bool {
		return strings.HasPrefix(name, prefix) && strings.Contains(name, text)
	})
	f.chill(tb)
}

func matching(key string, op metric.MatcherOp, value string) metric.Matchers {
	return must(metric.NewSelection([]metric.Matcher{{Key: key, Op: op, Values: []string{value}}}))
}

func (f *fixture) list(ctx context.Context, spec metric.ListingSpec) []string {
	return must(f.ArchiveSeries(ctx, f.view, must(metric.NewListing(spec))))
}

func (f *fixture) groups(ctx context.Context, spec aggregate.QuerySpec) []aggregate.Group {
	return must(f.ArchivePartials(ctx, f.view, must(aggregate.NewQuery(spec)))).Groups
}

func TestMonthlyFilesSpareTheDays(t *testing.T) {
	t.Parallel()
	f, ctx, m := newFixture(t, Options{}), t.Context(), named("m")
	for i := range archive.Day(10) { // five in each of two months
		day := someDay - 8 + i
		f.write(t, day, sourceOf(regular(fmt.Sprintf(`m{pod="p%d"}`, i/4), day, 4)))
	}
	f.derive(t, "first")
	reads := func(want string, monthly, daily int, query func() any) {
		t.Helper()
		f.chill(t)
		for range 2 { // The second result comes from memory.
			got := fmt.Sprint(query())
			if got != want || f.store.reads("month=") != monthly || f.store.reads("day=") != daily {
				t.Errorf("got %s from %q, want %s from %d and %d objects", got, f.store.opened, want, monthly, daily)
			}
			check(t, os.RemoveAll(f.options.Directory))
		}
	}
	list := func(spec metric.ListingSpec) func() any { return func() any { return f.list(ctx, spec) } }
	pod := func(pattern string) metric.Matchers { return matching("pod", metric.MatchPattern, pattern) }
	leads := func(pattern string) func() any {
		detail := aggregate.DetailEnds | aggregate.DetailNewest
		return func() any {
			return len(f.groups(ctx, aggregate.QuerySpec{Metric: m, Matchers: pod(pattern), Detail: detail}))
		}
	}
	reads("[m]", 2, 0, list(metric.ListingSpec{Kind: metric.ListMetrics}))
	reads("[m]", 1, 0, list(metric.ListingSpec{Kind: metric.ListMetrics, Metric: m}))
	reads("[]", 2, 0, list(metric.ListingSpec{Kind: metric.ListMetrics, Metric: named("unknown")}))
	reads("[pod]", 2, 0, list(metric.ListingSpec{Kind: metric.ListTagKeys, Metric: m}))
	reads("[p0 p1 p2]", 4, 0, list(metric.ListingSpec{Kind: metric.ListTagValues, Key: "pod"}))
	reads(`[m{pod="p1"}]`, 4, 0, list(metric.ListingSpec{Kind: metric.ListSeries, Matchers: pod(".1")}))
	reads("0", 4, 0, leads("new"))
	reads("1", 4, 2, leads("p0"))
	reads(
		"60",
		4,
		0,
		func() any { return must(f.groups(ctx, aggregate.QuerySpec{Metric: m})[0].Cells[0].Partial.Sum()) },
	)
}

func TestUnreadableMonthlyFilesLeaveTheDays(t *testing.T) {
	t.Parallel()
	f, ctx := newFixture(t, Options{}), t.Context()
	for day := someDay; day < someDay+3; day++ {
		f.write(t, day, sourceOf(regular(`m{pod="p"}`, day, 4)))
	}
	f.derive(t, "first")
	query := func(wantDamage bool) {
		t.Helper()
		f.chill(t)
		count := f.groups(ctx, aggregate.QuerySpec{Metric: named("m")})[0].Cells[0].Partial.Count()
		pods := f.list(ctx, metric.ListingSpec{Kind: metric.ListTagValues, Key: "pod"})
		if damage := f.TakeMonthDamage(f.view.Months[0]); count != 12 || len(pods) != 1 || damage != wantDamage {
			t.Errorf("%d samples of %q, damage %v; want 12 of p, %v", count, pods, damage, wantDamage)
		}
	}
	for _, suffix := range []string{".parquet", ".json"} {
		affected := func(name string) bool {
			return strings.HasPrefix(name, archive.MonthsPrefix) && strings.HasSuffix(name, suffix)
		}
		f.store.opening = func(_ context.Context, name string) error {
			if affected(name) {
				return os.ErrPermission
			}
			return nil
		}
		query(false)
		f.store.opening = nil
		for name, content := range f.store.objects {
			if affected(name) {
				content[0]++
			}
		}
		query(true)
	}
}

// DuckDB would take these keys for paths, and misses S with this pattern.
func TestOddTagsAreSelected(t *testing.T) {
	t.Parallel()
	f := newFixture(t, Options{})
	keys := []string{"$x", "*", "/a", "0", "a.b", "~1", `q"`, "-"}
	var all []rawdata.Series
	for _, key := range keys {
		series := regular("m", someDay, 1)
		series.Series = must(metric.NewSeries(named("m"), must(metric.NewTags([]metric.Tag{{Key: key, Value: "S"}}))))
		all = append(all, series)
	}
	sortByKey(all)
	f.write(t, someDay, sourceOf(all...))
	for _, key := range keys {
		matchers := matching(key, metric.MatchPattern, "s|[sS]")
		got := f.list(t.Context(), metric.ListingSpec{Kind: metric.ListTagValues, Key: key, Matchers: matchers})
		if !slices.Equal(got, []string{"S"}) {
			t.Errorf("%s has the values %q, want S", key, got)
		}
	}
}

func TestAnyTagsDecode(t *testing.T) {
	t.Parallel()
	w := &world{Rand: rand.New(rand.NewPCG(testseed.Get(t), 0))}
	text := func() string {
		return pick(w, "a", "b", ":", ",", "{", "é", `"`) + pick(w, "", "}", "<", " ", `\`, "\u2028")
	}
	for range 2000 {
		want := []metric.Tag{{Key: text(), Value: text()}, {Key: text() + "2", Value: text()}}[:w.IntN(3)]
		encoded := encodeTags(must(metric.NewTags(want)))
		got := must(appendTags(nil, encoded))
		if len(got) != len(want) ||
			slices.ContainsFunc(want, func(tag metric.Tag) bool { return !slices.Contains(got, tag) }) {
			t.Fatalf("got %q, want %q", got, want)
		}
		if needle := needleOf(must(metric.NewMatchers(want))); !strings.Contains(encoded, needle) {
			t.Fatalf("%s lacks %s", encoded, needle)
		}
	}
}

// TestSumsOfDuckDBAreExact compares with arbitrary precision, bit for bit.
func TestSumsOfDuckDBAreExact(t *testing.T) {
	t.Parallel()
	w := &world{fixture: newFixture(t, Options{}), Rand: rand.New(rand.NewPCG(testseed.Get(t), 0))}
	kinds := map[string]func() float64{
		"decimals":  func() float64 { return float64(w.IntN(2000)-1000) / 10 },
		"small":     func() float64 { return w.NormFloat64() * 1e-9 },
		"integers":  func() float64 { return float64(w.Int64N(1<<54) - 1<<53) },
		"huge":      func() float64 { return w.NormFloat64() * 1e19 },
		"zeros":     func() float64 { return math.Copysign(0, w.NormFloat64()) },
		"negatives": func() float64 { return pick(w, math.Copysign(0, -1), -0.1) },
	}
	values := map[string][]float64{}
	for day := someDay; day < someDay+3; day++ {
		var all []rawdata.Series
		for _, name := range slices.Sorted(maps.Keys(kinds)) {
			for i := range 200 {
				series := regular(fmt.Sprintf(`%s{i="%03d"}`, name, i), day, 2)
				pair := series.Columns[0].Values()
				pair[0], pair[1] = kinds[name](), kinds[name]()
				all, values[name] = append(all, series), append(values[name], pair...)
			}
		}
		w.write(t, day, sourceOf(all...))
	}
	w.derive(t, "first")
	for name, all := range values {
		exact := new(big.Float).SetPrec(2048)
		for _, v := range all {
			exact.Add(exact, big.NewFloat(v))
		}
		sum, _ := exact.Float64()
		w.chill(t)
		p := w.groups(t.Context(), aggregate.QuerySpec{Metric: named(name)})[0].Cells[0].Partial
		got := fmt.Sprint(p.Count(), must(p.Sum()), p.Min(), p.Max(), w.store.reads("day=") > 0)
		if want := fmt.Sprint(len(all), sum, slices.Min(all), slices.Max(all), name == "huge"); got != want {
			t.Errorf("%s: got %s, want %s", name, got, want)
		}
	}
}

func TestTooManyCellsAreLeftToAWalk(t *testing.T) {
	t.Parallel()
	const pods = cellsMax/24 + 10
	f := newFixture(t, Options{})
	var all []rawdata.Series
	for i := range pods {
		all = append(all, regular(fmt.Sprintf(`m{pod="%05d"}`, i), someDay, 1))
	}
	f.write(t, someDay, sourceOf(all...))
	spec := aggregate.QuerySpec{Metric: named("m"), GroupBy: []string{"pod"}, Window: must(calendar.ParseWindow("1h"))}
	if got := len(f.groups(t.Context(), spec)); got != pods {
		t.Errorf("got %d groups, want %d", got, pods)
	}
}

// BenchmarkMonths reports the CPU time of queries over a year of 2,000 pods that live two weeks, after a restart and
// repeated. "walk" has a tombstone that matches nothing, and so leaves all days to Go.
func BenchmarkMonths(b *testing.B) {
	f, ctx, m := newFixture(b, Options{}), b.Context(), named("m")
	for day := someDay; day < someDay+365; day++ {
		var all []rawdata.Series
		for i := range 2000 {
			key := fmt.Sprintf(`m{namespace="team-%d",node="node-%d",pod="api-%d-%d"}`, i%50, i%200, i, (int(day)+i)/14)
			all = append(all, regular(key, day, 2))
		}
		sortByKey(all)
		f.write(b, day, sourceOf(all...))
	}
	days, walk := f.view, f.view
	unknown, some := matching("pod", metric.MatchAnyOf, "new"), matching("node", metric.MatchPattern, ".*7")
	walk.Hidden.Tombstones = []archive.Tombstone{{Metric: m, Matchers: unknown}}
	b.Log("deriving took", cpuOf(b, func() { f.derive(b, "first") }))
	views := map[string]archive.View{"walk": walk, "days": days, "monthly": f.view}
	values := func(matchers metric.Matchers) int {
		return len(f.list(ctx, metric.ListingSpec{Kind: metric.ListTagValues, Key: "namespace", Matchers: matchers}))
	}
	by := func(window string) int {
		w := must(calendar.ParseWindow(window))
		return len(f.groups(ctx, aggregate.QuerySpec{Metric: m, GroupBy: []string{"namespace"}, Window: w}))
	}
	lead := aggregate.QuerySpec{Metric: m, Matchers: unknown, Detail: aggregate.DetailEnds | aggregate.DetailNewest}
	run := func(name string, want int, query func() int) {
		for _, view := range []string{"walk", "days", "monthly"} {
			b.Run(name+"/"+view, func(b *testing.B) {
				f.view = views[view]
				if got := query(); got != want {
					b.Fatalf("got %d results, want %d", got, want)
				}
				for b.Loop() {
					f.restart()
					b.ReportMetric(cpuOf(b, func() { query() }).Seconds()*1e3, "restarted-CPU-ms")
					b.ReportMetric(cpuOf(b, func() { query() }).Seconds()*1e3, "repeated-CPU-ms")
				}
			})
		}
	}
	run("values", 50, func() int { return values(metric.Matchers{}) })
	run("matching", 5, func() int { return values(some) })
	run("1d", 50, func() int { return by("1d") })
	run("12h", 50, func() int { return by("12h") })
	run("lead", 0, func() int { return len(f.groups(ctx, lead)) })
}
