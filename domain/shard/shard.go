// Package shard maps series to shards. A shard is a fixed partition of all series, replicated by one Raft group.
package shard

import (
	"strconv"

	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// ID numbers a shard of a cluster, from 0.
type ID uint32

// String returns the number.
func (id ID) String() string { return strconv.FormatUint(uint64(id), 10) }

// Limits and defaults of a cluster's partitioning.
const (
	// CountMax bounds the number of shards.
	CountMax = 4096
	// CountDefault is the default number of shards.
	CountDefault = 8
	// SpreadDefault is the default maximum number of shards that one metric uses.
	SpreadDefault = 8
	// MapVersion numbers the placement function of new clusters. Each cluster keeps the one that it was founded with.
	// Version 1 puts series without tags into every other shard.
	MapVersion = 2
)

// Map is the placement function of a cluster: chosen when it is founded, stored, never changed.
type Map struct {
	count   uint32
	spread  uint32
	version uint32
}

// NewMap returns the map of new clusters with count shards in which a metric uses at most spread of them.
func NewMap(count, spread int) (Map, error) {
	if count < 1 || count > CountMax {
		return Map{}, fault.Field("shards", "is "+strconv.Itoa(count), "1 to "+strconv.Itoa(CountMax))
	}
	if spread < 1 {
		return Map{}, fault.Field("metric spread", "is "+strconv.Itoa(spread), "at least 1")
	}
	return Map{count: uint32(count), spread: uint32(min(spread, count)), version: MapVersion}, nil
}

// WithVersion returns the map with the same shards and spread, using the given version of the placement function.
func (m Map) WithVersion(version int) (Map, error) {
	if version < 1 || version > MapVersion {
		return Map{}, fault.Field("shard map version", "is "+strconv.Itoa(version), "1 to "+strconv.Itoa(MapVersion))
	}
	m.version = uint32(version)
	return m, nil
}

// Version returns the version of the placement function.
func (m Map) Version() int { return int(m.version) }

// Count returns the number of shards.
func (m Map) Count() int { return int(m.count) }

// Spread returns the most shards that one metric uses.
func (m Map) Spread() int { return int(m.spread) }

// Of returns the shard that stores series.
func (m Map) Of(series metric.Series) ID {
	first := uint32(series.NameHash() % uint64(m.count))
	key := series.KeyHash()
	if m.version > 1 {
		// The key of a series without tags is its name. Other bits make its step independent of the first shard.
		key >>= 32
	}
	return ID((first + uint32(key%uint64(m.spread))) % m.count)
}

// OfMetric returns every shard that may store series of name, each once, counting up from the name's first shard and
// wrapping around.
func (m Map) OfMetric(name metric.Metric) []ID {
	first := uint32(name.Hash() % uint64(m.count))
	ids := make([]ID, m.spread)
	for i := range ids {
		ids[i] = ID((first + uint32(i)) % m.count)
	}
	return ids
}

// OfKey returns the home shard of an idempotency key, by a hash of it.
func (m Map) OfKey(keyHash uint64) ID { return ID(keyHash % uint64(m.count)) }

// All returns every shard, ascending.
func (m Map) All() []ID {
	ids := make([]ID, m.count)
	for i := range ids {
		ids[i] = ID(i)
	}
	return ids
}
