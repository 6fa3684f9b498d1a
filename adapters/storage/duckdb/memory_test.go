package duckdb_test

import (
	"math"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb"
	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/shard"
)

// tally is an unlimited Allowance that counts the bytes taken.
type tally struct{ taken atomic.Int64 }

func (a *tally) Take(bytes int64) error {
	a.taken.Add(bytes)
	return nil
}

// TestFailedAttemptsKeepNoMemory makes DuckDB fail during the first attempt of a query. The retry must use as much
// result memory as a query that succeeds at once.
func TestFailedAttemptsKeepNoMemory(t *testing.T) {
	n := newNode(t, duckdb.Options{CacheBytesMax: -1})
	fail := atomic.Bool{}
	n.options = n.options.WithFault(func(statement string) string {
		if strings.HasPrefix(statement, "SELECT series_id + ") && fail.CompareAndSwap(true, false) {
			return fatalMessage
		}
		return ""
	})
	s := start(t, n)
	ids := []shard.ID{0, 1}
	for _, id := range ids {
		open(t, s, id)
		fill(t, s, id, 1000, 3000, 1)
		if err := s.Append(t.Context(), id, columns(1000, 1000, 2)); err != nil { // taken from memory before SQL fails
			t.Fatal(err)
		}
	}
	grouped := query(t, aggregate.QuerySpec{GroupBy: []string{"host"}, Window: window(t, "7s")})
	var taken [2]int64
	for i := range taken {
		fail.Store(i == 1)
		var a tally
		if _, err := s.Partials(t.Context(), ids, grouped.WithMemoryBudget(&a)); err != nil {
			t.Fatal(err)
		}
		taken[i] = a.taken.Load()
	}
	if fail.Load() || taken[0] == 0 || taken[1] > taken[0]+taken[0]/10 {
		t.Errorf("a query took %d bytes, and %d with a failed attempt", taken[0], taken[1])
	}
}

// TestWrittenBlocksLeaveMemory flushes 6 MB that do not compress.
func TestWrittenBlocksLeaveMemory(t *testing.T) {
	s := start(t, newNode(t, duckdb.Options{MemoryBytesMax: 64 << 20}))
	open(t, s, 0)
	c := columns(1, 800_000, 1)
	for i := range c.Values {
		c.Values[i] = math.Sin(float64(i))
	}
	if err := s.Append(t.Context(), 0, c); err != nil {
		t.Fatal(err)
	}
	fill(t, s, 0, 1, 1, 2)
	if got := numberOf(t, s,
		"SELECT sum(memory_usage_bytes + temporary_storage_bytes)::BIGINT FROM duckdb_memory()"); got > 3<<20 {
		t.Errorf("DuckDB holds %d bytes after a flush, want at most 3 MiB", got)
	}
	if numberOf(t, s, "SELECT (current_setting('memory_limit') = '64.0 MiB')::BIGINT") != 1 {
		t.Error("DuckDB's limit of memory has changed")
	}
}
