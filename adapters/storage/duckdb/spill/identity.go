package spill

import (
	"sync"
	"sync/atomic"

	"github.com/raftmetrics/raftmetrics/adapters/storage/catalog"
)

// Identity belongs to one immutable set of chunks, in a file or in memory. The cache finds the summaries of the chunks
// by its number, and counts in it the reads that had no summaries. The zero value is ready, and safe for concurrent use.
type Identity struct {
	number atomic.Uint64

	mu     sync.Mutex
	needed map[catalog.MetricID]int
}

var lastNumber atomic.Uint64

// Number returns a number that is unique in this process.
func (i *Identity) Number() uint64 {
	if i.number.Load() == 0 {
		i.number.CompareAndSwap(0, lastNumber.Add(1))
	}
	return i.number.Load()
}

// CountNeeded adds to the chunks of a metric that reads have needed, and reports whether they have reached a threshold.
// The count then starts over.
func (i *Identity) CountNeeded(of catalog.MetricID, chunks, threshold int) (isReached bool) {
	if chunks == 0 {
		return false
	}
	i.mu.Lock()
	defer i.mu.Unlock()
	chunks += i.needed[of]
	if chunks >= threshold {
		delete(i.needed, of)
		return true
	}
	if i.needed == nil {
		i.needed = map[catalog.MetricID]int{}
	}
	i.needed[of] = chunks
	return false
}
