package shardfile

import (
	"math"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/tests/support/property"
)

// TestCutTakesEveryInstantOnce cuts random spans: every instant must be in exactly one part.
func TestCutTakesEveryInstantOnce(t *testing.T) {
	property.Check(t, func(t *rapid.T) {
		const width = 7
		first := rapid.Int64Range(-30, 30).Draw(t, "first")
		last := rapid.Int64Range(first, 40).Draw(t, "last")
		e := &Extent{All: metric.Interval{From: first, To: last}}
		spans := metric.Intervals{{From: rapid.Int64Range(-60, 40).Draw(t, "from"), To: 0}}
		spans[0].To = rapid.Int64Range(spans[0].From, 60).Draw(t, "to")
		for range rapid.IntRange(0, 3).Draw(t, "holes") {
			from := rapid.Int64Range(-60, 60).Draw(t, "hole")
			spans = spans.Without(metric.Interval{From: from, To: from + rapid.Int64Range(0, 20).Draw(t, "length")})
		}
		if from := width * rapid.Int64Range(-6, 6).Draw(t, "unrolled"); rapid.Bool().Draw(t, "some") {
			e.unrolled = metric.Intervals{{From: from, To: from + width*rapid.Int64Range(1, 4).Draw(t, "hours") - 1}}
		}
		whole, rest := e.Cut(spans, width)
		for at := first; at <= last; at++ {
			want := count(spans, at)
			if want > 1 {
				t.Fatalf("spans %v overlap at %d", spans, at)
			}
			if got := count(whole, at) + count(rest, at); got != want {
				t.Fatalf("%d is %d times in %v and %v, want %d times", at, got, whole, rest, want)
			}
		}
		for _, s := range whole {
			if FloorTo(s.From, width) != s.From || ceilTo(s.To+1, width) != s.To+1 {
				t.Fatalf("%v is not whole", s)
			}
			if !e.HasHours(metric.Intervals{s}) {
				t.Fatalf("%v has no rollups in %v", s, e.unrolled)
			}
		}
	})
}

func count(spans metric.Intervals, at int64) (n int) {
	for _, s := range spans {
		if at >= s.From && at <= s.To {
			n++
		}
	}
	return n
}

func TestOpenRangeNeedsNoEdges(t *testing.T) {
	e := NewExtent([]Run{
		{Gen: 1, Day: 0, Days: 1, Rows: 2, From: 90, To: 5 * HourMicros, Rollups: Rollups{Hours: true}},
	})
	whole, rest := e.Cut(metric.Intervals{metric.AllTime}, HourMicros)
	if len(rest) != 0 || len(whole) != 1 || whole[0] != (metric.Interval{From: 0, To: 6*HourMicros - 1}) {
		t.Errorf("whole=%v rest=%v, want the six hours and nothing", whole, rest)
	}
}

// TestHoursWithoutRollups checks that an hourly query reads samples only where runs have no hourly rollups.
func TestHoursWithoutRollups(t *testing.T) {
	run := func(day int64, hours bool) Run {
		return Run{
			Gen: 1, Day: day, Days: 1, Rows: 1, From: day * DayMicros, To: (day+1)*DayMicros - 1,
			Rollups: Rollups{Hours: hours},
		}
	}
	e := NewExtent([]Run{run(0, true), run(1, false), run(2, false), run(3, true)})
	whole, rest := e.Cut(metric.Intervals{{From: 0, To: 4*DayMicros - 1}}, HourMicros)
	want := metric.Intervals{{From: 0, To: DayMicros - 1}, {From: 3 * DayMicros, To: 4*DayMicros - 1}}
	if !slices.Equal(whole, want) {
		t.Errorf("whole=%v, want %v", whole, want)
	}
	if want := (metric.Intervals{{From: DayMicros, To: 3*DayMicros - 1}}); !slices.Equal(rest, want) {
		t.Errorf("rest=%v, want %v", rest, want)
	}
	listed := []Run{run(0, true), run(1, false), run(2, false)}
	listed[1].Metrics, listed[2].Metrics = []int64{3, 7}, []int64{7}
	e = NewExtent(listed)
	for id, want := range map[int64]metric.Intervals{
		3: {{From: DayMicros, To: 2*DayMicros - 1}}, 5: nil, 7: {{From: DayMicros, To: 3*DayMicros - 1}},
	} {
		of := e.Of(id)
		if _, rest := of.Cut(metric.Intervals{{From: 0, To: 3*DayMicros - 1}}, HourMicros); !slices.Equal(rest, want) {
			t.Errorf("samples of metric %d are read in %v, want %v", id, rest, want)
		}
		if of.SparseIn(Window{0, 1}) != 0 || (of.SparseIn(Window{1, 1}) != 0) != (id != 5) {
			t.Errorf("metric %d has runs without hours in other windows than its own", id)
		}
	}
	var many []Run
	for day := range int64(unrolledMax) {
		many = append(many, run(3*day, false))
	}
	if e := NewExtent(many); len(e.unrolled) != unrolledMax {
		t.Errorf("unrolled=%v, want each day", e.unrolled)
	}
	e = NewExtent(append(many, run(1000, false)))
	if want := (metric.Intervals{Window{0, 190}.Span(), Window{1000, 1}.Span()}); !slices.Equal(e.unrolled, want) {
		t.Errorf("unrolled=%v, want %v", e.unrolled, want)
	}
}

