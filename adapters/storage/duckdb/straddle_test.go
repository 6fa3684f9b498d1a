package duckdb_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb"
	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// TestFlushBetweenViewAndCache makes a flush between a query's view and its cache lookup, and another query that caches
// the new rows. Samples in the view's memory must not be counted again from the cache.
func TestFlushBetweenViewAndCache(t *testing.T) {
	t.Run("encoded", func(t *testing.T) { flushBetween(t, func(*duckdb.Store) {}) })
	t.Run("decoded", func(t *testing.T) { flushBetween(t, (*duckdb.Store).ForgetRecent) })
}

func flushBetween(t *testing.T, flushed func(*duckdb.Store)) {
	t.Helper()
	const (
		minute = 60_000_000
		series = 1500 // so many that cached samples are not used in place of hours
	)
	var between func()
	options := duckdb.Options{CacheBytesMax: 64 << 20}.WithFault(func(statement string) string {
		if do := between; do != nil && strings.Contains(statement, ".hours") {
			between = nil
			do()
		}
		return ""
	})
	s := start(t, newNode(t, options))
	open(t, s, 0)
	add := func(samples int, first, step int64) {
		var c outbound.Columns
		for k := range uint32(series) {
			c.Keys = append(c.Keys, fmt.Sprintf(`m{host="%d"}`, k))
			for i := range samples {
				c.Series, c.Timestamps, c.Values = append(c.Series, k), append(c.Timestamps,
					first+int64(i)*step), append(c.Values, 1)
			}
		}
		if err := s.Append(t.Context(), 0, c); err != nil {
			t.Fatal(err)
		}
	}
	flush := func(index uint64) {
		s.Cut(0, outbound.AppliedState{Index: index})
		if _, err := s.Flush(t.Context(), 0); err != nil {
			t.Fatal(err)
		}
		flushed(s)
	}
	from := metric.Timestamp(5 * minute)
	since, err := calendar.NewTimeRange(&from, nil)
	if err != nil {
		t.Fatal(err)
	}
	positive, err := aggregate.NewWhere(aggregate.Greater, 0)
	if err != nil {
		t.Fatal(err)
	}
	count := func(spec aggregate.QuerySpec) (n uint64) {
		if spec.Metric, err = metric.New("m"); err != nil {
			t.Fatal(err)
		}
		q, err := aggregate.NewQuery(spec)
		if err != nil {
			t.Fatal(err)
		}
		table, err := s.Partials(t.Context(), []shard.ID{0}, q)
		if err != nil {
			t.Fatal(err)
		}
		for _, g := range table.Groups {
			for _, c := range g.Cells {
				n += c.Partial.Count()
			}
		}
		return n / series
	}
	// Served from samples, not from hourly rollups.
	columns := aggregate.QuerySpec{Where: positive, Window: window(t, "7m")}

	add(100, 0, 2*minute) // dense enough for hourly rollups
	flush(1)
	for range 2 {
		if n := count(columns); n != 100 {
			t.Fatalf("%d samples, want 100", n)
		}
	}
	add(10, 6*minute, minute)
	between = func() {
		flush(2)
		count(columns) // This many samples are cached on the second query.
		if n := count(columns); n != 110 {
			t.Errorf("%d samples after the flush, want 110", n)
		}
	}
	if n := count(aggregate.QuerySpec{Range: since}); n != 107 {
		t.Errorf("%d samples, want 107: 97 of the file and 10 of memory", n)
	}
	if between != nil {
		t.Error("no flush came between")
	}
}
