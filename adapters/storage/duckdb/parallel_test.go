package duckdb_test

import (
	"testing"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb"
	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/shard"
)

// TestParallelReadsMatchSerial compares one reading goroutine with several, on enough samples for parallel reads: in
// SQL, while filling the cache, and from the cache.
func TestParallelReadsMatchSerial(t *testing.T) {
	ids := []shard.ID{0, 1, 2, 3}
	specs := []aggregate.QuerySpec{
		{},
		{Window: window(t, "10s")},
		{Window: window(t, "1m")},
		{Window: window(t, "1h")},
		{GroupBy: []string{"host"}},
		{Detail: aggregate.DetailEnds},
	}
	runQuery := func(options duckdb.Options) (results []aggregate.Table) {
		n := newNode(t, options)
		s := start(t, n)
		for _, id := range ids {
			open(t, s, id)
			fill(t, s, id, 10, 50_000, uint64(id)+1)
		}
		stop(t, n) // The cache has what was flushed.
		s = start(t, n)
		for _, id := range ids {
			open(t, s, id)
		}
		for _, spec := range specs {
			for range 2 { // The second query may fill the cache.
				table, err := s.Partials(t.Context(), ids, query(t, spec))
				if err != nil {
					t.Fatal(err)
				}
				results = append(results, table)
			}
		}
		return results
	}
	want := runQuery(duckdb.Options{Threads: 1, CacheBytesMax: -1})
	for _, options := range []duckdb.Options{{Threads: 4, CacheBytesMax: -1}, {Threads: 4}} {
		for i, table := range runQuery(options) {
			sameResults(t, specs[i/2], table, want[i])
		}
	}
}

// query returns the query for the metric cpu.
func query(t *testing.T, spec aggregate.QuerySpec) aggregate.Query {
	t.Helper()
	spec.Metric = everything(t).Metric()
	q, err := aggregate.NewQuery(spec)
	if err != nil {
		t.Fatal(err)
	}
	return q
}
