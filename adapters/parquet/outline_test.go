package parquet

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/domain/rangefunc"
	"github.com/raftmetrics/raftmetrics/tests/support/testseed"
)

// withoutOutlines stores a copy of a file that lacks the column, as those of earlier versions do.
func (f *fixture) withoutOutlines(o object) object {
	content := bytes.ReplaceAll(f.store.objects[o.Name], []byte(outlineColumn), []byte("unknown"))
	f.store.objects[o.Name] = content
	return objectOf(o.Name, content)
}

func (f *fixture) replaceManifest(o object, m any) (checksum string) {
	f.store.objects[o.Name] = must(json.Marshal(m))
	return objectOf("", f.store.objects[o.Name]).Checksum
}

// ageDay removes the outlines of a day.
func (f *fixture) ageDay(v *archive.Version) {
	m := must(parseManifest(*v, f.store.objects[manifestObject(*v).Name]))
	for _, p := range m.Parts {
		p.Series = f.withoutOutlines(p.Series)
	}
	v.Checksum = f.replaceManifest(manifestObject(*v), m)
}

// ageMonth removes the outlines of monthly files.
func (f *fixture) ageMonth(v *archive.Version) {
	m := must(parseMonth(object{}, f.store.objects[monthObject(*v).Name]))
	for i := range m.Parts {
		m.Parts[i].Days = f.withoutOutlines(m.Parts[i].Days)
	}
	v.Checksum = f.replaceManifest(monthObject(*v), m)
}

// daily returns a function of m for each of so many days from someDay on, from midnight to midnight.
func daily(f rangefunc.Function, days int) rangefunc.Query {
	return must(rangefunc.NewQuery(day.Milliseconds(), days, rangefunc.Part{
		Metric: named("m"), Function: f, Aggregation: rangefunc.Sum, Range: day,
		First: (someDay + 1).Start().UnixMilli(),
	}))
}

// TestCountersNeedNoSamples has a counter that rises by 1 each half hour, and starts again at each midnight.
func TestCountersNeedNoSamples(t *testing.T) {
	t.Parallel()
	f := newFixture(t, Options{})
	for d := range archive.Day(4) {
		f.write(t, someDay+d, sourceOf(regular("m", someDay+d, 48)))
	}
	expect := func(when string, series, samples int, resets ...float64) {
		t.Helper()
		f.chill(t)
		got, _ := must(f.ArchivePushdown(t.Context(), f.view, daily(rangefunc.Resets, 3)))[0].Groups[0].Values(
			rangefunc.Sum,
		)
		stat := f.chained(t.Context(), ofFirstDays(rangefunc.Resets)).Groups[0].Extremes[0]
		if got = append(got, stat); !slices.Equal(got, resets) {
			t.Errorf("%s: the resets by day and in all are %v, want %v", when, got, resets)
		}
		if f.store.reads("first/series-") != series || f.store.reads("samples-") != samples {
			t.Errorf("%s: fetched %q, want %d series and %d samples of days", when, f.store.opened, series, samples)
		}
	}
	expect("with days", 4, 0, 1, 1, 1, 2)
	f.derive(t, "monthly")
	expect("with monthly files", 0, 0, 1, 1, 1, 2)
	// The range has the values 1 to 47 and then 0, over 23.5 hours.
	got, _ := must(f.ArchivePushdown(t.Context(), f.view, daily(rangefunc.Increase, 1)))[0].Groups[0].Values(
		rangefunc.Sum,
	)
	if want := 46 * 24 / 23.5; math.Abs(got[0]-want) > 1e-12 {
		t.Errorf("the increase is %v, want %v", got, want)
	}

	noon := spanOf(someDay+1).From + 12*hourMicros
	f.view.Hidden.Tombstones = []archive.Tombstone{{Metric: named("m"), Range: between(noon, noon)}}
	expect("after a deletion", 1, 1, 1, 1, 1, 2)
	f.view.Hidden.Tombstones = nil
	f.ageMonth(&f.view.Months[0])
	expect("with earlier monthly files", 4, 0, 1, 1, 1, 2)
	f.ageDay(&f.view.Versions[2])
	f.derive(t, "again")
	expect("with an earlier day", 1, 1, 1, 1, 1, 2)
	f.lose(t, "month=", "days-")
	expect("without the monthly days", 4, 1, 1, 1, 1, 2)
}

