// Package seriescache saves decoders from parsing the name and tags of a series in every request.
//
// An Index remembers, in a few dozen bytes, where each active series is stored; decoders use it through a Resolver. A
// Cache holds parsed series by their encodings, and is for the few that are sent most often. DESIGN.md explains both.
package seriescache

import (
	"errors"
	"hash/maphash"
	"sync"

	"github.com/raftmetrics/raftmetrics/domain/metric"
)

const (
	// shardCount is the number of separately locked shards, a power of two.
	shardCount = 64
	// entryOverheadBytes is the approximate memory of one entry, excluding its strings: the map slot, the series and
	// its slice of tags.
	entryOverheadBytes = 256
	// EntriesMaxDefault is the default of Config.EntriesMax.
	EntriesMaxDefault = 200_000
	// BytesMaxDefault is the default of Config.BytesMax.
	BytesMaxDefault = 96 << 20
)

// Config bounds a Cache. Zero fields take the defaults.
type Config struct {
	EntriesMax int   // maximum number of entries
	BytesMax   int64 // maximum estimated size
}

// FrontBytesMax is the Config.BytesMax of a cache that has an Index behind it.
const FrontBytesMax = 32 << 20

// Cache maps encoded labels to series.
type Cache = Of[metric.Series]

// Of maps keys to values of type V. It is safe for concurrent use.
//
// Each of its shards has a young and an old generation. New entries go to the young one. When that reaches half of the
// shard's bound, it replaces the old one, whose entries are evicted. An entry found in the old generation is promoted
// to the young one. Entries in use therefore stay, and a hit costs only a read lock.
type Of[V any] struct {
	seed            maphash.Seed
	entriesYoungMax int
	bytesYoungMax   int64
	bytesOf         func(V) int
	shards          [shardCount]cacheShard[V]
}

type cacheShard[V any] struct {
	mu struct {
		sync.RWMutex
		young, old map[string]V
		youngBytes int64
	}
}

// New returns an empty cache of series. It returns an error if the bounds are too small for an entry in each shard.
func New(config Config) (*Cache, error) {
	return NewOf(config, func(series metric.Series) int { return 2 * len(series.Key()) })
}

// NewOf returns an empty cache. bytesOf returns the size of a value, excluding its key and the entry overhead.
func NewOf[V any](config Config, bytesOf func(V) int) (*Of[V], error) {
	if config.EntriesMax == 0 {
		config.EntriesMax = EntriesMaxDefault
	}
	if config.BytesMax == 0 {
		config.BytesMax = BytesMaxDefault
	}
	if config.EntriesMax < 2*shardCount || config.BytesMax < 2*shardCount*entryOverheadBytes {
		return nil, errors.New("series cache: bounds are too small for an entry in each shard")
	}
	return &Of[V]{
		bytesOf:         bytesOf,
		seed:            maphash.MakeSeed(),
		entriesYoungMax: config.EntriesMax / (2 * shardCount),
		bytesYoungMax:   config.BytesMax / (2 * shardCount),
	}, nil
}

// Hash returns a hash of key. It differs from cache to cache.
func (c *Of[V]) Hash(key []byte) uint64 { return maphash.Bytes(c.seed, key) }

// Get returns the value stored for key. It does not retain key.
func (c *Of[V]) Get(key []byte) (V, bool) { return c.GetHashed(c.Hash(key), key) }

// GetHashed is like Get, for callers that already have the Hash of key.
func (c *Of[V]) GetHashed(hash uint64, key []byte) (V, bool) {
	s := &c.shards[hash%shardCount]
	s.mu.RLock()
	value, ok := s.mu.young[string(key)]
	var promote bool
	if !ok {
		value, promote = s.mu.old[string(key)]
	}
	s.mu.RUnlock()
	if promote {
		c.put(s, string(key), value, false)
	}
	return value, ok || promote
}

// Put stores value for key, unless there is a value already. It copies key. A value too large for a shard is not
// stored.
func (c *Of[V]) Put(key []byte, value V) {
	c.put(c.shard(key), string(key), value, false)
}

// PutString is like Put but retains key without copying it, for values that share its memory.
func (c *Of[V]) PutString(key string, value V) {
	c.put(&c.shards[maphash.String(c.seed, key)%shardCount], key, value, false)
}

// Replace is like Put but overwrites an existing value.
func (c *Of[V]) Replace(key []byte, value V) {
	c.put(c.shard(key), string(key), value, true)
}

func (c *Of[V]) put(s *cacheShard[V], key string, value V, replace bool) {
	cost := c.cost(key, value)
	if cost > c.bytesYoungMax {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if present, ok := s.mu.young[key]; ok {
		if !replace {
			return
		}
		delete(s.mu.young, key)
		s.mu.youngBytes -= c.cost(key, present)
	}
	if s.mu.young == nil || len(s.mu.young) >= c.entriesYoungMax || s.mu.youngBytes+cost > c.bytesYoungMax {
		s.mu.old, s.mu.young, s.mu.youngBytes = s.mu.young, make(map[string]V), 0
	}
	s.mu.young[key] = value
	s.mu.youngBytes += cost
}

func (c *Of[V]) cost(key string, value V) int64 {
	return int64(len(key) + c.bytesOf(value) + entryOverheadBytes)
}

func (c *Of[V]) shard(key []byte) *cacheShard[V] {
	return &c.shards[c.Hash(key)%shardCount]
}
