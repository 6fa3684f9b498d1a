package duckdb_test

import (
	"strings"
	"sync/atomic"
	"testing"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb"
	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	rules "github.com/raftmetrics/raftmetrics/domain/write"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// TestFlushedSamplesNeedNoStatement runs new, narrow queries after each of several flushes of one day and after
// compaction. None may read the file, and every sample must be returned once.
func TestFlushedSamplesNeedNoStatement(t *testing.T) {
	read := ""
	options := duckdb.Options{CacheBytesMax: 1 << 20}.WithFault(func(statement string) string {
		if strings.HasPrefix(statement, "SELECT") &&
			(strings.Contains(statement, ".packs") || strings.Contains(statement, ".hours")) {
			read = statement
		}
		return ""
	})
	s := start(t, newNode(t, options))
	open(t, s, 0)
	const second, flushes, ticks = 1_000_000, 5, 30
	hosts := []string{"a", "b", "c"}
	runQuery := func(host string, w calendar.Window, want int) {
		t.Helper()
		name, err := metric.New("m")
		if err != nil {
			t.Fatal(err)
		}
		one, err := metric.NewMatchers([]metric.Tag{{Key: "host", Value: host}})
		if err != nil {
			t.Fatal(err)
		}
		q, err := aggregate.NewQuery(aggregate.QuerySpec{Metric: name, Matchers: one, Window: w})
		if err != nil {
			t.Fatal(err)
		}
		read = ""
		table, err := s.Partials(t.Context(), []shard.ID{0}, q)
		if err != nil {
			t.Fatal(err)
		}
		count := 0
		for _, g := range table.Groups {
			for _, c := range g.Cells {
				count += int(c.Partial.Count())
			}
		}
		if count != want || read != "" {
			t.Errorf("%d samples of %s, want %d; read by %q", count, host, want, read)
		}
	}
	for n := range flushes {
		// As line protocol writes: a sample may replace an earlier one. The samples of one series come between earlier
		// ones.
		c := outbound.Columns{Rule: rules.Overwrite, Keys: []string{`m{host="a"}`, `m{host="b"}`, `m{host="c"}`}}
		for i := range hosts {
			for k := range ticks {
				at := int64(n*ticks + k)
				if i == 2 {
					at = int64(k*flushes + n)
				}
				c.Series, c.Timestamps, c.Values = append(c.Series, uint32(i)), append(c.Timestamps, at*10*second),
					append(c.Values, 1)
			}
		}
		if err := s.Append(t.Context(), 0, c); err != nil {
			t.Fatal(err)
		}
		s.Cut(0, outbound.AppliedState{Index: uint64(n + 1)})
		if _, err := s.Flush(t.Context(), 0); err != nil {
			t.Fatal(err)
		}
		runQuery(hosts[n%3], window(t, "1m"), (n+1)*ticks)
		runQuery(hosts[(n+1)%3], calendar.Window{}, (n+1)*ticks)
	}
	for more := true; more; {
		var err error
		if more, err = s.Compact(t.Context(), 0, true); err != nil {
			t.Fatal(err)
		}
	}
	for _, host := range hosts {
		runQuery(host, window(t, "1m"), flushes*ticks)
		runQuery(host, calendar.Window{}, flushes*ticks)
	}
}

// TestCacheIsWarmedAfterAStart checks that a start reads no sealed file, and that the background then loads as many of
// the newest days as fit, without their deleted samples.
func TestCacheIsWarmedAfterAStart(t *testing.T) {
	var statements atomic.Int64
	s := newSealedShard(t, duckdb.Options{}.WithFault(func(statement string) string {
		if strings.HasPrefix(statement, "SELECT") && strings.Contains(statement, ".packs") {
			statements.Add(1)
		}
		return ""
	}))
	s.compact()
	const deletedDay = 3
	s.deleteDays(deletedDay, deletedDay+1)
	s.flush()
	check := func(day int64, samples uint64, wantCached bool) {
		t.Helper()
		before := statements.Load()
		got, err := readDay(t, s.Store, day)
		if cached := statements.Load() == before; got != samples || err != nil || cached != wantCached {
			t.Fatalf("day %d has %d samples, %v, cached: %t; want %d, %t", day, got, err, cached, samples, wantCached)
		}
	}
	// A shard gets an eighth of a quarter of the cache.
	s.node.options.CacheBytesMax = 32 * 7 * daySealBytes
	s.restart()
	check(sealedDays-1, daySamples, false)
	s.restart()
	if !s.NeedsCompaction(0) {
		t.Fatal("the shard requests no background work after a start")
	}
	s.compact()
	check(sealedDays-1, daySamples, true)
	check(deletedDay, 0, true)
	check(deletedDay-1, daySamples, true)

	appendNoise(t, s.Store, "cpu", sealedDays-1, daySamples)
	s.flush()
	check(sealedDays-1, 2*daySamples, true)

	s.node.options.CacheBytesMax /= 2 // The oldest days are spilled.
	s.restart()
	s.compact()
	check(0, daySamples, true)

	s.node.options.CacheBytesMax /= 8
	s.restart()
	s.compact()
	check(0, daySamples, false)
	check(0, daySamples, true)
}
