package duckdb_test

import (
	"testing"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb"
	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/workload"
	"github.com/raftmetrics/raftmetrics/tests/support/turns"
)

// TestScansYield reads samples that are in memory, since a call of DuckDB would let other goroutines run anyway.
func TestScansYield(t *testing.T) {
	const hosts, samples, want = 1000, 1_000_000, 1_000_000 / workload.Turn / 3
	s := start(t, newNode(t, duckdb.Options{}))
	open(t, s, 0)
	must(t, s.Append(t.Context(), 0, columns(hosts, samples, 1)))
	partials := func(spec aggregate.QuerySpec) func() error {
		return func() error {
			_, err := s.Partials(t.Context(), []shard.ID{0}, query(t, spec))
			return err
		}
	}
	all, err := rawdata.NewQuery(rawdata.Selector{Metric: everything(t).Metric()})
	must(t, err)
	reads := map[string]func() error{
		"windows": partials(aggregate.QuerySpec{Window: window(t, "7s")}),
		"steps":   partials(aggregate.QuerySpec{Window: window(t, "7s"), Detail: aggregate.DetailSteps}),
		"samples": func() error {
			_, err := s.ReadSamples(t.Context(), []shard.ID{0}, all)
			return err
		},
	}
	f := func(source string) {
		t.Helper()
		for name, read := range reads {
			must(t, read())
			must(t, read()) // The second query fills the cache.
			if got := turns.During(func() { must(t, read()) }); got < want {
				t.Errorf("%s of the %s: another goroutine ran %d times, want at least %d", name, source, got, want)
			}
		}
	}
	f("memtable")
	cutAndFlush(t, s, 1)
	f("cache")
}
