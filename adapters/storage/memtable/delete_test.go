package memtable_test

import (
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/raftmetrics/raftmetrics/adapters/storage/catalog"
	"github.com/raftmetrics/raftmetrics/adapters/storage/memtable"
	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/write"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

func replacing(c outbound.Columns) outbound.Columns {
	c.Rule = write.Overwrite
	return c
}

// resolvedOf returns what a flush of generations would write, as text.
func resolvedOf(t *testing.T, generations []*memtable.Generation) (lines []string) {
	t.Helper()
	err := memtable.EachResolved(generations,
		func(id catalog.SeriesID, points []memtable.Point, effects []memtable.Effect) error {
			lines = append(lines, fmt.Sprintf("%d %v %d", id, points, effects))
			return nil
		})
	if err != nil {
		t.Fatal(err)
	}
	return lines
}

func wantLines(t *testing.T, what string, got []string, want ...string) {
	t.Helper()
	if !slices.Equal(got, want) {
		t.Errorf("%s: %q, want %q", what, got, want)
	}
}

// TestReplacingIsLeftForTheFile: samples that may replace rows of the file keep their effect.
func TestReplacingIsLeftForTheFile(t *testing.T) {
	table := memtable.New(7, 0)
	restore(t, table, "m")
	table.Observe(0, memtable.Point{At: 20, Value: 1})
	q := mustQuery(t, aggregate.QuerySpec{Metric: mustName(t, "m")})
	mustAppend(t, table, replacing(one("m", memtable.Point{At: 30, Value: 1}, memtable.Point{At: 30, Value: 1})))
	if got := viewOf(t, table, q).Replacing(); got != nil {
		t.Errorf("samples in order, or equal to the newest, replace in %v", got)
	}
	// The file may have others of that time.
	mustAppend(t, table, replacing(one("m", memtable.Point{At: 20, Value: 1})))
	mustAppend(t, table, replacing(one("m", memtable.Point{At: 10, Value: 5})))
	mustAppend(t, table, one("m", memtable.Point{At: 15, Value: 5}))
	mustAppend(t, table, replacing(one("m", memtable.Point{At: 15, Value: 6}, memtable.Point{At: 20, Value: 2})))
	v := viewOf(t, table, q)
	var scratch memtable.Points
	points, effects := v.Points(0, &scratch)
	want := "[{10 5} {15 6} {20 2} {30 1}] [1 1 1 0]"
	if got := fmt.Sprintf("%v %d", points, effects); got != want || len(v.Replacing()) != 1 {
		t.Errorf("Points=%s replacing in %v, want %s in one", got, v.Replacing(), want)
	}
	table.Freeze()
	wantLines(t, "flushed", resolvedOf(t, table.Frozen()), "0 "+want)
	early := mustQuery(t, aggregate.QuerySpec{Metric: mustName(t, "m"), Range: mustRange(t, 25, 100)})
	if got := viewOf(t, table, early).Replacing(); got != nil {
		t.Errorf("outside the span samples replace in %v", got)
	}
}

func mustRange(t *testing.T, from, to metric.Timestamp) calendar.TimeRange {
	t.Helper()
	r, err := calendar.NewTimeRange(&from, &to)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// TestRemovalNeedsTheFile deletes the newest sample of a series that has older rows in the file.
func TestRemovalNeedsTheFile(t *testing.T) {
	table := memtable.New(7, 0)
	restore(t, table, `m{h="a"}`, `m{h="b"}`, `m{h="c"}`)
	for id, at := range []int64{50, 60, 5} {
		table.Observe(catalog.SeriesID(id), memtable.Point{At: at, Value: float64(at)})
	}
	mustAppend(t, table, one(`m{h="a"}`, memtable.Point{At: 8, Value: 80}))
	name := mustName(t, "m")
	first := planRemoval(t, table, outbound.Deletion{Metric: name, Range: mustRange(t, 10, 100)})
	want := []memtable.Lookup{{Series: []catalog.SeriesID{0, 1}, From: int64(metric.TimestampMin), To: 9}}
	if got := first.Unsettled(); fmt.Sprint(got) != fmt.Sprint(want) || !first.Existed() || first.Durable() != 7 {
		t.Fatalf("unsettled %v up to %d, want %v", got, first.Durable(), want)
	}
	first.Observe(0, memtable.Point{At: 8, Value: 70}) // Earlier in the log than the one in memory.
	first.Observe(1, memtable.Point{At: 9, Value: 90})
	first.Observe(2, memtable.Point{At: 1, Value: 10}) // This series is not unsettled.
	table.Remove(first)
	latest := func(want string) {
		t.Helper()
		s, ok, err := latestOf(t, table, name, metric.Matchers{})
		got := "none"
		if ok {
			got = fmt.Sprint(s.Series().Key(), int64(s.Timestamp()), s.Value())
		}
		if err != nil || got != want {
			t.Errorf("Latest=%s, %v, want %s", got, err, want)
		}
	}
	latest(`m{h="b"}9 90`)
	second := planRemoval(t, table, outbound.Deletion{Metric: name, Range: mustRange(t, 9, 9)})
	if got := second.Unsettled(); len(got) != 1 || !slices.Equal(got[0].Series, []catalog.SeriesID{1}) ||
		len(got[0].Tombstones) != 1 {
		t.Fatalf("unsettled %v", got)
	}
	table.Remove(second)
	latest(`m{h="a"}8 80`)
	all := planRemoval(t, table, outbound.Deletion{Metric: name, Range: calendar.AllTime()})
	if all.Unsettled() != nil || !all.Existed() {
		t.Errorf("after a deletion of everything nothing is left to be looked up: %v", all.Unsettled())
	}
	table.Remove(all)
	latest("none")
	q := mustQuery(t, aggregate.QuerySpec{Metric: name})
	v := viewOf(t, table, q)
	if _, known := v.Metric(); known || len(v.Tombstones()) != 3 {
		t.Errorf("after all known=%v with %v", known, v.Tombstones())
	}
	if again := planRemoval(t, table, outbound.Deletion{Metric: name, Range: calendar.AllTime()}); again.Existed() {
		t.Error("a metric without samples existed")
	}
	mustAppend(t, table, one(`m{h="c"}`, memtable.Point{At: 3, Value: 30}))
	latest(`m{h="c"}3 30`)
}

// TestDeletionsFollowTheCut flushes between deletions: a flush does not include a deletion after its cut.
func TestDeletionsFollowTheCut(t *testing.T) {
	table := memtable.New(7, 0)
	name := mustName(t, "m")
	q := mustQuery(t, aggregate.QuerySpec{Metric: name})
	remove := func(from, to metric.Timestamp) {
		table.Remove(planRemoval(t, table, outbound.Deletion{Metric: name, Range: mustRange(t, from, to)}))
	}
	mustAppend(t, table, one("m", memtable.Point{At: 1, Value: 1}, memtable.Point{At: 2, Value: 2}))
	remove(1, 1)
	if frozen := table.Frozen(); len(frozen) != 0 {
		t.Errorf("%d generations are frozen without a cut", len(frozen))
	}
	if active := table.Usage().Active; active < 1<<10 {
		t.Errorf("%d bytes are to be frozen, want the deletion to count", active)
	}
	mustAppend(t, table, one("m", memtable.Point{At: 1, Value: 3}, memtable.Point{At: 4, Value: 4}))
	if !table.Freeze() {
		t.Fatal("nothing to freeze")
	}
	remove(2, 3)
	frozen := table.Frozen()
	last := frozen[len(frozen)-1].Last()
	if dead := memtable.Erasures(frozen); len(dead) != 1 || dead[0].From != 1 || last != 9 {
		t.Errorf("deletions of the cut up to %d are %v, want the first", last, dead)
	}
	if dead := viewOf(t, table, q).Tombstones(); len(dead) != 2 || dead[0].Generation != 8 {
		t.Errorf("deletions during the flush are %v, want the first of generation 8", dead)
	}
	wantLines(t, "flushed", resolvedOf(t, frozen), "0 [{1 3} {2 2} {4 4}] []")
	if count, sum := counts(t, viewOf(t, table, q), q); count != 2 || sum != 7 {
		t.Errorf("count=%d sum=%v during the flush, want 2 and 7", count, sum)
	}
	table.Drop(last)
	if dead := viewOf(t, table, q).Tombstones(); len(dead) != 1 || dead[0].From != 2 {
		t.Errorf("deletions that the file does not know are %v, want the second", dead)
	}
	if !table.Freeze() {
		t.Fatal("a deletion alone is nothing to freeze")
	}
	table.Drop(table.Frozen()[0].Last())
	if dead := viewOf(t, table, q).Tombstones(); len(dead) != 0 || table.Freeze() {
		t.Errorf("after all is flushed there are %v", dead)
	}
}

func TestCutoffsFreezeAndPersist(t *testing.T) {
	table := memtable.New(7, 0)
	name := mustName(t, "m")
	q := mustQuery(t, aggregate.QuerySpec{Metric: name})
	mustAppend(t, table, one("m", memtable.Point{At: 1, Value: 1}, memtable.Point{At: 9, Value: 2}))
	mustAppend(t, table, one("old", memtable.Point{At: 1, Value: 1}))
	table.Freeze()
	retain(t, table, metric.Cutoffs{Default: 5})
	if before := table.Frozen()[0].Retention(); !before.IsZero() {
		t.Errorf("a cut has the cut-offs %v of later", before)
	}
	wantLines(t, "flushed", resolvedOf(t, table.Frozen()), "0 [{1 1} {9 2}] []", "1 [{1 1}] []")
	late := one("m", memtable.Point{At: 4, Value: 3}, memtable.Point{At: 5, Value: 4})
	wantExpired(t, table, late)
	wantExpired(t, table, one("new", memtable.Point{At: 4, Value: 3}))
	if n := table.Series().Len(); n != 2 {
		t.Errorf("%d series after one was rejected, want 2", n)
	}
	late.DropExpired = true
	mustAppend(t, table, late)
	v := viewOf(t, table, q)
	if count, sum := counts(t, v, q); count != 2 || sum != 6 {
		t.Errorf("count=%d sum=%v, want 2 and 6", count, sum)
	}
	if from, to := v.Span(); from != 5 || to != int64(metric.TimestampMax) {
		t.Errorf("Span=%d to %d, want 5 to the end", from, to)
	}
	if _, ok, _ := latestOf(t, table, mustName(t, "old"), metric.Matchers{}); ok {
		t.Error("a series with expired samples only has a newest one")
	}
	table.Freeze()
	table.Drop(8)
	retain(t, table, metric.Cutoffs{Default: 5})
	table.Freeze()
	frozen := table.Frozen()
	got := frozen[len(frozen)-1].Retention()
	if got.Of(name) != 5 {
		t.Errorf("the cut-off is %d, want 5", got.Of(name))
	}
	again := memtable.New(9, 0)
	decoded, err := memtable.DecodeRetention(got.Encode())
	if err != nil {
		t.Fatal(err)
	}
	again.RestoreRetention(decoded)
	wantExpired(t, again, one("m", memtable.Point{At: 4, Value: 3}))
	if !again.Retention().Equal(got) {
		t.Errorf("after a restart the cut-offs are %v, want %v", again.Retention(), got)
	}
}

// wantExpired appends samples that the table must reject.
func wantExpired(t *testing.T, table *memtable.Table, c outbound.Columns) {
	t.Helper()
	if err := table.Append(c); !errors.Is(err, fault.New(fault.Unprocessable, "timestamp_expired", "")) {
		t.Errorf("Append=%v, want timestamp_expired", err)
	}
}

// TestLoweredCutoffs checks that after cut-offs are lowered, the next flush deletes what the old ones hid, for all
// metrics with equal cut-offs at once.
func TestLoweredCutoffs(t *testing.T) {
	table := memtable.New(7, 0)
	for _, key := range []string{"a", "b", "c", "d"} {
		mustAppend(t, table, one(key, memtable.Point{At: 1, Value: 1}, memtable.Point{At: 9, Value: 2}))
	}
	rules := []metric.CutoffRule{{Pattern: "c", Before: 4}, {Pattern: "d", Before: metric.TimestampMin}}
	retain(t, table, metric.Cutoffs{Epoch: 1, Default: 5, Rules: rules})
	table.Freeze()
	if memtable.CutoffsLowered(table.Frozen()) {
		t.Error("cut-offs fell that rose")
	}
	table.Drop(8)
	retain(t, table, metric.Cutoffs{Epoch: 2, Default: 2, Rules: rules})
	retain(t, table, metric.Cutoffs{Epoch: 3, Default: metric.TimestampMin})
	mustAppend(t, table, one("a", memtable.Point{At: 1, Value: 3}))
	table.Freeze()
	want := fmt.Sprint([]memtable.Erasure{
		{Metrics: []catalog.MetricID{0, 1}, From: int64(metric.TimestampMin), To: 4},
		{Metrics: []catalog.MetricID{0, 1}, From: int64(metric.TimestampMin), To: 1},
		{Metrics: []catalog.MetricID{2}, From: int64(metric.TimestampMin), To: 3},
	})
	if got := fmt.Sprint(memtable.Erasures(table.Frozen())); got != want || !memtable.CutoffsLowered(table.Frozen()) {
		t.Errorf("a flush erases %s, want %s", got, want)
	}
	wantLines(t, "flushed", resolvedOf(t, table.Frozen()), "0 [{1 3}] []")
}

// TestKeepForgets merges all generations after a deletion: then the deletion is no longer needed.
func TestKeepForgets(t *testing.T) {
	table := memtable.New(0, 0)
	name := mustName(t, "m")
	q := mustQuery(t, aggregate.QuerySpec{Metric: name})
	mustAppend(t, table, one("m", memtable.Point{At: 1, Value: 1}, memtable.Point{At: 2, Value: 2}))
	table.Freeze()
	first := memtable.Merge(table.Frozen())
	table.Keep(first)
	mustAppend(t, table, replacing(one("m", memtable.Point{At: 2, Value: 3})))
	table.Freeze()
	second := memtable.Merge(table.Frozen())
	table.Keep(second)
	if count, sum := counts(t, viewOf(t, table, q), q); count != 2 || sum != 4 {
		t.Errorf("next to the first generation count=%d sum=%v, want 2 and 4", count, sum)
	}
	table.Remove(planRemoval(t, table, outbound.Deletion{Metric: name, Range: mustRange(t, 1, 1)}))
	table.Freeze()
	if count, sum := counts(t, viewOf(t, table, q), q); count != 1 || sum != 3 ||
		len(viewOf(t, table, q).Tombstones()) != 1 {
		t.Errorf("after a deletion count=%d sum=%v, want 1 and 3", count, sum)
	}
	table.Keep(memtable.Merge(append([]*memtable.Generation{first, second}, table.Frozen()...)))
	if count, sum := counts(t, viewOf(t, table, q), q); count != 1 || sum != 3 ||
		len(viewOf(t, table, q).Tombstones()) != 0 {
		t.Errorf("all in one count=%d sum=%v, want 1 and 3, and no deletion", count, sum)
	}
}

// restore defines stored series.
func restore(t *testing.T, table *memtable.Table, keys ...string) {
	t.Helper()
	for i, key := range keys {
		if err := table.RestoreSeries([]catalog.SeriesID{catalog.SeriesID(i)}, []string{key}); err != nil {
			t.Fatal(err)
		}
	}
	table.Restored(0, 0)
}

func planRemoval(tb testing.TB, table *memtable.Table, d outbound.Deletion) *memtable.Removal {
	tb.Helper()
	plan, err := table.PlanRemoval(tb.Context(), d)
	if err != nil {
		tb.Fatal(err)
	}
	return plan
}

func retain(tb testing.TB, table *memtable.Table, cutoffs metric.Cutoffs) {
	tb.Helper()
	if err := table.Retain(tb.Context(), cutoffs); err != nil {
		tb.Fatal(err)
	}
}
