package memtable

import (
	"context"
	"slices"
	"strings"
	"sync"

	"github.com/cespare/xxhash/v2"
)

// KeyHash returns the hash by which an EndedIndex finds a key. Files store it, so it must never change.
func KeyHash(key string) uint32 { return uint32(xxhash.Sum64String(key)) }

// keyFilter tells most keys that no evicted series has, which spares them a scan of the index. Its Bloom filter is
// built in the background, since that reads every row; until then new keys are looked up. It is safe for concurrent
// use.
type keyFilter struct {
	mu       sync.Mutex
	current  *bloomFilter // nil before the first is complete
	building *bloomFilter // gets the keys of evictions too

	// misses has recent keys that were looked up in vain. A series that a limit rejects is written again and again, and
	// would cost a scan each time.
	misses    map[string]struct{}
	missBytes int // added since misses was last empty
}

const (
	missBytesMax      = 512 << 10
	missOverheadBytes = 48 // of a map entry
)

// bloomFilter takes about one byte per key, and has 3 % of false positives. The four bits of a key are in one word.
type bloomFilter struct {
	words []uint64
	room  int // keys that may still be added before the filter is rebuilt
}

func newBloomFilter(keys int) *bloomFilter {
	const keysPerWord, keysMin = 8, 4096
	room := keys + keys/8 + keysMin
	return &bloomFilter{words: make([]uint64, room/keysPerWord), room: room}
}

// locate returns the word and the bits of a key.
func (f *bloomFilter) locate(hash uint32) (word *uint64, bits uint64) {
	mixed := uint64(hash) * 0x9E3779B97F4A7C15
	bits = 1<<(mixed>>58) | 1<<(mixed>>52&63) | 1<<(mixed>>46&63) | 1<<(mixed>>40&63)
	return &f.words[uint64(hash)*uint64(len(f.words))>>32], bits
}

func (f *bloomFilter) add(hash uint32) {
	word, bits := f.locate(hash)
	*word |= bits
	f.room--
}

// addKey adds the key of a series that is being evicted. Nothing else makes a miss wrong.
func (f *keyFilter) addKey(key string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, bloom := range []*bloomFilter{f.current, f.building} {
		if bloom != nil {
			bloom.add(KeyHash(key))
		}
	}
	delete(f.misses, key)
}

// addMiss records that no evicted series has a key. It forgets all earlier misses when they take too much memory.
func (f *keyFilter) addMiss(key string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	size := len(key) + missOverheadBytes
	if f.misses == nil || f.missBytes+size > missBytesMax {
		f.misses = map[string]struct{}{}
		f.missBytes = 0
	}
	f.misses[strings.Clone(key)] = struct{}{}
	f.missBytes += size
}

func (f *keyFilter) lacks(key string) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.current != nil {
		if word, bits := f.current.locate(KeyHash(key)); *word&bits != bits {
			return true
		}
	}
	_, missed := f.misses[key]
	return missed
}

// needsBuilding reports whether the Bloom filter is missing or full.
func (f *keyFilter) needsBuilding() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.current == nil || f.current.room < 0
}

// build replaces the Bloom filter by one of all rows of an index. A series that is evicted is in the index already, so
// either the scan or addKey has its key.
func (f *keyFilter) build(ctx context.Context, index EndedIndex, keys int) error {
	next := newBloomFilter(keys)
	f.mu.Lock()
	f.building = next
	f.mu.Unlock()
	err := index.Hashes(ctx, func(hash uint32) {
		f.mu.Lock()
		defer f.mu.Unlock()
		next.add(hash)
	})
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.building != next { // Another call has taken over, so next may lack evictions.
		return err
	}
	f.building = nil
	if err == nil {
		// The index may have many more rows, of series whose deletion is not flushed yet. A rebuild would not help
		// then.
		next.room = max(next.room, len(next.words))
		f.current = next
	}
	return err
}

// filterKeys removes most of the keys that no evicted series has.
func (t *Table) filterKeys(keys []string) []string {
	if len(keys) > 0 && t.keys.needsBuilding() {
		t.indexWanted.Store(true)
	}
	return slices.DeleteFunc(keys, t.keys.lacks)
}

// buildKeyFilter builds the Bloom filter if that is due. After an error, the next write of a new series requests it
// again, and reports the error if its own lookup has it too.
func (t *Table) buildKeyFilter(ctx context.Context) {
	t.mu.RLock()
	evicted, ended := t.mu.catalog.CountEvicted(), t.mu.catalog.CountEnded()
	t.mu.RUnlock()
	if evicted > 0 && t.keys.needsBuilding() {
		_ = t.keys.build(ctx, t.ended, ended)
	}
}
