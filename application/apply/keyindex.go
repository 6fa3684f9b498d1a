package apply

import (
	"hash/maphash"
	"math/bits"

	"github.com/raftmetrics/raftmetrics/application/command"
)

const (
	// indexPagesMax is how many pages an index covers: a slot has six bits for them, and 0 is an empty one.
	indexPagesMax = 63
	// fingerprintBits distinguish keys, in addition to their slot in the table. About one new key in a million is
	// looked for in a page that does not have it.
	fingerprintBits = 26
)

// keyIndex finds the pages that may have a key, with 5 bytes of memory for each key. It is a hash
// table with open addressing, at most four fifths full.
type keyIndex struct {
	slots []uint32 // page+1, then the key's fingerprint
	used  int
	pages int
}

// indexSeed keeps clients, who choose the keys, from causing collisions. It only affects the number of false positives.
var indexSeed = maphash.MakeSeed()

func hashKey(id command.KeyID) uint64 { return maphash.Bytes(indexSeed, id[:]) }

func newKeyIndex(keys int) *keyIndex { return &keyIndex{slots: make([]uint32, keys+keys/4+1)} }

// fits reports whether the index has capacity for another page with this many keys.
func (x *keyIndex) fits(keys int) bool {
	return x.pages < indexPagesMax && (x.used+keys)*5/4 < len(x.slots)
}

// place returns where a search begins, and what it looks for.
func (x *keyIndex) place(hash uint64) (slot int, fingerprint uint32) {
	high, _ := bits.Mul64(hash, uint64(len(x.slots)))
	return int(high), uint32(hash) & (1<<fingerprintBits - 1)
}

// add adds a key of the newest page.
func (x *keyIndex) add(hash uint64) {
	i, fingerprint := x.place(hash)
	for x.slots[i] != 0 {
		i++
		if i == len(x.slots) {
			i = 0
		}
	}
	x.slots[i] = uint32(x.pages)<<fingerprintBits | fingerprint
	x.used++
}

// find returns the pages that may hold a key, bit i for page i.
func (x *keyIndex) find(hash uint64) (pages uint64) {
	i, fingerprint := x.place(hash)
	for x.slots[i] != 0 {
		if x.slots[i]&(1<<fingerprintBits-1) == fingerprint {
			pages |= 1 << (x.slots[i]>>fingerprintBits - 1)
		}
		i++
		if i == len(x.slots) {
			i = 0
		}
	}
	return pages
}
