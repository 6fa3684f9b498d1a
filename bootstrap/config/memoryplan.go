package config

import (
	"cmp"
	"math"

	"github.com/raftmetrics/raftmetrics/adapters/admit"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/admission"
	"github.com/raftmetrics/raftmetrics/adapters/parquet"
	"github.com/raftmetrics/raftmetrics/adapters/promql/ruleengine"
	"github.com/raftmetrics/raftmetrics/adapters/sql/process"
)

// Bounds of the default limits.
const (
	duckDBMemoryMin    = 64 << 20 // DuckDB does not work with less
	duckDBMemoryMax    = 4 << 30
	queryCacheMax      = 1 << 30
	memtableMemoryMin  = 16 << 20
	queryMemoryMin     = 16 << 20
	queryMemoryMax     = 512 << 20
	statementMemoryMax = 1 << 30
	resultsMemoryMax   = 256 << 20
	laneMemoryMin      = 16 << 20
	readWeightMin      = 384 << 20 // the heaviest PromQL query within the limits, without subqueries
	idleSandboxesMin   = 2 * process.IdleProcessBytesMax
	idleSandboxesMax   = 8 * process.IdleProcessBytesMax
)

// Budget is the memory of one consumer, in bytes.
type Budget struct {
	// Share is what the consumer always gets. The shares of a plan fit into the machine together.
	Share int64
	// Limit is the most that it takes, by borrowing what others do not use.
	Limit int64
}

// MemoryPlan divides the memory of the machine or container among all consumers of a node. What their shares leave is
// for the series index, the series of targets, the Raft log and connections.
type MemoryPlan struct {
	Machine int64

	// These have priority up to their limits, because storing and alerting depend on them.
	Memtables, DuckDB, SeriesCache, Rules, State, AlertTexts Budget
	// These give up their cached data when memory is short.
	QueryCache, Archive, IdleSandboxes Budget
	// These exceed their shares only with the consent of a system.Lender.
	Queries, Statements, Results, Sessions, RequestBodies, ScrapeBodies, Dashboards Budget

	// Headroom is for the program's code, and for what is allocated between two measurements.
	Headroom int64
	// GoLimit is the soft limit of Go's runtime, which does not see DuckDB's memory. It is 0 if Machine is a guess.
	GoLimit int64
}

// planMemory returns the plan for a machine, with the limits that the operator has set.
func (c Config) planMemory(machine int64) MemoryPlan {
	fraction := func(divisor, least, most int64) int64 { return max(least, min(machine/divisor, most)) }
	budget := func(divisor, limit int64) Budget { return Budget{Share: min(machine/divisor, limit), Limit: limit} }
	option := func(name string, set ByteSize, standard int64) int64 {
		if c.IsSet(name) {
			return int64(set)
		}
		return standard
	}
	query := option("QUERY_MEMORY_LIMIT", c.QueryMemory, fraction(8, queryMemoryMin, queryMemoryMax))
	cache := option("QUERY_CACHE_MEMORY_LIMIT", c.QueryCacheMemory, fraction(8, 0, queryCacheMax))
	memtables := option("MEMTABLE_MEMORY_LIMIT", c.MemtableMemory, fraction(8, memtableMemoryMin, machine))
	p := MemoryPlan{
		Machine:     machine,
		Memtables:   Budget{Share: memtables, Limit: memtables},
		DuckDB:      budget(8, cmp.Or(int64(c.DuckDBMemory), fraction(4, duckDBMemoryMin, duckDBMemoryMax))),
		SeriesCache: budget(24, machine/12),
		Rules:       budget(16, query),
		State:       budget(64, query),
		AlertTexts:  budget(128, fraction(32, ruleengine.TextMemoryMin, machine)),
		QueryCache:  Budget{Share: cache / 4, Limit: cache}, // the newest chunks stay
		Archive:     budget(32, fraction(4, 2*duckDBMemoryMin, parquet.MemoryBytesMaxDefault)),
		Queries:     budget(16, query),
		Statements:  budget(16, process.ResidentFactor*fraction(8, duckDBMemoryMin, statementMemoryMax)),
		RequestBodies: Budget{
			Share: fraction(32, admission.BodyBytesMax, httpapi.BodyBytesInFlightMaxDefault),
			Limit: httpapi.BodyBytesInFlightMaxDefault,
		},
		ScrapeBodies: budget(32, fraction(4, 0, httpapi.BodyBytesInFlightMaxDefault)),
		Results:      budget(1024, fraction(16, 0, resultsMemoryMax)),
		Sessions:     budget(512, fraction(8, 0, queryMemoryMax)),
		Dashboards:   budget(512, 3*(machine/8)),
		Headroom:     machine / 10,
	}
	if !c.SQLIsolation {
		p.IdleSandboxes = budget(128, fraction(16, idleSandboxesMin, idleSandboxesMax))
	}
	p.GoLimit = max(machine/2, machine-p.Headroom-p.DuckDB.Limit)
	return p
}

// ThreadsMax returns how many threads may compute at once. Each has its own buffers and allocator caches, and a
// container with little memory may see all CPUs of a large host.
func (p MemoryPlan) ThreadsMax() int {
	const threadsMin, bytesPerThread = 2, 128 << 20
	return max(threadsMin, int(p.Machine/bytesPerThread))
}

// LendingCapacity returns the memory in use beyond which nothing is lent. The shares of rules and their state stay
// free. On a machine of unknown size only the limits apply.
func (p MemoryPlan) LendingCapacity() int64 {
	if p.GoLimit == 0 {
		return math.MaxInt64
	}
	return p.Machine - p.Headroom - p.Rules.Share - p.State.Share
}

// Admission returns the limits for the parameters and patterns of reads. The lender measures that memory, and lends
// less meanwhile.
func (p MemoryPlan) Admission() admit.Limits {
	lane := max(laneMemoryMin, p.Queries.Limit/2)
	return admit.Limits{Lane: lane, Parked: lane, Read: max(readWeightMin, p.Machine/3)}
}

// ScrapedSeries returns the limits for the series of all targets, and for their references into storage. They also
// follow the soft limit that Go's runtime really has.
func (p MemoryPlan) ScrapedSeries(goLimit int64) (series, refs int64) {
	series = min(p.Machine, goLimit)
	return series, series / 3
}
