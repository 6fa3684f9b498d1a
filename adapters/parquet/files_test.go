package parquet

import (
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
)

// Series cross row groups, batches and parts, and one row group has no finite value.
func TestLongSeriesKeepEveryBit(t *testing.T) {
	t.Parallel()
	f, random := newFixture(t, Options{}), rand.New(rand.NewPCG(1, 2))
	f.limits.samples = batchRows - 1000
	var want, source []rawdata.Series
	for i, n := range []int{groupRows, 7, 3*groupRows + 5, 1} {
		times, values := make([]int64, n), make([]float64, n)
		for j := range times {
			times[j] = int64(someDay.Start()) + int64(j/2)*400_000 + int64(j/2%7)
			values[j] = []float64{math.Float64frombits(random.Uint64()), 0, math.Copysign(0, -1), math.Inf(-1)}[j%4]
			if i == 0 {
				values[j] = math.Float64frombits(0xFFFC<<48 | random.Uint64()>>16)
			}
		}
		series, c := must(metric.ParseSeriesKey(fmt.Sprintf(`m{n="%d"}`, i))), rawdata.ColumnOf(times, values)
		want = append(want, rawdata.Series{Series: series, Columns: []rawdata.Column{c}})
		source = append(source, rawdata.Series{Series: series, Columns: []rawdata.Column{c.Slice(0, n/2)}},
			rawdata.Series{Series: series, Columns: []rawdata.Column{c.Slice(n/2, n)}})
	}
	f.write(t, someDay, sourceOf(source...))
	got := must(f.all(t.Context()))[0]
	if !slices.EqualFunc(got, want, func(a, b rawdata.Series) bool {
		return a.Series.Key() == b.Series.Key() && slices.Equal(flatten(a), flatten(b))
	}) {
		t.Error("the samples differ")
	}
	if n := len(f.store.created); n != 7 || !strings.HasSuffix(f.store.created[n-1], "/first/manifest.json") {
		t.Errorf("created %v, want two parts and then the manifest", f.store.created)
	}
}

func TestWriteDayStoresNothingOfWrongOrNoSamples(t *testing.T) {
	t.Parallel()
	f := newFixture(t, Options{})
	reject := func(want string, all ...rawdata.Series) {
		t.Helper()
		_, some, err := f.WriteDay(t.Context(), "", someDay, "a", sourceOf(all...))
		if some || !strings.Contains(fmt.Sprint(err), want) || len(f.store.created) > 0 {
			t.Errorf("got %v, %v and %v, want %s", some, err, f.store.created, want)
		}
	}
	a, b := regular("a", someDay, 2), regular("b", someDay, 2)
	reject("<nil>")
	reject("<nil>", rawdata.Series{Series: a.Series})
	reject("out of order", b, a)
	reject("out of order", a, a)
	reject("another day", regular("a", someDay+1, 2))
	reject("without its samples", rawdata.Series{Series: a.Series, Deferred: rawdata.Summary{Samples: 1}})
}

func TestFileThatDecodesDifferentlyIsRejected(t *testing.T) {
	t.Parallel()
	b := newPartBuilder()
	check(t, b.begin(position{"m", "m"}, metric.Tags{}, 1))
	check(t, b.add([]int64{1}, []float64{0}))
	b.values.values[0] = math.Copysign(0, -1)
	content := must(b.finish()).samples
	err := newFixture(t, Options{}).checkEncoding(t.Context(), objectOf("file", content), content, b)
	if !strings.Contains(fmt.Sprint(err), "file does not decode") {
		t.Errorf("got %v", err)
	}
}

// threeParts returns an archive with a day of the series m{n="0"} to m{n="2"}, each with 96 samples in its own part.
func threeParts(t *testing.T, o Options) *fixture {
	t.Helper()
	f := newFixture(t, o)
	f.limits.series = 1
	f.write(t, someDay, sourceOf(
		regular(`m{n="0"}`, someDay, 96), regular(`m{n="1"}`, someDay, 96), regular(`m{n="2"}`, someDay, 96)))
	return f
}

func withN(n string) metric.Matchers {
	return must(metric.NewMatchers([]metric.Tag{{Key: "n", Value: n}}))
}

func TestRewriteSharesUnchangedParts(t *testing.T) {
	t.Parallel()
	f, start := threeParts(t, Options{}), int64(someDay.Start())
	old := f.view.Versions[0]
	rewrite := func(matchers metric.Matchers, r calendar.TimeRange) (archive.Version, bool) {
		t.Helper()
		hidden := archive.Hidden{Tombstones: []archive.Tombstone{{Metric: named("m"), Matchers: matchers, Range: r}}}
		v, some, err := f.Rewrite(t.Context(), "", old, "second", hidden)
		check(t, err)
		return v, some
	}
	if v, some := rewrite(withN("1"), between(start+1, start+2)); v != old || !some {
		t.Errorf("with a tombstone between two samples: %v, %v, want the old version", v, some)
	}
	if _, some := rewrite(metric.Matchers{}, calendar.TimeRange{}); some || len(f.store.created) != 10 {
		t.Errorf("with all hidden: %v, and %v were created", some, f.store.created)
	}
	v, _ := rewrite(withN("1"), between(start, start))
	var attempts []string
	for o := range slices.Chunk(must(f.Manifest(t.Context(), "", v)).Objects, 3) {
		attempts = append(attempts, strings.Split(o[0].Name, "/")[1])
	}
	if want := []string{"first", "second", "first"}; !reflect.DeepEqual(attempts, want) {
		t.Errorf("the parts are of %v, want %v", attempts, want)
	}
}

