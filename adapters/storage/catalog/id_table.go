package catalog

import (
	"hash/maphash"
	"strings"
)

// idTable is a hash table from items (series keys, metrics, tags, tag sets) to their IDs. It does not store the items;
// callers compare them. A slot holds the upper 32 bits of a hash and the ID plus one, or 0 if it is free. Collisions
// use linear probing. This takes 11 to 21 bytes per item and no pointers, whereas a map takes 40 bytes plus the item.
// The slot order is never visible, so each process may use a different hash seed.
type idTable struct {
	slots []uint64 // a power of two, at most 3/4 full
	taken int
}

const slotsMin = 64

// find returns the number with this hash for which is returns true.
func (t *idTable) find(hash uint64, is func(n uint32) bool) (uint32, bool) {
	if len(t.slots) == 0 {
		return 0, false
	}
	hash = hash >> 32 << 32
	mask := uint64(len(t.slots) - 1)
	for i := hash >> 32 & mask; t.slots[i] != 0; i = (i + 1) & mask {
		if slot := t.slots[i]; slot>>32<<32 == hash {
			if n := uint32(slot) - 1; is(n) {
				return n, true
			}
		}
	}
	return 0, false
}

// add adds the number of a new item.
func (t *idTable) add(hash uint64, n uint32) {
	t.taken++
	if t.taken > len(t.slots)/4*3 {
		slots := t.slots
		t.slots = make([]uint64, max(slotsMin, 2*len(slots)))
		for _, slot := range slots {
			if slot != 0 {
				t.put(slot)
			}
		}
	}
	t.put(hash>>32<<32 | uint64(n+1))
}

func (t *idTable) put(slot uint64) {
	mask := uint64(len(t.slots) - 1)
	i := slot >> 32 & mask
	for t.slots[i] != 0 {
		i = (i + 1) & mask
	}
	t.slots[i] = slot
}

// without returns a table with only the IDs that keep accepts. count is their number.
func (t *idTable) without(count int, keep func(n uint32) bool) idTable {
	size := slotsMin
	for count > size/4*3 {
		size *= 2
	}
	kept := idTable{slots: make([]uint64, size), taken: count}
	for _, slot := range t.slots {
		if slot != 0 && keep(uint32(slot)-1) {
			kept.put(slot)
		}
	}
	return kept
}

// hashTag returns a tag's hash.
func hashTag(seed maphash.Seed, key, value string) uint64 {
	return 31*maphash.String(seed, key) + maphash.String(seed, value)
}

// stringArena copies strings into shared blocks, which avoids the allocator's rounding overhead per string. A block is
// freed once none of its strings is referenced.
type stringArena struct {
	block *strings.Builder
}

// arenaBlockBytes is the size of a block.
const arenaBlockBytes = 8 << 10

// clone returns a copy of text.
func (t *stringArena) clone(text string) string {
	if len(text) > arenaBlockBytes/8 {
		return strings.Clone(text) // A long string could waste the rest of a block.
	}
	if t.block == nil || t.block.Cap()-t.block.Len() < len(text) {
		t.block = &strings.Builder{} // Not Reset: strings still reference the previous block.
		t.block.Grow(arenaBlockBytes)
	}
	at := t.block.Len()
	t.block.WriteString(text)
	return t.block.String()[at:]
}
