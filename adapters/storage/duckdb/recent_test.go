package duckdb_test

import (
	"strings"
	"testing"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb"
	"github.com/raftmetrics/raftmetrics/domain/aggregate"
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
	runQuery := func(host string, w aggregate.Window, want int) {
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
		runQuery(hosts[(n+1)%3], aggregate.Window{}, (n+1)*ticks)
	}
	for more := true; more; {
		var err error
		if more, err = s.Compact(t.Context(), 0, true); err != nil {
			t.Fatal(err)
		}
	}
	for _, host := range hosts {
		runQuery(host, window(t, "1m"), flushes*ticks)
		runQuery(host, aggregate.Window{}, flushes*ticks)
	}
}
