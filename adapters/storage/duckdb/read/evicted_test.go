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
		lookups := evictedCache{watched: watched{shard: shard, since: shard.rows}, cache: cache.New(1 << 20)}
		_, keep := lookups.Get(0, "selector", 0)
		shard.rows.Indexes += rewrites
		keep(&memtable.EvictedLookup{})
		if known, _ := lookups.Get(0, "selector", 0); (known != nil) != (rewrites == 0) {
			t.Errorf("after %d rewrites, the cache has the lookup %v", rewrites, known)
		}
	}
}
