package duckdb_test

import (
	"testing"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb"
	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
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

// TestLargeSearchBeforeRangeWithPendingDeletion searches enough samples for a parallel read. The deletion, which is not
// flushed, splits the shard's series into two selections.
func TestLargeSearchBeforeRangeWithPendingDeletion(t *testing.T) {
	const hosts, samples = 10, 400_000
	s := start(t, newNode(t, duckdb.Options{Threads: 4, CacheBytesMax: -1}))
	open(t, s, 0)
	fill(t, s, 0, hosts, samples, 1)
	inside := columns(hosts, hosts, 3)
	must(t, s.Append(t.Context(), 0, inside))
	_, err := s.Delete(t.Context(), 0, outbound.Deletion{
		Metric: everything(t).Metric(), Keys: inside.Keys[:1], Range: between(t, 0, 1_001_000_000),
	})
	must(t, err)

	table, err := s.Partials(t.Context(), []shard.ID{0}, query(t, aggregate.QuerySpec{
		Range:  between(t, inside.Timestamps[0], inside.Timestamps[hosts-1]+1),
		Detail: aggregate.DetailSteps | aggregate.DetailLead,
	}))
	must(t, err)
	if got := table.Groups[0].Cells[0].Partial.Details().Steps.Increase.High; got != 2*hosts {
		t.Errorf("the increase is %v, want %d: each series rises from 1 to 3", got, 2*hosts)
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
