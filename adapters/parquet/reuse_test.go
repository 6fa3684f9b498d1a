package parquet

import (
	"fmt"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/domain/rangefunc"
)

// threeBlocks returns an archive with a day of two hosts in each of three blocks of steps.
func threeBlocks(t *testing.T) *fixture {
	t.Helper()
	f := newFixture(t, Options{})
	for _, d := range []archive.Day{someDay + 1, someDay + 15, someDay + 33} {
		f.write(t, d, sourceOf(regular(`m{h="a"}`, d, 24), regular(`m{h="b"}`, d, 48)))
	}
	return f
}

// countsSince returns the query for the samples of the last two days, at the end of each of 40 days.
func countsSince(first archive.Day, matchers metric.Matchers) rangefunc.Query {
	return must(rangefunc.NewQuery(day.Milliseconds(), 40, rangefunc.Part{
		Metric: named("m"), Matchers: matchers, Function: rangefunc.CountOverTime, Aggregation: rangefunc.Sum,
		Range: 48 * time.Hour, First: (first + 1).Start().UnixMilli() - 1,
	}))
}

func host(name string) metric.Matchers {
	return must(metric.NewMatchers([]metric.Tag{{Key: "h", Value: name}}))
}

// wantCounts checks countsSince, given the samples of the days of threeBlocks. It returns how many were read.
func (f *fixture) wantCounts(t *testing.T, first archive.Day, matchers metric.Matchers, samples [3]float64) int64 {
	t.Helper()
	got, want := map[archive.Day]float64{}, map[archive.Day]float64{}
	for i, d := range []archive.Day{someDay + 1, someDay + 15, someDay + 33} {
		if samples[i] > 0 {
			want[d], want[d+1] = samples[i], samples[i]
		}
	}
	table := must(f.ArchivePushdown(t.Context(), f.view, countsSince(first, matchers)))[0]
	for _, g := range table.Groups {
		for i, sum := range g.Sums {
			if g.Counts[i] > 0 {
				got[first+archive.Day(g.First+i)] = sum.High
			}
		}
		clear(g.Sums) // The caller owns the result.
	}
	if !reflect.DeepEqual(got, want) {
		t.Fatalf("counts %v, want %v", got, want)
	}
	return table.SamplesRead
}

func TestRepeatedStepsSeeEveryChange(t *testing.T) {
	t.Parallel()
	f := threeBlocks(t)
	var all metric.Matchers
	repeat := func(matchers metric.Matchers, samples ...float64) {
		t.Helper()
		for run := range 4 {
			if read := f.wantCounts(t, someDay, matchers, [3]float64(samples)); run > 1 && read > 0 {
				t.Fatalf("run %d has read %d samples", run, read)
			}
		}
	}
	repeat(all, 72, 72, 72)
	repeat(host("a"), 24, 24, 24) // as with a restricted token

	middle := spanOf(someDay + 15)
	deletion := archive.Tombstone{Metric: named("m"), Matchers: host("a"), Range: between(middle.From, middle.To)}
	f.view.Hidden.Tombstones = []archive.Tombstone{deletion}
	repeat(all, 72, 48, 72)
	f.view.Hidden.Tombstones[0].Matchers = host("b")
	repeat(all, 72, 24, 72)
	f.view.Hidden.Tombstones[0].Range = between(middle.From, middle.From)
	repeat(all, 72, 71, 72)
	f.view.Hidden.Tombstones[0].Event = must(metric.NewEventID([]byte("another event")))
	repeat(all, 72, 72, 72)
	f.view.Hidden.Tombstones = nil

	noon := (someDay + 1).Start() + metric.Timestamp(12*hourMicros)
	f.view.Hidden.Cutoffs = []archive.Cutoffs{{Cutoffs: metric.Cutoffs{Default: noon}}}
	repeat(all, 36, 72, 72)

	again, _, err := f.WriteDay(t.Context(), "", someDay+15, "second", sourceOf(regular("m", someDay+15, 6)))
	check(t, err)
	f.view.Versions[1] = again
	repeat(all, 36, 6, 72)
	f.view.Versions = f.view.Versions[:2]
	repeat(all, 36, 6, 0)
}

func TestRepeatedStepsSeeTheKindOfADeletion(t *testing.T) {
	t.Parallel()
	f := threeBlocks(t)
	midnight := spanOf(someDay + 15).From
	deletion := archive.Tombstone{Metric: named("m"), Range: between(midnight, midnight)}
	for _, deletion.WholeRecords = range []bool{false, true} {
		f.view.Hidden.Tombstones = []archive.Tombstone{deletion}
		for run := range 3 {
			if read := f.wantCounts(t, someDay, metric.Matchers{}, [3]float64{72, 70, 72}); (read > 0) != (run < 2) {
				t.Errorf("run %d with %+v has read %d samples", run, deletion, read)
			}
		}
	}
}

