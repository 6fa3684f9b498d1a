package duckdb_test

import (
	"fmt"
	"math"
	"slices"
	"testing"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb"
	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/reads"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// TestNewestOfManyFlushes makes so many flushes that the rows of newest samples are compacted, with late samples and
// ties, and compares the newest samples before and after a restart.
func TestNewestOfManyFlushes(t *testing.T) {
	const series, flushes = 3000, 12
	n := newNode(t, duckdb.Options{})
	s := start(t, n)
	open(t, s, 0)
	c := outbound.Columns{
		Series: make([]uint32, series), Timestamps: make([]int64, series), Values: make([]float64, series),
	}
	for i := range series {
		c.Keys = append(c.Keys, fmt.Sprintf(`cpu{host="h%d"}`, i))
		c.Series[i] = uint32(i)
	}
	for f := range flushes {
		for i := range series {
			// Every third series repeats its time, so that the last flush counts; the second has its
			// newest sample in the middle, the others at the end.
			c.Timestamps[i] = []int64{7, int64(-(f - 6) * (f - 6)), int64(f)}[i%3]
			c.Values[i] = float64(f*series + i)
		}
		if err := s.Append(t.Context(), 0, c); err != nil {
			t.Fatal(err)
		}
		s.Cut(0, outbound.AppliedState{Index: uint64(f + 1)})
		if _, err := s.Flush(t.Context(), 0); err != nil {
			t.Fatal(err)
		}
	}
	for range 2 {
		for i := range 30 {
			flush := []int{flushes - 1, 6, flushes - 1}[i%3]
			if got, want := latest(t, s, i), float64(flush*series+i); got != want {
				t.Errorf("series %d: newest value %v, want %v", i, got, want)
			}
		}
		stop(t, n)
		s = start(t, n)
		open(t, s, 0)
	}
}

// TestNewestZerosKeepTheirSign restarts with newest samples of 0 and -0: those of a flush, and those that a deletion
// left.
func TestNewestZerosKeepTheirSign(t *testing.T) {
	const series = 3000
	n := newNode(t, duckdb.Options{})
	s := start(t, n)
	open(t, s, 0)
	negative := func(i int) bool { return i%7 == 3 }
	var c outbound.Columns
	for i := range series {
		c.Keys = append(c.Keys, fmt.Sprintf(`cpu{host="h%d"}`, i))
		zero := 0.0
		if negative(i) {
			zero = math.Copysign(0, -1)
		}
		c.Series, c.Timestamps, c.Values = append(c.Series, uint32(i), uint32(i)), append(c.Timestamps, 10,
			20), append(c.Values, zero, zero)
	}
	if err := s.Append(t.Context(), 0, c); err != nil {
		t.Fatal(err)
	}
	flush := func(index uint64) {
		s.Cut(0, outbound.AppliedState{Index: index})
		if _, err := s.Flush(t.Context(), 0); err != nil {
			t.Fatal(err)
		}
	}
	check := func(when string) {
		t.Helper()
		stop(t, n)
		s = start(t, n)
		open(t, s, 0)
		for i := range 30 {
			if got := latest(t, s, i); got != 0 || math.Signbit(got) != negative(i) {
				t.Errorf("%s: the newest value of series %d is %v, negative: %v", when, i, got, negative(i))
			}
		}
	}
	flush(1)
	check("flushed")
	from := metric.Timestamp(20)
	span, err := calendar.NewTimeRange(&from, nil)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := s.Delete(t.Context(), 0, outbound.Deletion{Metric: everything(t).Metric(), Range: span}); err != nil {
		t.Fatal(err)
	}
	flush(2)
	check("deleted")
}

func latest(t *testing.T, s *duckdb.Store, host int) float64 {
	t.Helper()
	matchers, err := metric.NewMatchers([]metric.Tag{{Key: "host", Value: fmt.Sprintf("h%d", host)}})
	if err != nil {
		t.Fatal(err)
	}
	newest := reads.Latest{Metric: everything(t).Metric(), Matchers: matchers}
	sample, ok, err := s.Latest(t.Context(), []shard.ID{0}, newest)
	if err != nil || !ok {
		t.Fatalf("Latest of host %d: %v, %v", host, ok, err)
	}
	return sample.Value()
}

// TestNamesAreData stores names that would break a statement if they were part of its text.
func TestNamesAreData(t *testing.T) {
	names := []string{
		`'; DROP TABLE s0_1.samples; --`, `"; DETACH s0_1; --`, `$1`, `%s%n`, `\x00`, `a'b"c` + "`d",
		`{host="x"}`, `x,y=z`, `метрика ☃ 温度`, "\u2028", ` `, `NULL`, `/* */ SELECT 1`,
	}
	n := newNode(t, duckdb.Options{})
	s := start(t, n)
	open(t, s, 0)
	var c outbound.Columns
	for i, text := range names {
		name, err := metric.New(text)
		if err != nil {
			t.Fatal(err)
		}
		tags, err := metric.NewTags([]metric.Tag{{Key: text, Value: text}})
		if err != nil {
			t.Fatal(err)
		}
		series, err := metric.NewSeries(name, tags)
		if err != nil {
			t.Fatal(err)
		}
		c.Keys = append(c.Keys, series.Key())
		c.Series = append(c.Series, uint32(i))
		c.Timestamps = append(c.Timestamps, int64(i))
		c.Values = append(c.Values, float64(i))
	}
	if err := s.Append(t.Context(), 0, c); err != nil {
		t.Fatal(err)
	}
	s.Cut(0, outbound.AppliedState{Index: 1})
	if _, err := s.Flush(t.Context(), 0); err != nil {
		t.Fatal(err)
	}
	stop(t, n)
	s = start(t, n)
	open(t, s, 0)
	for i, text := range names {
		checkName(t, s, text, float64(i))
	}
}

func checkName(t *testing.T, s *duckdb.Store, text string, want float64) {
	t.Helper()
	table, err := s.Partials(t.Context(), []shard.ID{0}, named(t, text))
	if err != nil || len(table.Groups) != 1 {
		t.Fatalf("%q: %v, %v", text, table, err)
	}
	g := table.Groups[0]
	if g.Tags[0] != text || g.Cells[0].Partial.Count() != 1 || g.Cells[0].Partial.Max() != want {
		t.Errorf("%q: %v, want %v", text, g, want)
	}
}

// TestNewestNaNsKeepTheirBits restarts with newest samples that DuckDB takes for equal: replicas decide by them what a
// scrape stores.
func TestNewestNaNsKeepTheirBits(t *testing.T) {
	part := metric.AppendPayload(nil, []byte{1})[1]
	for name, values := range map[string][]float64{
		"markers":   {metric.StaleMarker},
		"only NaNs": {metric.StaleMarker, metric.NaN, part},
		"NaNs in runs": append(slices.Repeat([]float64{1}, 700),
			append(slices.Repeat([]float64{metric.StaleMarker}, 700), part, metric.NaN)...),
		"NaNs and zeros": {math.Copysign(0, -1), metric.StaleMarker},
	} {
		for _, series := range []int{3, 3000} {
			t.Run(fmt.Sprint(name, " ", series), func(t *testing.T) {
				n := newNode(t, duckdb.Options{})
				s := start(t, n)
				open(t, s, 0)
				var c outbound.Columns
				for i := range series {
					c.Keys = append(c.Keys, fmt.Sprintf(`cpu{host="h%d"}`, i))
					c.Series, c.Timestamps, c.Values = append(c.Series, uint32(i)), append(c.Timestamps, 10),
						append(c.Values, values[i%len(values)])
				}
				if err := s.Append(t.Context(), 0, c); err != nil {
					t.Fatal(err)
				}
				s.Cut(0, outbound.AppliedState{Index: 1})
				if _, err := s.Flush(t.Context(), 0); err != nil {
					t.Fatal(err)
				}
				stop(t, n)
				s = start(t, n)
				open(t, s, 0)
				newest, err := s.NewestSince(t.Context(), 0, c, 0)
				if err != nil || len(newest) != series {
					t.Fatalf("%d newest samples, %v, want %d", len(newest), err, series)
				}
				for i, got := range newest {
					if math.Float64bits(got.Value) != math.Float64bits(c.Values[i]) {
						t.Fatalf("series %d: newest value %#x, want %#x", i, math.Float64bits(got.Value),
							math.Float64bits(c.Values[i]))
					}
				}
			})
		}
	}
}
