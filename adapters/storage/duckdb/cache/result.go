package cache

import (
	"hash/maphash"

	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// Basis identifies the stored samples from which something was computed.
type Basis struct {
	Version
	Times metric.Interval
}

// Result is what a query has computed from one file. It is immutable. The cache does not know how much of it is still
// valid: the reader decides that from its basis.
type Result struct {
	Basis Basis
	Value interface{ Bytes() int64 }
}

// resultBlock is a Result in the cache.
type resultBlock struct {
	Result
	bytes int64
}

func (b *resultBlock) Bytes() int64     { return b.bytes }
func (b *resultBlock) Version() Version { return b.Basis.Version }

const (
	// The results of queries that have not been repeated are on trial. They take only free memory, at most
	// 1/trialDivisor of the cache, and are evicted first.
	trialDivisor = 64
	// askedMax bounds the queries that the cache remembers without having their results.
	askedMax = 1 << 15
)

var askedSeed = maphash.MakeSeed()

// ResultBytesMax bounds the results that one selector adds for all its files together.
func (c *Cache) ResultBytesMax(isRepeated bool) int64 {
	if isRepeated {
		return c.bytesMax / limitDivisor
	}
	return c.bytesMax / trialDivisor
}

// GetResult returns the result of a query, whose Value is nil if there is none, and whether it was requested before. A
// query that has moved on to the next period takes its result along.
func (c *Cache) GetResult(key Key) (_ Result, isRepeated bool) {
	previous := key
	previous.Period--
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, k := range [...]Key{key, previous} {
		if e, ok := c.mu.blocks[k]; ok {
			found, _ := e.Value.(*entry)
			c.drop(e)
			c.insert(&entry{key: key, block: found.block})
			b, _ := found.block.(*resultBlock)
			return b.Result, true
		}
	}
	hash := maphash.Comparable(askedSeed, key)
	isRepeated = c.mu.asked[hash] || c.mu.asked[maphash.Comparable(askedSeed, previous)]
	if len(c.mu.asked) >= askedMax {
		clear(c.mu.asked)
	}
	c.mu.asked[hash] = true
	return Result{}, isRepeated
}

// PutResult replaces the result of a query, if there is room. isRepeated is what GetResult has returned.
func (c *Cache) PutResult(key Key, r Result, isRepeated bool) {
	b := &resultBlock{Result: r, bytes: r.Value.Bytes() + int64(len(key.Query)) + 2*blockBytes}
	if b.bytes > c.ResultBytesMax(isRepeated) {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if e, ok := c.mu.blocks[key]; ok {
		c.drop(e)
	}
	makeRoom := c.evictTrialsFor
	if isRepeated {
		makeRoom = c.evictFor
	}
	if makeRoom(b.bytes) {
		c.insert(&entry{key: key, block: b, isOnTrial: !isRepeated})
	}
}

// evictTrialsFor is evictFor for a result on trial, which evicts only others of its kind.
func (c *Cache) evictTrialsFor(bytes int64) bool {
	others := c.mu.bytes - c.mu.trialBytes + c.mu.reading
	room := min(c.bytesMax/trialDivisor, c.bytesMax-others)
	if bytes > room {
		return false
	}
	for c.mu.trialBytes+bytes > room {
		c.drop(c.mu.trials.Back())
	}
	return true
}