func TestQueriesFetchOnlyWhatTheyNeed(t *testing.T) {
	t.Parallel()
	f, start := threeParts(t, Options{}), int64(someDay.Start())
	fetched := func(series, hours, samples int) {
		t.Helper()
		got := []int{f.store.reads("series-"), f.store.reads("hours-"), f.store.reads("samples-")}
		if want := []int{series, hours, samples}; !slices.Equal(got, want) {
			t.Errorf("fetched %v files of series, hours and samples, want %v", got, want)
		}
	}
	partials := func(window string, r calendar.TimeRange) int64 {
		spec := aggregate.QuerySpec{Metric: named("m"), Matchers: withN("1"), Range: r}
		spec.Window = must(calendar.ParseWindow(window))
		return must(f.ArchivePartials(t.Context(), f.view, must(aggregate.NewQuery(spec)))).SamplesRead
	}
	must(f.ArchiveSeries(t.Context(), f.view, must(metric.NewListing(metric.ListingSpec{Kind: metric.ListMetrics}))))
	fetched(0, 0, 0)
	must(f.ArchiveSamples(t.Context(), f.view,
		must(rawdata.NewQuery(rawdata.Selector{Metric: named("m"), Keys: []string{`m{n="2"}`}}))))
	fetched(1, 0, 1)
	must(f.ArchiveSeries(t.Context(), f.view, must(metric.NewListing(metric.ListingSpec{
		Kind: metric.ListSeries, Since: metric.Timestamp(start + 1), Before: metric.Timestamp(start + 2),
	}))))
	_, _, err := f.ArchiveLatest(t.Context(), f.view, named("m"), metric.Matchers{})
	check(t, err)
	partials("1d", calendar.AllTime())
	fetched(3, 0, 1)
	partials("1h", calendar.AllTime())
	fetched(3, 1, 1)
	if got := partials("1d", between(start+1, metric.AllTime.To)); got != 3 {
		t.Errorf("read %d samples, want the 3 of the first hour", got)
	}
	fetched(3, 1, 2)
}

func TestSeriesWithBothEndsHiddenIsListedByItsOtherSamples(t *testing.T) {
	t.Parallel()
	f, noon := threeParts(t, Options{}), int64(someDay.Start())+12*hourMicros
	f.view.Hidden.Tombstones = []archive.Tombstone{
		{Metric: named("m"), Range: between(metric.AllTime.From, noon-1)},
		{Metric: named("m"), Range: between(noon+2, metric.AllTime.To)},
		{Metric: named("m"), Range: between(noon, noon), Matchers: withN("1")},
	}
	listing := must(metric.NewListing(metric.ListingSpec{Kind: metric.ListSeries}))
	got := must(f.ArchiveSeries(t.Context(), f.view, listing))
	if want := []string{`m{n="0"}`, `m{n="2"}`}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestPayloadsAreNotSplitOverParts(t *testing.T) {
	t.Parallel()
	f, series := newFixture(t, Options{}), regular("m", someDay, 1)
	f.limits.samples = 2
	values := rawdata.AppendRecord(nil, rawdata.Record{Payload: make([]byte, 24), ID: 1, HasID: true})
	first := rawdata.NewRegularColumn(int64(someDay.Start()), 1, values)
	second := rawdata.NewRegularColumn(int64(someDay.Start()+metric.Millisecond), 1, values)
	series.Columns = []rawdata.Column{first.Slice(0, 5), first.Slice(5, 6), second}
	f.write(t, someDay, sourceOf(series))
	columns := must(f.all(t.Context()))[0][0].Columns
	if len(columns) != 2 || columns[0].Len() != 6 || columns[1].Len() != 6 {
		t.Errorf("got %v, want one payload from each of two parts", columns)
	}
}

func TestMemoEvictsTheLeastRecentlyUsed(t *testing.T) {
	t.Parallel()
	m, loaded := newMemo(2*(memoEntryBytes+1)), ""
	for key := range strings.SplitSeq("a b a c a b", " ") {
		must(remember(m, memoKey{checksum: key}, func() (string, int, error) {
			loaded += key
			return key, 1, nil
		}))
	}
	if loaded != "abcb" {
		t.Errorf("loaded %s, want abcb", loaded)
	}
}

// limitedMemory is an aggregate.MemoryBudget.
type limitedMemory struct{ left int64 }

var errMemory = errors.New("over the budget")

func (m *limitedMemory) Take(bytes int64) error {
	if bytes > m.left {
		return errMemory
	}
	m.left -= bytes
	return nil
}

func TestMemoryBudgetsHold(t *testing.T) {
	t.Parallel()
	f := threeParts(t, Options{})
	q := must(rawdata.NewQuery(rawdata.Selector{Metric: named("m")}))
	result := must(f.ArchiveSamples(t.Context(), f.view, q.WithMemoryBudget(&limitedMemory{3000}).Deferring(100)))
	if result.Len() != 0 || result[0][2].Deferred.Samples != 96 || f.store.reads("samples-") > 0 {
		t.Errorf("got %d samples and %+v, want all series deferred unread", result.Len(), result[0][2])
	}
	_, err := f.ArchiveSamples(t.Context(), f.view, q.WithMemoryBudget(&limitedMemory{3000}))
	if !errors.Is(err, errMemory) {
		t.Errorf("samples: got %v", err)
	}
	for _, detail := range []aggregate.Detail{0, aggregate.DetailSteps, aggregate.DetailEnds | aggregate.DetailNewest} {
		q := must(aggregate.NewQuery(aggregate.QuerySpec{Metric: named("m"), Detail: detail}))
		_, err := f.ArchivePartials(t.Context(), f.view, q.WithMemoryBudget(&limitedMemory{}))
		if !errors.Is(err, errMemory) {
			t.Errorf("partials with detail %d: got %v", detail, err)
		}
	}
}
