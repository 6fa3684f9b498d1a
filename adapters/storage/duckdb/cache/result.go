package cache

import (
	"container/list"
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

const (
	// All results of repeated queries together take at most 1/resultsDivisor of the cache.
	resultsDivisor = 4
	// Those of other queries are on trial. They take only free memory, at most 1/trialDivisor, and are evicted first.
	trialDivisor = 32
	// Brief results are kept only for repeated queries, take at most 1/briefDivisor, and evict no longer ones.
	briefDivisor = 8
	// The evicted series of whole metrics take at most 1/evictedDivisor.
	evictedDivisor = 2
	// missedMax bounds the queries that the cache remembers without having their results.
	missedMax = 1 << 15
)

// request is one call of GetResult.
type request struct {
	number uint64 // from 1 on
	phase  int64
}

// resultBlock is a Result in the cache. Like any block it is in Cache.mu.recent, and also in a share.
type resultBlock struct {
	Result
	bytes int64
	used  request // the last one for it
	share *share
	place *list.Element // in share.keys
}

func (b *resultBlock) Bytes() int64     { return b.bytes }
func (b *resultBlock) Version() Version { return b.Basis.Version }

// share has the results that share a limit.
type share struct {
	keys  list.List // of Key, most recently used first
	bytes int64
}

// results is what the cache knows of results. Its lock guards them.
type results struct {
	repeated, onTrial share
	brief, evicted    share
	requests          uint64
	missed            map[uint64]request // the last one that found nothing, by the hash of its key
}

var missedSeed = maphash.MakeSeed()

// Lookup is what the cache has for a query in one file.
type Lookup struct {
	Result         // Its Value is nil if there is none.
	BytesMax int64 // of a new result for which there may be room

	key      Key
	request  request
	previous uint64 // the number of the query's previous request, or 0
}

// IsRepeated reports whether the query was requested before, with the same phase.
func (l *Lookup) IsRepeated() bool { return l.previous > 0 }

// GetResult looks up a query that reads the given number of files. A key has one result, which serves only the same
// phase of steps. A query that has moved on to the next period takes its result along.
func (c *Cache) GetResult(key Key, phase int64, files int) Lookup {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.mu.results.requests++
	l := Lookup{key: key, request: request{number: c.mu.results.requests, phase: phase}}
	earlier := key
	earlier.Period--
	for _, k := range [...]Key{key, earlier} {
		if b := c.resultOf(k); b != nil && b.used.phase == phase {
			l.Result, l.previous = b.Result, b.used.number
			c.drop(c.mu.blocks[k])
			l.BytesMax = c.resultBytesMax(&l, files)
			c.admit(&l, b)
			return l
		}
	}
	missed := c.mu.results.missed
	for _, k := range [...]Key{key, earlier} {
		if last := missed[maphash.Comparable(missedSeed, k)]; last.phase == phase {
			l.previous = max(l.previous, last.number)
		}
	}
	if len(missed) >= missedMax {
		clear(missed)
	}
	missed[maphash.Comparable(missedSeed, key)] = l.request
	l.BytesMax = c.resultBytesMax(&l, files)
	return l
}

// PutResult replaces the result of a lookup, and reports whether there was room.
func (c *Cache) PutResult(l *Lookup, r Result) bool {
	b := &resultBlock{Result: r, bytes: r.Value.Bytes() + int64(len(l.key.Query)) + 3*blockBytes}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.admit(l, b)
	return c.resultOf(l.key) == b
}

// admit adds the result of a lookup if its share has room. Here and below, the caller holds the lock.
func (c *Cache) admit(l *Lookup, b *resultBlock) {
	to, bytesMax := c.shareOf(l)
	if old := c.resultOf(l.key); old != nil {
		if old.share != &c.mu.results.onTrial && !l.IsRepeated() {
			return
		}
		c.drop(c.mu.blocks[l.key])
	}
	for to.bytes+b.bytes > bytesMax {
		victim := c.victimFor(l, to)
		if victim == nil || b.bytes > bytesMax {
			return
		}
		c.drop(victim)
	}
	if l.key.Brief && !c.evictBlocksFor(b.bytes) {
		return
	}
	if !c.evictFor(b.bytes) {
		return
	}
	b.used = l.request
	b.share, b.place = to, to.keys.PushFront(l.key)
	to.bytes += b.bytes
	c.insert(l.key, b)
}

// evictBlocksFor is evictFor that spares all results.
func (c *Cache) evictBlocksFor(bytes int64) bool {
	fits := func() bool { return c.mu.bytes+c.mu.reading+bytes <= c.bytesMax }
	for e := c.mu.recent.Back(); e != nil && !fits(); {
		victim, _ := e.Value.(*entry)
		newer := e.Prev()
		if _, isResult := victim.block.(*resultBlock); !isResult {
			c.drop(e)
			c.mu.stats.Evictions++
		}
		e = newer
	}
	return fits()
}

// shareOf returns the share for the result of a lookup, and its limit.
func (c *Cache) shareOf(l *Lookup) (_ *share, bytesMax int64) {
	switch {
	case l.key.AllEvicted:
		return &c.mu.results.evicted, c.bytesMax / evictedDivisor
	case l.key.Brief && l.IsRepeated():
		return &c.mu.results.brief, c.bytesMax / briefDivisor
	case l.key.Brief:
		return &c.mu.results.brief, 0
	case l.IsRepeated():
		return &c.mu.results.repeated, c.bytesMax / resultsDivisor
	}
	onTrial := &c.mu.results.onTrial
	free := c.bytesMax - c.mu.bytes - c.mu.reading
	return onTrial, min(c.bytesMax/trialDivisor, onTrial.bytes+free)
}

// victimFor returns the result of a share that may give way to that of a lookup, or nil. One that was used since the
// query's previous request stays: the panels of a dashboard that does not fit would otherwise all evict each other.
func (c *Cache) victimFor(l *Lookup, in *share) *list.Element {
	key, ok := in.oldest()
	if !ok || (l.IsRepeated() && c.resultOf(key).used.number > l.previous) {
		return nil
	}
	return c.mu.blocks[key]
}

// resultBytesMax returns Lookup.BytesMax.
func (c *Cache) resultBytesMax(l *Lookup, files int) int64 {
	in, bytesMax := c.shareOf(l)
	if c.victimFor(l, in) != nil {
		return bytesMax / int64(files)
	}
	return max(0, min(bytesMax/int64(files), bytesMax-in.bytes))
}

// resultOf returns the result of a key, or nil.
func (c *Cache) resultOf(key Key) *resultBlock {
	e, ok := c.mu.blocks[key]
	if !ok {
		return nil
	}
	found, _ := e.Value.(*entry)
	b, _ := found.block.(*resultBlock)
	return b
}

// oldest returns the key of the least recently used result, if there is one.
func (s *share) oldest() (key Key, ok bool) {
	if last := s.keys.Back(); last != nil {
		key, ok = last.Value.(Key)
	}
	return key, ok
}

func (b *resultBlock) leaveShare() {
	b.share.keys.Remove(b.place)
	b.share.bytes -= b.bytes
}
