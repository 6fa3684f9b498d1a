// Package cache keeps data of shard files in memory, so that queries need no SQL.
//
// Recent holds the newest chunks of a file.
//
// Cache maps a Key (file, metric, time window) to a Block, which holds the Chunks or the hourly partials (Hours) of
// some series in that window. A caller looks a block up with Get. On a miss it reads the data and calls Put. Blocks
// carry a Version, by which callers decide whether a block is still valid. DESIGN.md describes how queries use the
// cache.
package cache

import (
	"sort"
	"unsafe"

	"github.com/raftmetrics/raftmetrics/domain/aggregate"
)

// Hour is the exact partial of one series' stored samples in one hour.
type Hour struct {
	Start   int64 // microseconds
	Partial aggregate.Partial
}

// Hours has the hours of one series in one window of time that have samples, ascending. It is immutable.
type Hours []Hour

// Bytes returns the memory in use, without the slice header.
func (h Hours) Bytes() int64 { return int64(cap(h)) * HourBytes }

// HourBytes is the memory of one Hour.
const HourBytes = int64(unsafe.Sizeof(Hour{}))

// Between returns the hours that start in [from, to].
func (h Hours) Between(from, to int64) Hours {
	if len(h) == 0 || h[0].Start >= from && h[len(h)-1].Start <= to {
		return h
	}
	lo := sort.Search(len(h), func(i int) bool { return h[i].Start >= from })
	hi := sort.Search(len(h), func(i int) bool { return h[i].Start > to })
	return h[lo:max(lo, hi)]
}
