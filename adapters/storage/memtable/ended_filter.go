package memtable

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/cespare/xxhash/v2"
)

// KeyHash returns the hash by which an EndedIndex finds a key. Files store it, so it must never change.
func KeyHash(key string) uint32 { return uint32(xxhash.Sum64String(key)) }

// keyFilter is a Bloom filter of the keys of evicted series, at about one byte per key. It spares all but 3 % of the
// new series a scan of the index. The four bits of a key are in one word.
type keyFilter struct {
	words []uint64
	room  int // keys that may still be added before the filter is rebuilt

	// misses has recent false positives: keys that no evicted series has. A series that a limit rejects is written
	// again and again, and would cost a scan each time.
	misses    map[string]struct{}
	missBytes int // added since misses was last empty
}

const (
	missBytesMax      = 512 << 10
	missOverheadBytes = 48 // of a map entry
)

func newKeyFilter(keys int) *keyFilter {
	const keysPerWord, keysMin = 8, 4096
	room := keys + keys/8 + keysMin
	return &keyFilter{words: make([]uint64, room/keysPerWord), room: room, misses: map[string]struct{}{}}
}

// locate returns the word and the bits of a key.
func (f *keyFilter) locate(hash uint32) (word *uint64, bits uint64) {
	mixed := uint64(hash) * 0x9E3779B97F4A7C15
	bits = 1<<(mixed>>58) | 1<<(mixed>>52&63) | 1<<(mixed>>46&63) | 1<<(mixed>>40&63)
	return &f.words[uint64(hash)*uint64(len(f.words))>>32], bits
}

func (f *keyFilter) add(hash uint32) {
	word, bits := f.locate(hash)
	*word |= bits
	f.room--
}

// addKey adds the key of a series that is being evicted. Nothing else makes a miss wrong.
func (f *keyFilter) addKey(key string) {
	f.add(KeyHash(key))
	delete(f.misses, key)
}

// addMiss records that no evicted series has a key. It forgets all earlier misses when they take too much memory.
func (f *keyFilter) addMiss(key string) {
	size := len(key) + missOverheadBytes
	if f.missBytes+size > missBytesMax {
		clear(f.misses)
		f.missBytes = 0
	}
	f.misses[strings.Clone(key)] = struct{}{}
	f.missBytes += size
}

func (f *keyFilter) lacks(key string) bool {
	word, bits := f.locate(KeyHash(key))
	if *word&bits != bits {
		return true
	}
	_, missed := f.misses[key]
	return missed
}

// filterKeys removes most of the keys that no evicted series has. It builds the filter when it is first needed, and
// again when it is full.
func (t *Table) filterKeys(ctx context.Context, keys []string) ([]string, error) {
	if len(keys) == 0 {
		return nil, nil
	}
	if t.keys == nil || t.keys.room < 0 {
		filter := newKeyFilter(t.mu.catalog.CountEnded())
		if err := t.ended.Hashes(ctx, filter.add); err != nil {
			return nil, fmt.Errorf("read ended series: %w", err)
		}
		// The index may have many more rows, of series whose deletion is not flushed yet. A rebuild would not help
		// then.
		filter.room = max(filter.room, len(filter.words))
		t.keys = filter
	}
	return slices.DeleteFunc(keys, t.keys.lacks), nil
}
