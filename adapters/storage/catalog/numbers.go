package catalog

import (
	"hash/maphash"
	"strings"
)

// numbers is a hash table from items (series keys, metrics, tags, sets of tags) to their numbers. It does not store the
// items: callers compare them. A slot has the upper 32 bits of a hash and the number plus one, or 0 if it is free; a
// taken slot is followed by the next one (linear probing). That takes 11 to 21 bytes per item and no pointers; a map
// takes 40 bytes and the item. The order of slots is never visible, so every process may use another hash seed.
type numbers struct {
	slots []uint64 // a power of two, at most three quarters taken
	taken int
}

const slotsMin = 64

// find returns the number with this hash for which is returns true.
func (t *numbers) find(hash uint64, is func(n uint32) bool) (uint32, bool) {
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
func (t *numbers) add(hash uint64, n uint32) {
	if t.taken++; t.taken > len(t.slots)/4*3 {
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

func (t *numbers) put(slot uint64) {
	mask := uint64(len(t.slots) - 1)
	i := slot >> 32 & mask
	for t.slots[i] != 0 {
		i = (i + 1) & mask
	}
	t.slots[i] = slot
}

// without returns the table without the numbers that keep rejects. count is how many are left.
func (t *numbers) without(count int, keep func(n uint32) bool) numbers {
	size := slotsMin
	for count > size/4*3 {
		size *= 2
	}
	kept := numbers{slots: make([]uint64, size), taken: count}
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

// texts copies texts into shared pieces of memory, which saves the allocator's rounding for each of them. A piece is
// freed when none of its texts is referenced any more.
type texts struct{ piece *strings.Builder }

// textBytes is the size of a piece.
const textBytes = 8 << 10

// keep returns a copy of text.
func (t *texts) keep(text string) string {
	if len(text) > textBytes/8 {
		return strings.Clone(text) // A long text could waste the rest of a piece.
	}
	if t.piece == nil || t.piece.Cap()-t.piece.Len() < len(text) {
		t.piece = &strings.Builder{} // Not Reset: the last one's memory is in use by its texts.
		t.piece.Grow(textBytes)
	}
	at := t.piece.Len()
	t.piece.WriteString(text)
	return t.piece.String()[at:]
}
