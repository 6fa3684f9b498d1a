package read

import (
	"github.com/raftmetrics/raftmetrics/adapters/storage/catalog"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/cache"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/shardfile"
	"github.com/raftmetrics/raftmetrics/adapters/storage/memtable"
)

// evictedCache keeps the evicted series that selectors have found in a shard, as results in the query cache.
type evictedCache struct {
	watched
	cache *cache.Cache
}

// Get implements memtable.EvictedCache.
func (c evictedCache) Get(
	of catalog.MetricID, selector string, from int64,
) (known *memtable.EvictedLookup, keep func(*memtable.EvictedLookup)) {
	key := cache.Key{Owner: c.shard.Owner(), Metric: of, Query: selector, Period: from / shardfile.DayMicros}
	past := c.cache.GetResult(key, 0, 1)
	known, _ = past.Value.(*memtable.EvictedLookup)
	return known, func(found *memtable.EvictedLookup) {
		if c.shard.Unchanged(c.since) { // Otherwise the lookup may lack rows, and the query starts over.
			c.cache.PutResult(&past, cache.Result{Value: found})
		}
	}
}
