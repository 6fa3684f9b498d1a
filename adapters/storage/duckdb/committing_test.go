package duckdb_test

import (
	"math"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/shardfile"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// TestQueriesOfMemoryDoNotWaitForACommit stops a commit that removes rows. A query of the memtable must return
// meanwhile, and one of the file must have the right result afterwards. A read that has begun meanwhile must notice a
// later removal.
func TestQueriesOfMemoryDoNotWaitForACommit(t *testing.T) {
	t.Parallel()
	const samples = 1000
	f := func(name string, cacheBytes int64, wantStored uint64, commit func(*duckdb.Store) error) {
		var isArmed atomic.Bool
		begun, resume := make(chan struct{}), make(chan struct{})
		o := duckdb.Options{
			CacheBytesMax: cacheBytes,
		}.WithRewriteFrom(math.MaxInt64).
			WithFault(func(text string) string {
				if text == "COMMIT" && isArmed.CompareAndSwap(true, false) {
					close(begun)
					<-resume
				}
				return ""
			})
		s := start(t, newNode(t, o))
		open(t, s, 0)
		open(t, s, 1)
		check := func(day int64, want uint64) {
			if got, err := readDay(t, s, day); got != want || err != nil {
				t.Errorf("%s: day %d has %d samples, %v, want %d", name, day, got, err, want)
			}
		}
		for index := range uint64(2) {
			appendNoise(t, s, "cpu", 0, samples)
			cutAndFlush(t, s, index+1)
			check(0, (index+1)*samples)
			check(0, (index+1)*samples) // The second query fills the cache.
		}

		isArmed.Store(true)
		var running sync.WaitGroup
		running.Go(func() {
			if err := commit(s); err != nil {
				t.Errorf("%s: %v", name, err)
			}
		})
		<-begun
		appendNoise(t, s, "cpu", 100, 7)
		running.Go(func() { check(0, wantStored) })
		check(100, 7)
		isUnchanged, err := s.WatchBesideCommits(0)
		if err != nil || !isUnchanged() {
			t.Errorf("%s: a read beside the commit must be repeated: %v", name, err)
		}
		close(resume)
		running.Wait()
		check(0, wantStored)

		cutAndFlush(t, s, 4)
		_, err = s.Delete(t.Context(), 0, outbound.Deletion{
			Metric: everything(t).Metric(), Range: between(t, 100*shardfile.DayMicros, 101*shardfile.DayMicros),
		})
		must(t, err)
		cutAndFlush(t, s, 5)
		if isUnchanged() {
			t.Errorf("%s: a read beside the commit overlooks a later deletion", name)
		}
	}
	for _, cacheBytes := range []int64{-1, 64 << 20} {
		f("a compaction", cacheBytes, 2*samples, func(s *duckdb.Store) error {
			_, err := s.Compact(t.Context(), 0, true)
			return err
		})
		deletion := outbound.Deletion{Metric: everything(t).Metric(), Range: between(t, 0, shardfile.DayMicros)}
		f("a deletion", cacheBytes, 0, func(s *duckdb.Store) error {
			if _, err := s.Delete(t.Context(), 0, deletion); err != nil {
				return err
			}
			s.Cut(0, outbound.AppliedState{Index: 3})
			_, err := s.Flush(t.Context(), 0)
			return err
		})
	}
}