// TestStatementsReadFilesWithAndWithoutOutlines has either kind first, whose columns DuckDB expects of the others.
func TestStatementsReadFilesWithAndWithoutOutlines(t *testing.T) {
	t.Parallel()
	for aged := range 2 {
		f := newFixture(t, Options{})
		for d := range archive.Day(2) {
			f.write(t, someDay+d, sourceOf(regular(fmt.Sprintf(`m{n="%d"}`, d), someDay+d, 48)))
		}
		f.ageDay(&f.view.Versions[aged])
		count := f.groups(t.Context(), aggregate.QuerySpec{Metric: named("m")})[0].Cells[0].Partial.Count()
		if listed := f.list(t.Context(), metric.ListingSpec{Kind: metric.ListSeries}); count != 96 || len(listed) != 2 {
			t.Errorf("day %d without outlines: %d samples of %q, want 96 of two series", aged, count, listed)
		}
	}
}

// TestValuesOfTheEngineAreNotHidden has a day whose samples only the PromQL engine can handle, among days of a counter.
func TestValuesOfTheEngineAreNotHidden(t *testing.T) {
	t.Parallel()
	for name, change := range map[string]func(times []int64, values []float64){
		"an infinity":      func(_ []int64, values []float64) { values[20] = math.Inf(1) },
		"no finite value":  func(_ []int64, values []float64) { copy(values, slices.Repeat([]float64{metric.NaN}, 48)) },
		"none in a part":   func(_ []int64, values []float64) { copy(values, slices.Repeat([]float64{metric.NaN}, 24)) },
		"a tie":            func(times []int64, _ []float64) { times[20] = times[19] + 999 },
		"a tie over parts": func(times []int64, _ []float64) { times[24] = times[23] + 999 },
		"a stale marker that ties over parts": func(times []int64, values []float64) {
			times[24], values[24] = times[23]+999, metric.StaleMarker
		},
	} {
		for _, partSamples := range []int64{12, 1000} { // A series is split at twice as many.
			f := newFixture(t, Options{})
			f.limits.samples = partSamples
			for d := range archive.Day(3) {
				s := regular("m", someDay+d, 48)
				times, values := s.Columns[0].Times(0, 48, nil), s.Columns[0].Values()
				if d == 1 {
					change(times, values)
				}
				s.Columns[0] = rawdata.NewColumn(times, values)
				f.write(t, someDay+d, sourceOf(s))
			}
			for _, files := range []string{"days", "months"} {
				if !must(f.ArchivePushdown(t.Context(), f.view, ofFirstDays(rangefunc.Increase)))[0].Rejected {
					t.Errorf("%s, parts of %d samples, %s: the query is not rejected", name, partSamples, files)
				}
				f.derive(t, files)
			}
		}
	}
}

func TestOutlinesKeepEveryBit(t *testing.T) {
	t.Parallel()
	r := rand.New(rand.NewPCG(testseed.Get(t), 0))
	for range testseed.Cases(t, 1000) {
		p := piece{first: spanOf([]archive.Day{someDay, -3}[r.IntN(2)]).From + 1000*r.Int64N(2)}
		var want rangefunc.Outline
		for at := p.first; len(want.Times) < 4+r.IntN(8); at += 1000 * (1 + r.Int64N(7e6)) {
			v := math.Float64frombits(r.Uint64() &^ (1 << 52))
			want.Times = append(want.Times, at)
			want.Values = append(want.Values, []float64{v, 0, math.Copysign(0, -1), 1e21, 12.5}[r.IntN(5)])
		}
		p.total.AddAll(slices.Repeat(want.Values, 3))
		want.Samples = 3 * len(want.Values)
		p.setOutline(want)
		if got := p.parseOutline(); !json.Valid([]byte(p.outline)) || fmt.Sprint(got) != fmt.Sprint(&want) {
			t.Fatalf("%s is %v, want %v", p.outline, got, want)
		}
		damaged := []byte(p.outline)
		damaged[r.IntN(len(damaged))] = "0,-e[N"[r.IntN(6)]
		p.outline = string(damaged)
		if got := p.parseOutline(); got != nil && !got.IsValid() {
			t.Fatalf("%s is %v", damaged, got)
		}
	}
	var p piece
	p.total.AddAll([]float64{1, 2, 3, 4})
	for text, isOutline := range map[string]bool{
		"[0,null,1,2,1,3,86399997,4]": true, "[0,null,1,2,1,3,86399998,4]": false, "": false, "[]": false,
		"[0,1,1,2,1,3]": false, "[0,1,0,2,1,3,1,4]": false, "[0,1,1,NaN,1,3,1,4]": false, "[0,1,1,2,1,3,1,4,1]": false,
		"[0,1,1,2,1,3,1,4,1,5]": false, "[-1,1,1,2,1,3,1,4]": false,
	} {
		p.outline = text
		if got := p.parseOutline(); (got != nil) != isOutline {
			t.Errorf("%q is %v", text, got)
		}
	}
}

