package duckdb_test

import (
	"slices"
	"sync/atomic"
	"testing"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/shardfile"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/shard"
)

// TestListingOfThePast checks that a listing of a past range reads the files at most once, and that what it remembers
// follows late samples, deletions and expiry.
func TestListingOfThePast(t *testing.T) {
	var statements atomic.Int64
	s := newSealedShard(t, duckdb.Options{}.WithFault(func(string) string {
		statements.Add(1)
		return ""
	}))
	list := func(endDay int64, want ...string) (hasRead bool) {
		t.Helper()
		listing, err := metric.NewListing(metric.ListingSpec{
			Kind: metric.ListMetrics, Before: metric.Timestamp(endDay * shardfile.DayMicros),
		})
		must(t, err)
		before := statements.Load()
		got, err := s.ListSeries(t.Context(), []shard.ID{0}, listing)
		if err != nil || !slices.Equal(got, want) {
			t.Fatalf("before day %d: %v, %v; want %v", endDay, got, err, want)
		}
		return statements.Load() > before
	}
	listTwice := func(endDay int64, want ...string) {
		t.Helper()
		list(endDay, want...)
		if list(endDay, want...) {
			t.Errorf("the second listing before day %d reads files", endDay)
		}
	}
	s.compact()
	if list(1, "cpu") {
		t.Error("a listing reads files for series that this process has flushed")
	}
	appendNoise(t, s.Store, "young", sealedDays, 100)
	s.flush()
	s.restart()
	listTwice(2, "cpu")
	listTwice(1, "cpu")

	appendNoise(t, s.Store, "young", 0, 100)
	listTwice(1, "cpu", "young")
	s.flush()
	listTwice(1, "cpu", "young")

	s.deleteDays(0, 1)
	s.flush()
	listTwice(1, "young")
	listTwice(2, "cpu", "young")

	s.expire("*", 2)
	s.flush()
	s.compact()
	listTwice(2)
	listTwice(3, "cpu")
}