func TestExtent(t *testing.T) {
	runs := []Run{
		{Gen: 3, Day: 4, Days: 4, Rows: 10, From: 5 * DayMicros, To: 6 * DayMicros},
		{Gen: 1, Day: 5, Days: 1, Rows: 1, From: 5 * DayMicros, To: 5 * DayMicros, Rollups: Rollups{
			Hours: true, Minutes: true,
		}},
		{Gen: 2, Day: 1, Days: 1, Rows: 2, From: DayMicros, To: DayMicros +
			5, Rollups: Rollups{Hours: true, Minutes: true}},
	}
	e := NewExtent(runs)
	if want := []Window{{1, 1}, {4, 4}}; len(e.windows) != 2 || e.windows[0] != want[0] || e.windows[1] != want[1] {
		t.Fatalf("windows=%v, want %v", e.windows, want)
	}
	if e.All != (metric.Interval{From: DayMicros, To: 6 * DayMicros}) {
		t.Errorf("all=%v", e.All)
	}
	for _, c := range []struct {
		s    metric.Interval
		want int
	}{
		{metric.Interval{From: 0, To: DayMicros - 1}, 0},
		{metric.Interval{From: 0, To: DayMicros}, 1},
		{metric.Interval{From: 2*DayMicros - 1, To: 4 * DayMicros}, 2},
		{metric.Interval{From: 2 * DayMicros, To: 4*DayMicros - 1}, 0},
		{metric.Interval{From: 8*DayMicros - 1, To: 9 * DayMicros}, 1},
		{metric.Interval{From: 8 * DayMicros, To: 9 * DayMicros}, 0},
	} {
		if got := e.Overlapping(c.s); len(got) != c.want {
			t.Errorf("overlapping(%v)=%v, want %d", c.s, got, c.want)
		}
	}
	for _, c := range []struct {
		w    Window
		a, b uint64
		want bool
	}{
		{Window{1, 1}, 1, 2, true},
		{Window{1, 1}, 2, 1, true},
		{Window{1, 1}, 2, 3, false},
		{Window{1, 1}, 2, 2, false},
		{Window{4, 4}, 0, 1, true},
		{Window{4, 4}, 1, 2, false},
		{Window{4, 4}, 2, 9, true},
	} {
		if got := e.Changed(c.w, c.a, c.b); got != c.want {
			t.Errorf("changed(%v, %d, %d)=%v, want %v", c.w, c.a, c.b, got, c.want)
		}
	}
	if e.HasMinutes(metric.Interval{From: 5*DayMicros + 1, To: 6 * DayMicros}) ||
		!e.HasMinutes(metric.Interval{From: 0, To: 6 * DayMicros}) ||
		!e.HasMinutes(metric.Interval{From: 0, To: 2 * DayMicros}) {
		t.Error("haveMinutes is not that of the runs in the span")
	}
	if e.RowsIn(Window{4, 4}) != 11 ||
		len(RunsIn(e.runs, metric.Interval{From: 0, To: 5 * DayMicros}, math.MaxInt64)) != 3 {
		t.Error("rows or runs are not those of the runs there")
	}
}