// TestManyOutlinesInOneMonthlyFile has more than the library takes into a dictionary.
func TestManyOutlinesInOneMonthlyFile(t *testing.T) {
	t.Parallel()
	outlines := &texts{name: outlineColumn}
	written := newTable(outlines)
	var want []string
	for i := range groupRows + 5 {
		want = append(want, fmt.Sprintf("%060d", i))
		outlines.add(want[i], 1)
		check(t, written.added(1))
	}
	check(t, decodeFile(object{}, saved(t, must(written.finish())), func(f *columnFile) {
		if some := (rows{100_000, groupRows + 3}); !slices.Equal(decodeOutlines(f, some), want[some.from:some.to]) {
			t.Error("the outlines differ")
		}
	}))
}

// TestOutlinesOfGaugesTakeLittleSpace compares all objects of a month with the same, but for their outlines.
func TestOutlinesOfGaugesTakeLittleSpace(t *testing.T) {
	t.Parallel()
	r := rand.New(rand.NewPCG(testseed.Get(t), 0))
	walk := func(v float64) float64 { return math.Round(100*v+float64(r.IntN(101)-50)) / 100 }
	rarely := func(v float64) float64 {
		if r.IntN(100) == 0 {
			return walk(v)
		}
		return v
	}
	for name, gauge := range map[string]struct {
		samples int
		next    func(float64) float64
	}{
		"changing always": {288, walk}, "each hour": {24, walk}, "each day": {1, walk}, "changing rarely": {288, rarely},
		"constant": {288, func(v float64) float64 { return v }},
	} {
		f := newFixture(t, Options{})
		values := make([]float64, 300)
		for i := range values {
			values[i] = walk(50)
		}
		for d := range archive.Day(3) {
			var all []rawdata.Series
			for i := range values {
				s := regular(fmt.Sprintf(`m{host="%03d"}`, i), someDay+d, gauge.samples)
				for k := range gauge.samples {
					values[i] = gauge.next(values[i])
					s.Columns[0].Values()[k] = values[i]
				}
				all = append(all, s)
			}
			f.write(t, someDay+d, sourceOf(all...))
		}
		f.derive(t, "first")
		var all, outlines int64
		for _, name := range slices.Sorted(maps.Keys(f.store.objects)) {
			all += int64(len(f.store.objects[name]))
			if strings.HasSuffix(name, ".parquet") {
				outlines += outlineBytes(t, f.store.objects[name])
			}
		}
		growth := float64(outlines) / float64(all-outlines)
		t.Logf("%s: %d of %d bytes, %.1f%% more", name, outlines, all, 100*growth)
		if growth > 0.03 {
			t.Errorf("%s: the archive has grown by more than 3%%", name)
		}
	}
}

func outlineBytes(tb testing.TB, content []byte) (bytes int64) {
	tb.Helper()
	check(tb, decodeFile(object{}, saved(tb, content), func(f *columnFile) {
		const footerBytes = 80 // of a column in a row group
		if column := f.reader.MetaData().Schema.ColumnIndexByName(outlineColumn); column >= 0 {
			for _, group := range f.reader.MetaData().RowGroups {
				bytes += group.Columns[column].MetaData.TotalCompressedSize + footerBytes
			}
		}
	}))
	return bytes
}

func TestCountersWithoutOutlinesKeepTheirResultFirst(t *testing.T) {
	t.Parallel()
	f := newFixture(t, Options{})
	for d := range archive.Day(3) {
		f.write(t, someDay+d, sourceOf(regular("m", someDay+d, 48)))
		f.ageDay(&f.view.Versions[d])
	}
	decodes := f.countDecodes()
	expect := func(when string, function rangefunc.Function, want int32) {
		t.Helper()
		must(f.ArchivePushdown(t.Context(), f.view, daily(function, 2)))
		if got := decodes.Swap(0); got != want {
			t.Errorf("%s: %d batches were decoded, want %d", when, got, want)
		}
	}
	expect("at first", rangefunc.Rate, 3)
	expect("the same query", rangefunc.Rate, 0)
	expect("a second query", rangefunc.Increase, 3)
	expect("a third query", rangefunc.Resets, 0)
}
