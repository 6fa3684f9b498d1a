// Package seriescache remembers the series for each spelling of a name and tags that clients send. A decoder asks Get
// first; only if it finds nothing does it parse the text, build the series and Put it.
package seriescache

import (
	"errors"
	"hash/maphash"
	"math"
	"runtime/debug"
	"sync"

	"github.com/raftmetrics/raftmetrics/domain/metric"
)

const (
	// shardCount is how many parts have a lock of their own; a power of two.
	shardCount = 64
	// entryOverheadBytes is roughly what one entry costs in addition to its texts: the slot in the map, the
	// series and its slice of tags.
	entryOverheadBytes = 256
	// EntriesMaxDefault is the default of Config.EntriesMax.
	EntriesMaxDefault = 200_000
	// BytesMaxDefault is the default of Config.BytesMax.
	BytesMaxDefault = 96 << 20
)

// Config bounds a Cache. Zero fields take the defaults.
type Config struct {
	EntriesMax int   // entries held at most
	BytesMax   int64 // estimated bytes held at most
}

const (
	// memoryShare is the part of Go's memory that a cache for all series may have.
	memoryShare = 16
	// entryBytesLeast is about what an entry takes at least.
	entryBytesLeast = 400
)

// ForAllSeries returns bounds that grow with the memory that Go may use. They are for spellings that clients send again and
// again, all in turn: if there are more than the cache holds it finds hardly any.
func ForAllSeries() Config {
	memory := debug.SetMemoryLimit(-1)
	if memory == math.MaxInt64 { // no limit is known
		return Config{}
	}
	bytes := max(BytesMaxDefault, memory/memoryShare)
	return Config{BytesMax: bytes, EntriesMax: int(bytes / entryBytesLeast)}
}

// Cache maps spellings to series.
type Cache = Of[metric.Series]

// Of maps spellings to values of type V. It is safe for concurrent use.
//
// Each of its shards has a young and an old generation. New entries go to the young one. When that holds half of the
// shard's bound, it replaces the old one, whose entries are evicted. An entry found in the old generation moves to
// the young one. So entries in use stay, and a hit costs only a read lock.
type Of[V any] struct {
	seed            maphash.Seed
	entriesYoungMax int
	bytesYoungMax   int64
	bytesOf         func(V) int
	evicted         func(V)
	shards          [shardCount]cacheShard[V]
}

type cacheShard[V any] struct {
	mu struct {
		sync.RWMutex
		young, old map[string]V
		youngBytes int64
	}
}

// New returns an empty cache of series. It returns an error if the bounds leave no room for an entry in each shard.
func New(config Config) (*Cache, error) {
	return NewOf(config, func(series metric.Series) int { return 2 * len(series.Key()) })
}

// NewOf returns an empty cache. bytesOf returns the size of a value, without its spelling and the overhead of an entry.
func NewOf[V any](config Config, bytesOf func(V) int) (*Of[V], error) {
	if config.EntriesMax == 0 {
		config.EntriesMax = EntriesMaxDefault
	}
	if config.BytesMax == 0 {
		config.BytesMax = BytesMaxDefault
	}
	if config.EntriesMax < 2*shardCount || config.BytesMax < 2*shardCount*entryOverheadBytes {
		return nil, errors.New("series cache: bounds leave no room for an entry in each shard")
	}
	return &Of[V]{
		bytesOf:         bytesOf,
		seed:            maphash.MakeSeed(),
		entriesYoungMax: config.EntriesMax / (2 * shardCount),
		bytesYoungMax:   config.BytesMax / (2 * shardCount),
	}, nil
}

// OnEvicted has evicted called for values that leave the cache, and perhaps for some that stay. Call it before anything is Put.
// It must return soon, and must not use the cache.
func (c *Of[V]) OnEvicted(evicted func(V)) { c.evicted = evicted }

// Hash returns a hash of spelling. It differs from cache to cache.
func (c *Of[V]) Hash(spelling []byte) uint64 { return maphash.Bytes(c.seed, spelling) }

// Get returns the value that was Put for spelling. It does not keep spelling.
func (c *Of[V]) Get(spelling []byte) (V, bool) { return c.GetHashed(c.Hash(spelling), spelling) }

// GetHashed is Get for callers that know the Hash of spelling.
func (c *Of[V]) GetHashed(hash uint64, spelling []byte) (V, bool) {
	s := &c.shards[hash%shardCount]
	s.mu.RLock()
	value, ok := s.mu.young[string(spelling)]
	var promote bool
	if !ok {
		value, promote = s.mu.old[string(spelling)]
	}
	s.mu.RUnlock()
	if promote {
		c.put(s, string(spelling), value, false)
	}
	return value, ok || promote
}

// Put stores value for spelling, unless there is a value already. It copies spelling. A value too large for a shard is
// not stored.
func (c *Of[V]) Put(spelling []byte, value V) {
	c.put(c.shard(spelling), string(spelling), value, false)
}

// PutText is Put that keeps spelling itself, for values that have it, too.
func (c *Of[V]) PutText(spelling string, value V) {
	c.put(&c.shards[maphash.String(c.seed, spelling)%shardCount], spelling, value, false)
}

// Replace is Put that overwrites an existing value.
func (c *Of[V]) Replace(spelling []byte, value V) {
	c.put(c.shard(spelling), string(spelling), value, true)
}

func (c *Of[V]) put(s *cacheShard[V], spelling string, value V, replace bool) {
	cost := c.cost(spelling, value)
	if cost > c.bytesYoungMax {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if present, ok := s.mu.young[spelling]; ok {
		if !replace {
			return
		}
		delete(s.mu.young, spelling)
		s.mu.youngBytes -= c.cost(spelling, present)
	}
	if s.mu.young == nil || len(s.mu.young) >= c.entriesYoungMax || s.mu.youngBytes+cost > c.bytesYoungMax {
		if c.evicted != nil {
			for _, gone := range s.mu.old {
				c.evicted(gone)
			}
		}
		s.mu.old, s.mu.young, s.mu.youngBytes = s.mu.young, make(map[string]V), 0
	}
	s.mu.young[spelling] = value
	s.mu.youngBytes += cost
}

func (c *Of[V]) cost(spelling string, value V) int64 {
	return int64(len(spelling) + c.bytesOf(value) + entryOverheadBytes)
}

// Len returns the number of entries held; one in both generations of a shard counts twice.
func (c *Of[V]) Len() int {
	n := 0
	for i := range c.shards {
		s := &c.shards[i]
		s.mu.RLock()
		n += len(s.mu.young) + len(s.mu.old)
		s.mu.RUnlock()
	}
	return n
}

func (c *Of[V]) shard(spelling []byte) *cacheShard[V] {
	return &c.shards[c.Hash(spelling)%shardCount]
}
