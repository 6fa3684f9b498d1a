package ingest

import (
	"hash/maphash"
	"math/bits"
)

// table is a hash table with open addressing that maps hashes to indexes. Its user compares the entries found. It is at
// most half full.
type table struct {
	slots []slot // a power of two
	mask  uint32
	used  int
}

type slot struct {
	hash  uint32
	index uint32 // from 1; 0 for an empty slot
}

// tableFirst is the least number of slots.
const tableFirst = 256

// at returns slot i of a search, which starts at i = hash and increments i until the slot is empty.
func (t *table) at(i uint32) slot { return t.slots[i&t.mask] }

// reset empties the table and sizes it for the given number of entries.
func (t *table) reset(entries int) {
	size := max(tableFirst, 2<<bits.Len(uint(entries)))
	if cap(t.slots) < size {
		t.slots = make([]slot, size)
	} else {
		t.slots = t.slots[:size]
		clear(t.slots)
	}
	t.mask, t.used = uint32(size-1), 0
}

// add adds an entry, which must be new.
func (t *table) add(hash, index uint32) {
	if 2*(t.used+1) > len(t.slots) {
		t.grow()
	}
	t.used++
	t.put(slot{hash: hash, index: index})
}

func (t *table) put(s slot) {
	i := s.hash
	for t.slots[i&t.mask].index != 0 {
		i++
	}
	t.slots[i&t.mask] = s
}

func (t *table) grow() {
	old := t.slots
	t.slots = make([]slot, 2*len(old))
	t.mask = uint32(len(t.slots) - 1)
	for _, s := range old {
		if s.index != 0 {
			t.put(s)
		}
	}
}

// seed makes collisions unpredictable for clients, who choose the tags.
var seed = maphash.MakeSeed()

func hashKey(key string) uint32 { return uint32(maphash.String(seed, key) >> 32) }
