package config

import (
	"os"
	"runtime"

	"github.com/rs/zerolog"

	"github.com/raftmetrics/raftmetrics/adapters/system"
)

const (
	duckDBMemoryBytesMax = 4 << 30 // of the default only
	queryCacheBytesMax   = 1 << 30 // of the default only
	memtableTargetBytes  = 256 << 20
	memtableBytesMin     = 16 << 20 // of the default only
	queryMemoryMax       = 512 << 20
	queryMemoryMin       = 16 << 20
	statementMemoryMax   = 1 << 30
	statementMemoryMin   = 64 << 20 // DuckDB does not work with less
	memoryBytesUnknown   = 4 << 30  // assumed when the machine's memory cannot be read
	// shardsAdvised is how many shards one node holds well: creating 4,096 shard files took 211 s and 1.7 GB.
	shardsAdvised = 512
	// duckDBThreadsMax caps DUCKDB_THREADS. More threads than CPUs slow each other down.
	duckDBThreadsMax = 128
	// seriesPerShardMax bounds SERIES_PER_SHARD_MAX: 100 million series take 20 GB of memory.
	seriesPerShardMax = 100_000_000
	// endedPerShardMax bounds ENDED_SERIES_PER_SHARD_MAX, well below the 4 billion series numbers of a shard.
	endedPerShardMax = 1_000_000_000
)

// MemoryBytes returns the memory of the machine or container.
func MemoryBytes() int64 {
	if bytes, ok := system.MemoryBytes(os.DirFS("/")); ok {
		return bytes
	}
	return memoryBytesUnknown
}

func completeMemory(c *Config) error {
	return completeMemoryOf(c, MemoryBytes())
}

// completeMemoryOf sets the unset limits to fractions of the machine's memory.
func completeMemoryOf(c *Config, bytes int64) error {
	if c.DuckDBMemory == 0 {
		c.DuckDBMemory = ByteSize(max(64<<20, min(bytes/4, duckDBMemoryBytesMax)))
	}
	if !c.explicit["QUERY_CACHE_MEMORY_LIMIT"] {
		c.QueryCacheMemory = ByteSize(min(bytes/8, queryCacheBytesMax))
	}
	if !c.explicit["QUERY_MEMORY_LIMIT"] {
		c.QueryMemory = ByteSize(max(queryMemoryMin, min(bytes/8, queryMemoryMax)))
	}
	if c.QueryMemory < queryMemoryMin {
		return invalid("QueryMemory", c.QueryMemory.String())
	}
	if !c.explicit["MEMTABLE_MEMORY_LIMIT"] {
		c.MemtableMemory = ByteSize(max(memtableBytesMin, bytes/8))
	}
	if c.DuckDBMemory < 64<<20 {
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

// SeriesCacheMemory returns the bound of the cache in which writes find their series: a twelfth of the machine's or
// container's memory.
func SeriesCacheMemory(bytes int64) int64 { return bytes / 12 }

// StatementMemory returns DuckDB's memory limit for one SQL statement: an eighth of the machine's or container's.
func StatementMemory(bytes int64) int64 {
	return max(statementMemoryMin, min(bytes/8, statementMemoryMax))
}

// WarnOfSizes logs a warning for options that are far too high to be useful.
func (c Config) WarnOfSizes(logger zerolog.Logger) {
	if c.Shards > shardsAdvised {
		logger.Warn().Msgf("SHARDS is %d: each shard is a database file, and more than %d take minutes to open",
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
	return runtime.GOMAXPROCS(0)
}

// GoMemory returns Go's soft memory limit: the memory of the machine or container minus DuckDB's, which Go does not
// see. Near the limit Go collects garbage more often, before the container kills the process. It is 0 if the memory is
// unknown.
func (c Config) GoMemory() int64 {
	bytes, ok := system.MemoryBytes(os.DirFS("/"))
	if !ok {
		return 0
	}
	return goMemoryOf(bytes, int64(c.DuckDBMemory))
}

func goMemoryOf(bytes, duckDB int64) int64 { return max(bytes/2, bytes/10*9-duckDB) }
