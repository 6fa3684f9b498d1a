// Package consistency defines the consistency levels of reads.
package consistency

import (
	"time"

	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/shard"
)

// Level is the consistency level of a read.
type Level uint8

// The levels.
const (
	// Linearizable reads see every write that was acknowledged before they started.
	Linearizable Level = iota
	// None reads return whatever the serving node has.
	None
)

// String returns the name used in requests and responses.
func (l Level) String() string {
	if l == None {
		return "none"
	}
	return "linearizable"
}

// Requirement is a level and, with None, a bound on staleness. The zero Requirement is linearizable.
type Requirement struct {
	level     Level
	freshness time.Duration
}

// Of returns the requirement of a level alone.
func Of(level Level) Requirement { return Requirement{level: level} }

// FreshWithin returns the requirement that every serving replica has applied a commit index that its leader confirmed
// at most freshnessMax before the read. freshnessMax must be positive.
func FreshWithin(freshnessMax time.Duration) (Requirement, error) {
	if freshnessMax <= 0 {
		return Requirement{}, fault.Field("freshness", "is "+freshnessMax.String(), "a positive duration, such as 5s")
	}
	return Requirement{level: None, freshness: freshnessMax}, nil
}

// Level returns the level.
func (r Requirement) Level() Level { return r.level }

// FreshnessMax returns the bound on staleness, or 0 if there is none.
func (r Requirement) FreshnessMax() time.Duration { return r.freshness }

// Read specifies the shards to read and the required consistency.
type Read struct {
	Shards      []shard.ID // each once, not empty
	Requirement Requirement
	// CompleteFrom, unless nil, is the time from which the shards must not have dropped any day for the archive.
	// Otherwise the read fails with ErrBoundaryMoved.
	CompleteFrom *metric.Timestamp
}

// ErrBoundaryMoved means that a read needs days that a shard has left to the archive.
var ErrBoundaryMoved = fault.New(fault.Conflict, "boundary_moved", "a shard has dropped days that the query needs")

// Stale returns the error for shards that have no replica within the staleness bound freshnessMax.
func Stale(shards []uint32, freshnessMax time.Duration) *fault.Error {
	return fault.Newf(fault.Timeout, "stale",
		"what can be read of shards %v may be older than %v; try again, or allow more", shards, freshnessMax).
		WithDetail("shards", shards)
}
