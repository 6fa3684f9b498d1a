package duckdb_test

import (
	"math/rand/v2"
	"testing"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/shardfile"
	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// TestCacheAdmission repeats queries over days of random values, which take four times the typical size.
func TestCacheAdmission(t *testing.T) {
	const days, perDay, dayBytes = 12, 100_000, 1 << 20
	n := newNode(t, duckdb.Options{CacheBytesMax: 12 * dayBytes})
	s := start(t, n)
	open(t, s, 0)
	for day := range int64(days) {
		appendNoise(t, s, "cpu", day, perDay)
		cutAndFlush(t, s, uint64(day+1))
	}
	f := func(spec aggregate.QuerySpec, wantSamples uint64, wantCachedDays int64) {
		t.Helper()
		s.Forget()
		spec.Metric = everything(t).Metric()
		q, err := aggregate.NewQuery(spec)
		must(t, err)
		for range 3 {
			table, err := s.Partials(t.Context(), []shard.ID{0}, q)
			must(t, err)
			if got := table.Groups[0].Cells[0].Partial.Count(); got != wantSamples {
				t.Errorf("%d samples, want %d", got, wantSamples)
			}
		}
		if bytes := s.ReclaimableBytes(); (bytes+dayBytes/2)/dayBytes != wantCachedDays {
			t.Errorf("the cache has %d bytes, want those of %d days", bytes, wantCachedDays)
		}
	}
	const day = shardfile.DayMicros
	f(aggregate.QuerySpec{Range: between(t, 0, 3*day), Detail: aggregate.DetailSpread}, 3*perDay, 3)
	// Rollups cover the days between the two partial hours.
	f(aggregate.QuerySpec{Range: between(t, 2*day-1, 8*day-1)}, 6*perDay, 2)
	// These would evict each other.
	f(aggregate.QuerySpec{Detail: aggregate.DetailSpread}, days*perDay, 0)
}

// TestSeriesLongerThanABatch aggregates it in order: from the file, while it is cached, and from the cache.
func TestSeriesLongerThanABatch(t *testing.T) {
	const samples, batchBytes = 1_100_000, 6 << 20
	random := rand.New(rand.NewPCG(1, 6))
	p := newPairOf(t, duckdb.Options{CacheBytesMax: 48 << 20})
	c := outbound.Columns{Keys: []string{"cpu"}, Series: make([]uint32, samples)}
	for i := range int64(samples) {
		c.Timestamps = append(c.Timestamps, i*300_000)
		c.Values = append(c.Values, random.Float64())
	}
	p.append(c)
	p.flush()
	p.duck.Forget()
	q, err := aggregate.NewQuery(aggregate.QuerySpec{Metric: everything(t).Metric(), Detail: aggregate.DetailEnds})
	must(t, err)
	for run := range 3 {
		table, err := p.duck.Partials(t.Context(), []shard.ID{0}, q)
		must(t, err)
		got := table.Groups[0].Cells[0].Partial
		ends := got.Details().Ends
		if got.Count() != samples || ends.First.Value != c.Values[0] || ends.Last.Value != c.Values[samples-1] {
			t.Errorf("run %d: %d samples with the ends %+v, want %d", run, got.Count(), ends, samples)
		}
		if isCached := p.duck.ReclaimableBytes() > batchBytes; isCached != (run > 0) {
			t.Errorf("run %d: cached: %t", run, isCached)
		}
	}
}
