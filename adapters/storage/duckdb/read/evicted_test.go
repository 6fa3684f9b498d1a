package read

import (
	"testing"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/cache"
	"github.com/raftmetrics/raftmetrics/adapters/storage/memtable"
)

// rewrittenShard is a shard of which only the state of the rows is known.
type rewrittenShard struct {
	Shard
	rows Rows
}

func (*rewrittenShard) Owner() uint64 { return 1 }

func (s *rewrittenShard) Unchanged(then Rows) bool { return s.rows == then }

func TestLookupDuringARewriteIsNotKept(t *testing.T) {
	for _, rewrites := range []uint64{0, 1} {
		shard := &rewrittenShard{}
		lookups := evictedCache{watched: watched{shard: shard, since: shard.rows}, Cache: cache.New(1 << 20)}
		place := lookups.OfSelector(0, "selector", 0)
		shard.rows.Indexes += rewrites
		place.Keep(&memtable.EvictedLookup{})
		if known := lookups.OfSelector(0, "selector", 0).Known; (known != nil) != (rewrites == 0) {
			t.Errorf("after %d rewrites, the cache has the lookup %v", rewrites, known)
		}
	}
}

func TestLookupOfAMetricReportsAFullCache(t *testing.T) {
	for bytesMax, wantFull := range map[int64]bool{0: true, 1 << 20: false} {
		lookups := evictedCache{watched: watched{shard: &rewrittenShard{}}, Cache: cache.New(bytesMax)}
		isFull := lookups.OfMetric(0).Keep(&memtable.EvictedLookup{})
		if isKept := lookups.OfMetric(0).Known != nil; isFull != wantFull || isKept == wantFull {
			t.Errorf("a cache of %d bytes: full=%t, kept=%t", bytesMax, isFull, isKept)
		}
	}
}
