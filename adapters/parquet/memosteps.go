package parquet

import (
	"hash/maphash"

	"github.com/raftmetrics/raftmetrics/domain/rangefunc"
)

const (
	// Blocks of steps together take at most 1/stepsDivisor of the memo.
	stepsDivisor = 4
	// missedMax bounds the blocks and batches whose requests are remembered without their results.
	missedMax = 1 << 15
)

var keySeed = maphash.MakeSeed()

// stepsLookup is what the memo has for a block of steps.
type stepsLookup struct {
	result   rangefunc.Result // shared, or nil
	key      memoKey
	previous uint64 // the number of the previous request that found no result, or 0
}

func (l stepsLookup) isRepeated() bool { return l.previous > 0 }

// keptSteps is the value of a block in the memo.
type keptSteps struct {
	result rangefunc.Result
	used   uint64 // the number of its last request; guarded by the memo's lock
}

func (m *memo) stepsBytesMax() int64 { return m.bytesMax / stepsDivisor }

// getSteps looks up the block with a name.
func (m *memo) getSteps(name []byte) stepsLookup {
	l := stepsLookup{key: memoKey{checksum: objectOf("", name).Checksum}}
	kept, isKnown := m.get(l.key).(*keptSteps)
	m.mu.Lock()
	defer m.mu.Unlock()
	m.mu.requests++
	if isKnown {
		l.result = kept.result
		kept.used = m.mu.requests
		return l
	}
	l.previous = m.missLocked(l.key)
	return l
}

// missLocked notes that the last request has not found a key. It returns the number of the previous such one, or 0.
func (m *memo) missLocked(key memoKey) (previous uint64) {
	hash := maphash.Comparable(keySeed, key)
	previous = m.mu.missed[hash]
	if len(m.mu.missed) >= missedMax {
		clear(m.mu.missed)
	}
	m.mu.missed[hash] = m.mu.requests
	return previous
}

// missesAgain notes a request that has not found a key, and reports whether it is not the first.
func (m *memo) missesAgain(key memoKey) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.mu.requests++
	return m.missLocked(key) > 0
}

// putSteps keeps the result of a lookup if there is room. A block that was used since its previous request does not
// give way: the panels of a dashboard that does not fit would otherwise all evict each other.
func (m *memo) putSteps(l stepsLookup, result rangefunc.Result, bytes int64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	steps := &m.mu.steps
	for steps.bytes+bytes+memoEntryBytes > m.stepsBytesMax() {
		if steps.recent.Len() == 0 {
			return
		}
		oldest, _ := steps.recent.Back().Value.(memoEntry)
		if kept, _ := oldest.value.(*keptSteps); kept.used > l.previous {
			return
		}
		m.evictLocked(steps)
	}
	kept := &keptSteps{result: result, used: m.mu.requests}
	m.putLocked(memoEntry{key: l.key, value: kept, bytes: bytes, shelf: steps})
}
