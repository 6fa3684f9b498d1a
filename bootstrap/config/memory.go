package config

import (
	"os"
	"runtime"

	"github.com/rs/zerolog"

	"github.com/raftmetrics/raftmetrics/adapters/system"
)

const (
	memtableTargetBytes = 256 << 20
	memoryBytesUnknown  = 4 << 30 // assumed when the machine's memory cannot be read
	// shardsAdvised is how many shards one node holds well: creating 4,096 shard files took 211 s and 1.7 GB.
	shardsAdvised = 512
	// duckDBThreadsMax caps DUCKDB_THREADS. More threads than CPUs slow each other down.
	duckDBThreadsMax = 128
	// seriesPerShardMax bounds SERIES_PER_SHARD_MAX: 100 million series take 20 GB of memory.
	seriesPerShardMax = 100_000_000
	// endedPerShardMax bounds ENDED_SERIES_PER_SHARD_MAX, well below the 4 billion series numbers of a shard.
	endedPerShardMax = 1_000_000_000
)

// completeMemory makes the memory plan, and sets the unset limits from it.
func completeMemory(c *Config) error {
	machine, known := system.MemoryBytes(os.DirFS("/"))
	if known {
		c.Memory = c.planMemory(machine)
	} else {
		c.Memory = c.planMemory(memoryBytesUnknown)
		c.Memory.GoLimit = 0
	}
	c.DuckDBMemory = ByteSize(c.Memory.DuckDB.Limit)
	c.QueryCacheMemory = ByteSize(c.Memory.QueryCache.Limit)
	c.QueryMemory = ByteSize(c.Memory.Queries.Limit)
	c.MemtableMemory = ByteSize(c.Memory.Memtables.Limit)
	if c.QueryMemory < queryMemoryMin {
		return invalid("QueryMemory", c.QueryMemory.String())
	}
	if c.DuckDBMemory < duckDBMemoryMin {
		return invalid("DuckDBMemory", c.DuckDBMemory.String())
	}
	if c.MemtableMemory < 1<<20 {
		return invalid("MemtableMemory", c.MemtableMemory.String())
	}
	return nil
}

// CacheBytes returns the limit of the query cache in the form that storage expects: -1 for no cache.
func (c Config) CacheBytes() int64 {
	if c.QueryCacheMemory == 0 {
		return -1
	}
	return int64(c.QueryCacheMemory)
}

// MemtableTarget returns the memory within which flushes keep the memtables unless there are many series. A limit that
// the operator has set is used fully.
func (c Config) MemtableTarget() int64 {
	if c.IsSet("MEMTABLE_MEMORY_LIMIT") {
		return int64(c.MemtableMemory)
	}
	return min(int64(c.MemtableMemory), memtableTargetBytes)
}

// WarnOfSizes logs a warning for options that are far too high to be useful.
func (c Config) WarnOfSizes(logger zerolog.Logger) {
	if c.Shards > shardsAdvised {
		logger.Warn().Msgf("SHARDS is %d: each shard has its own files, and more than %d take minutes to open",
			c.Shards, shardsAdvised)
	}
	if c.DuckDBThreads > duckDBThreadsMax {
		logger.Warn().Msgf("DUCKDB_THREADS is %d, of which %d are used: more threads than CPUs slow each other down",
			c.DuckDBThreads, duckDBThreadsMax)
	}
}

// Threads returns the number of DuckDB's threads.
func (c Config) Threads() int {
	if c.DuckDBThreads > 0 {
		return min(c.DuckDBThreads, duckDBThreadsMax)
	}
	return min(runtime.GOMAXPROCS(0), c.Memory.ThreadsMax())
}
