package duckdb_test

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb"
	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// TestSparseSamplesOfOthers runs an hourly query on a dense metric, in a file where other metrics have runs without
// hourly rollups. It must read the rollups once and then be cached. A compaction that adds rollups for the other
// metrics must not change that, and must make all of theirs visible.
func TestSparseSamplesOfOthers(t *testing.T) {
	var read []string
	n := newNode(t, duckdb.Options{CacheBytesMax: 1 << 20}.WithRewriteFrom(1<<60).
		WithFault(func(statement string) string {
			for _, table := range []string{"packs", "hours"} {
				if strings.HasPrefix(statement, "SELECT") && strings.Contains(statement, "."+table) {
					read = append(read, table)
				}
			}
			return ""
		}))
	s := start(t, n)
	open(t, s, 0)
	const minute, begin = hour / 60, 20_000 * day
	index := uint64(0)
	put := func(from, to, step int64, names ...string) {
		t.Helper()
		c := outbound.Columns{Keys: names}
		for i := range names {
			for at := from; at < to; at += step {
				c.Series, c.Timestamps, c.Values = append(c.Series, uint32(i)), append(c.Timestamps, begin+at),
					append(c.Values, 1)
			}
		}
		if err := s.Append(t.Context(), 0, c); err != nil {
			t.Fatal(err)
		}
		index++
		s.Cut(0, outbound.AppliedState{Index: index, Term: 1})
		if _, err := s.Flush(t.Context(), 0); err != nil {
			t.Fatal(err)
		}
	}
	runQuery := func(when, name string, samples int) (tables string) {
		t.Helper()
		m, err := metric.New(name)
		if err != nil {
			t.Fatal(err)
		}
		q, err := aggregate.NewQuery(aggregate.QuerySpec{Metric: m, Window: window(t, "1h")})
		if err != nil {
			t.Fatal(err)
		}
		read = nil
		table, err := s.Partials(t.Context(), []shard.ID{0}, q)
		if err != nil {
			t.Fatal(err)
		}
		count := 0
		for _, c := range table.Groups[0].Cells {
			count += int(c.Partial.Count())
		}
		if count != samples {
			t.Errorf("%s: %d samples of %s, want %d", when, count, name, samples)
		}
		return strings.Join(read, " ")
	}
	queryLive := func(when, want string) {
		t.Helper()
		if got := runQuery(when, "live", 2*24*60); got != want {
			t.Errorf("%s: reads %q, want %q", when, got, want)
		}
	}
	put(0, 2*day, minute, "live")
	put(0, 12*hour, minute, "both")
	put(12*hour, day, hour, "both")
	put(0, 4*day, hour, "sparse")
	s.Forget()
	queryLive("first", "hours")
	queryLive("again", "")
	runQuery("first", "both", 12*60+12)
	compactFully(t, s, true)
	queryLive("compacted", "")
	runQuery("compacted", "both", 12*60+12)

	put(0, 4*day, 2*hour, "sparse")
	stop(t, n)
	s = start(t, n)
	open(t, s, 0)
	s.Forget()
	queryLive("opened again", "hours")
}

// TestSingleEventsGetNoRollups flushes one sample of each series, and checks whether an hourly query reads rollups.
func TestSingleEventsGetNoRollups(t *testing.T) {
	t.Parallel()
	const series, second, noon = 1200, hour / 3600, 20_000*day + 12*hour
	f := func(name string, timeOf func(i int64) int64, wantRollups bool) {
		t.Helper()
		var readsRollups atomic.Bool
		s := start(t, newNode(t, duckdb.Options{}.WithFault(func(statement string) string {
			if strings.HasPrefix(statement, "SELECT") && strings.Contains(statement, ".hours") {
				readsRollups.Store(true)
			}
			return ""
		})))
		open(t, s, 0)
		var c outbound.Columns
		for i := range int64(series) {
			c.Keys = append(c.Keys, fmt.Sprintf(`cpu{n="%d"}`, i))
			c.Series = append(c.Series, uint32(i))
			c.Timestamps = append(c.Timestamps, timeOf(i))
			c.Values = append(c.Values, 1)
		}
		must(t, s.Append(t.Context(), 0, c))
		s.Cut(0, outbound.AppliedState{Index: 1, Term: 1})
		_, err := s.Flush(t.Context(), 0)
		must(t, err)
		s.Forget()
		readsRollups.Store(false)
		count, _, err := totals(t, s, 0)
		if count != series || readsRollups.Load() != wantRollups || err != nil {
			t.Errorf("%s: count=%d, %v, rollups=%t, want %d, rollups=%t",
				name, count, err, readsRollups.Load(), series, wantRollups)
		}
	}
	f("a year of orders", func(i int64) int64 { return noon - i*365*day/series }, false)
	f("three days of orders", func(i int64) int64 { return noon - i*3*day/series }, false)
	f("the orders of one hour", func(i int64) int64 { return noon + i*hour/series }, false)
	f("one scrape", func(int64) int64 { return noon }, true)
	f("one scrape of each target within a minute", func(i int64) int64 { return noon + (i%60-30)*second }, true)
	f("one scrape, and stray samples of ten other days", func(i int64) int64 { return noon - max(10-i, 0)*day }, true)
}