func TestRepeatedStepsSeeTheirSecondPart(t *testing.T) {
	t.Parallel()
	f := newFixture(t, Options{})
	f.write(t, someDay, sourceOf(regular("m", someDay, 6), regular("n", someDay, 24)))
	first := countsSince(someDay, metric.Matchers{}).Parts()[0]
	second := first
	second.Metric = named("n")
	repeat := func(want float64) {
		t.Helper()
		q := must(rangefunc.NewQuery(day.Milliseconds(), 1, first, second))
		for run := range 3 {
			if got := must(f.ArchivePushdown(t.Context(), f.view, q))[1].Groups[0].Sums[0].High; got != want {
				t.Fatalf("run %d of %v: %v, want %v", run, second.Function, got, want)
			}
		}
	}
	repeat(24)
	midnight := spanOf(someDay).From
	f.view.Hidden.Tombstones = []archive.Tombstone{{Metric: second.Metric, Range: between(midnight, midnight)}}
	repeat(23)
	second.Function = rangefunc.SumOverTime
	repeat(23 * 24 / 2)
}

// TestRepeatedStepsKeepTheirTimes has ranges that begin before the retention, and so have the same samples.
func TestRepeatedStepsKeepTheirTimes(t *testing.T) {
	t.Parallel()
	f := threeBlocks(t)
	f.view.Hidden.Cutoffs = []archive.Cutoffs{{Cutoffs: metric.Cutoffs{Default: (someDay + 1).Start()}}}
	for _, first := range []archive.Day{someDay, someDay, someDay + 1} {
		f.wantCounts(t, first, metric.Matchers{}, [3]float64{72, 72, 72})
	}
}

func TestRejectedStepsStayRejected(t *testing.T) {
	t.Parallel()
	f := newFixture(t, Options{})
	f.write(t, someDay, sourceOf(regular(`m{__temporality__="delta"}`, someDay, 24)))
	for run := range 3 {
		if !must(f.ArchivePushdown(t.Context(), f.view, countsSince(someDay, metric.Matchers{})))[0].Rejected {
			t.Errorf("run %d does not leave a delta series to the engine", run)
		}
	}
}

func TestMovingRangeReadsOnlyItsEnds(t *testing.T) {
	t.Parallel()
	f := threeBlocks(t)
	for i, want := range []int64{216, 216, 72} {
		if got := f.wantCounts(t, someDay-5+archive.Day(i), metric.Matchers{}, [3]float64{72, 72, 72}); got != want {
			t.Errorf("run %d has read %d samples, want %d", i, got, want)
		}
	}
}

func TestQueriesThatNeverRepeatKeepNoSteps(t *testing.T) {
	t.Parallel()
	f := threeBlocks(t)
	part := countsSince(someDay, metric.Matchers{}).Parts()[0]
	for range 5 {
		part.First += 15_000
		must(f.ArchivePushdown(t.Context(), f.view, must(rangefunc.NewQuery(day.Milliseconds(), 40, part))))
	}
	if kept := f.memo.mu.steps.bytes; kept != 0 {
		t.Errorf("%d bytes of steps are kept", kept)
	}
}

// TestStepsSurviveCyclesAndScans has room for two of three blocks, and a long scan after each refresh.
func TestStepsSurviveCyclesAndScans(t *testing.T) {
	t.Parallel()
	const bytesMax = 100_000
	m := newMemo(bytesMax)
	var hits []int
	for run, blocks := range []string{"abc", "abc", "abc", "abc", "xy", "xy", "xy"} {
		hits = append(hits, 0)
		for _, name := range []byte(blocks) {
			if l := m.getSteps([]byte{name}); l.result != nil {
				hits[run]++
			} else if l.isRepeated() {
				m.putSteps(l, rangefunc.Result{}, bytesMax/10)
			}
		}
		for i := range int64(20) {
			m.putBatch(memoKey{rows: rows{int64(run), i}}, make([]byte, i*bytesMax/20))
		}
	}
	if want := []int{0, 0, 2, 2, 0, 0, 2}; !slices.Equal(hits, want) || m.bytesLocked() > bytesMax {
		t.Errorf("hits %v with %d bytes, want %v within %d", hits, m.bytesLocked(), want, bytesMax)
	}
}

func TestPagesShareTheirBatches(t *testing.T) {
	t.Parallel()
	f := newFixture(t, Options{})
	var all []rawdata.Series
	for i := range 4 {
		all = append(all, regular(fmt.Sprintf(`m{h="%d"}`, i), someDay, 10+i))
	}
	f.write(t, someDay, sourceOf(all...))
	decodes := f.countDecodes()
	for _, s := range all {
		q := must(rawdata.NewQuery(rawdata.Selector{Metric: named("m"), Keys: []string{s.Series.Key()}}))
		got := must(f.ArchiveSamples(t.Context(), f.view, q))[0]
		if len(got) != 1 || !slices.Equal(flatten(got[0]), flatten(s)) {
			t.Errorf("the page of %s has other samples", s.Series.Key())
		}
	}
	f.wantSamples(t, 46)
	if decodes.Load() != 1 {
		t.Errorf("%d batches were decoded, want 1", decodes.Load())
	}
}
